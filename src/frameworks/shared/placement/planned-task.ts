// The parameter `task` of /tepui/v1/history/placement, with which a dry run asks whether a task can ever start. The
// question goes to the masters, because a framework knows only the agents that it is offered.

import { validateRole } from "../../../contract/role-names.ts";
import {
  bool,
  dictionary,
  double,
  integer,
  list,
  object,
  oneOf,
  optional,
  required,
  text,
} from "../../../contract/schema/combinators.ts";
import { readRequest, where } from "../../../contract/schema/requests.ts";
import type { Result } from "../../../kernel/result.ts";
import { parseJson } from "../../../kernel/text/json.ts";
import { COMPILED_REGEXES_MAX } from "../../../placement/constraints/limits.ts";
import { validateTaskRegex } from "../../../placement/constraints/regex.ts";
import type { Demand } from "../../sdk/pure.ts";

/** Leaves out the options of volumes, which may hold a password. */
export function formatPlannedTask({ namedVolumes = [], ...demand }: Demand): string {
  return JSON.stringify({
    ...demand,
    namedVolumes: namedVolumes.map(({ name, sizeMb }) => ({ name, sizeMb })),
  });
}

export function parsePlannedTask(json: string): Result<Demand, string> {
  return readRequest(TASK, parseJson(json)) as Result<Demand, string>;
}

const AMOUNT = double({ min: 0, max: 1e12 });
const PORT = integer({ min: 0, max: 65_535 });
const REGEX = optional(
  where(text(), (regex) => validateTaskRegex(regex) === null, "is invalid or too complex"),
);
const CONSTRAINT = where(
  object({
    attribute: optional(text()),
    agent: optional(oneOf("hostname", "region", "zone")),
    exists: optional(bool),
    equals: optional(text()),
    notEquals: optional(text()),
    matches: REGEX,
    notMatches: REGEX,
  }),
  (fields) => Object.keys(fields).length === 2 && "attribute" in fields !== "agent" in fields,
  "needs one subject and one test",
);
/** More regexes than the cache holds would be compiled again for every agent. */
const CONSTRAINTS = where(
  list(list(CONSTRAINT)),
  (groups) => groups.flat().length <= COMPILED_REGEXES_MAX,
  "has too many constraints",
);
const TASK = object({
  role: optional(where(text(), (role) => validateRole(role) === null, "is not a role")),
  resources: required(where(dictionary(AMOUNT), (amounts) => !("ports" in amounts), "cannot have ports")),
  count: optional(integer({ min: 1 })),
  gang: optional(bool),
  onePerAgent: optional(bool),
  ports: optional(list(PORT)),
  dynamicPorts: optional(PORT),
  networks: optional(list(text())),
  containerImages: optional(list(text())),
  acceptedRoles: optional(list(text())),
  constraints: optional(CONSTRAINTS),
  namedVolumes: optional(list(object({ name: required(text()), sizeMb: optional(AMOUNT) }))),
});
