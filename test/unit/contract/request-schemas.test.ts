// The combinators for the bodies of Tepui's own endpoints.
import { expect, test } from "vitest";
import { bool, optional, required, text } from "../../../src/contract/schema/combinators.ts";
import {
  explained,
  nullable,
  readRequest,
  shape,
  unknownField,
} from "../../../src/contract/schema/requests.ts";
import { parseJson } from "../../../src/kernel/text/json.ts";

const BODY = shape<{ name: string; force?: boolean; command?: string | null }>(
  {
    name: required(explained(text(), "bad name")),
    force: optional(explained(bool, "bad force")),
    command: optional(nullable(text())),
  },
  { expected: "not an object", unknown: unknownField },
);

test.each([
  ['{"name": "a", "command": null}', { value: { name: "a", command: null } }],
  ['{"name": "a", "force": null}', { error: "bad force" }],
  ['{"command": "a password"}', { error: "bad name" }],
  ['{"name": "a", "Force": true}', { error: 'Unknown field "Force"; expecting name, force, command' }],
  ["[]", { error: "not an object" }],
  ["{", { error: "not an object" }],
])("%s", (body, expected) => {
  expect(readRequest(BODY, parseJson(body))).toEqual({ ok: "value" in expected, ...expected });
});
