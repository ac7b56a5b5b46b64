// The counts and sizes that a request may put into definitions.

import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../../src/access/workload-policy.ts";
import { checkCounts } from "../../../../../src/frameworks/services/api/guards/counts.ts";
import { SERVICE_INSTANCES_MAX } from "../../../../../src/frameworks/services/core/limits.ts";
import {
  changeApp,
  changeGroup,
  changePod,
  defaultSettings,
} from "../../../../../src/frameworks/services/definitions/index.ts";
import * as limits from "../../../../../src/frameworks/services/definitions/limits.ts";
import type { DesiredState } from "../../../../../src/frameworks/services/model.ts";
import { MEMBER_BODY_VALUES_MAX } from "../../../../../src/frameworks/shared/api/limits.ts";
import { PLACEMENT_CONSTRAINTS_MAX } from "../../../../../src/frameworks/shared/definitions/limits.ts";
import { hasMoreValues } from "../../../../../src/frameworks/shared/definitions/parse-body.ts";
import { CONSTRAINT_REGEX_CHARACTERS_MAX } from "../../../../../src/placement/constraints/limits.ts";
import { app } from "../placement/samples.ts";

const VERSION = "2026-01-01T00:00:00.000Z";
const EMPTY: DesiredState = {
  specs: new Map(),
  groups: new Map([["/", { id: "/", dependencies: [], version: VERSION }]]),
};
const namespaces = { policies: new Map([["shop", DEFAULT_WORKLOAD_POLICY]]), hasClusterNetwork: false };
const settings = { ...defaultSettings, namespaces };
const history = { spec: () => undefined, desiredState: () => undefined };

type Parsed = ReturnType<typeof changeApp>;
const times = <Item>(length: number, item: (at: number) => Item) =>
  Array.from({ length }, (_, at) => item(at));
const putApp = (body: object, id = "/web"): Parsed =>
  changeApp(id, { cmd: "true", ...body }, { partial: true, create: true, force: false }, history, settings);
const putGroup = (body: object, id = "/shop"): Parsed => changeGroup(id, body, history, settings);

function putPod(containers: number, instances: number): Parsed {
  const container = (at: number) => ({ name: `c${at}`, resources: { cpus: 1, mem: 32 } });
  const pod = { id: "/pod", containers: times(containers, container), scaling: { kind: "fixed", instances } };
  return changePod("/pod", pod, { force: false }, settings);
}

function outcomeOf(edit: Parsed, desired = EMPTY): string {
  const result = checkCounts(desired, edit.ok ? edit.value.change(desired, VERSION) : edit, namespaces);
  return result.ok ? "accepted" : JSON.stringify(result.error.body);
}

const withPorts = (count: number) =>
  times(Math.ceil(count / 1_000), (at) => ({
    id: `a${at}`,
    cmd: "true",
    ports: times(Math.min(1_000, count - at * 1_000), () => 0),
  }));

test.each<readonly [string, number, (count: number) => Parsed]>([
  ["SERVICE_INSTANCES_MAX", SERVICE_INSTANCES_MAX, (instances) => putApp({ instances })],
  ["SERVICE_INSTANCES_MAX", SERVICE_INSTANCES_MAX, (instances) => putPod(1, instances)],
  [
    "SERVICE_INSTANCES_MAX",
    SERVICE_INSTANCES_MAX,
    (maxInstances) => putApp({ autoscaling: { maxInstances, targetCpuPercent: 50 } }),
  ],
  ["POD_CONTAINERS_MAX", limits.POD_CONTAINERS_MAX, (count) => putPod(count, 1)],
  [
    "PORTS_PER_SERVICE_MAX",
    limits.PORTS_PER_SERVICE_MAX,
    (count) => putApp({ ports: times(count, () => 0) }),
  ],
  [
    "HEALTH_CHECKS_MAX",
    limits.HEALTH_CHECKS_MAX,
    (count) => putApp({ healthChecks: times(count, (at) => ({ path: `/${at}` })) }),
  ],
  [
    "PLACEMENT_CONSTRAINTS_MAX",
    PLACEMENT_CONSTRAINTS_MAX,
    (count) => putApp({ constraints: times(count, (at) => [`a${at}`, "UNIQUE"]) }),
  ],
  [
    "CONSTRAINT_REGEX_CHARACTERS_MAX",
    CONSTRAINT_REGEX_CHARACTERS_MAX,
    (count) => putApp({ constraints: [["rack", "LIKE", "a".repeat(count)]] }),
  ],
  [
    "SERVICE_PATH_CHARACTERS_MAX",
    limits.SERVICE_PATH_CHARACTERS_MAX,
    (count) => putApp({}, `/${"a".repeat(count - 1)}`),
  ],
  ["SERVICE_PATH_LEVELS_MAX", limits.SERVICE_PATH_LEVELS_MAX, (count) => putGroup({}, "/a".repeat(count))],
  [
    "NAMESPACE_SERVICES_MAX",
    limits.NAMESPACE_SERVICES_MAX,
    (count) => putGroup({ groups: times(count - 1, (at) => ({ id: `g${at}`, groups: [] })) }),
  ],
  [
    "NAMESPACE_SERVICE_PORTS_MAX",
    limits.NAMESPACE_SERVICE_PORTS_MAX,
    (count) => putGroup({ apps: withPorts(count) }),
  ],
])("%s is accepted, and one more is refused by name", (name, maximum, request) => {
  expect(outcomeOf(request(maximum))).toBe("accepted");
  expect(outcomeOf(request(maximum + 1))).toContain(`(${name})`);
});

test("a stored definition above a limit can be changed and scaled down, but not up", () => {
  const desired = { ...EMPTY, specs: new Map([["/web", app({ id: "/web", instances: 1_000_000 })]]) };
  for (const edit of [putApp({ mem: 64 }), putApp({ instances: 999_999 })])
    expect(outcomeOf(edit, desired)).toBe("accepted");
  for (const edit of [putApp({ instances: 1_000_001 }), putGroup({ scaleBy: 1e300 }, "/")])
    expect(outcomeOf(edit, desired)).toContain("SERVICE_INSTANCES_MAX");
});

test("MEMBER_BODY_VALUES_MAX counts values, and not the text in strings", () => {
  const list = (values: number) => JSON.stringify(times(values - 1, () => '{,["'));
  expect(
    [0, 1].map((more) => hasMoreValues(list(MEMBER_BODY_VALUES_MAX + more), MEMBER_BODY_VALUES_MAX)),
  ).toEqual([false, true]);
});

test("a change whose deployment might not fit into a store value is refused (CHANGED_IDS_BYTES_MAX)", () => {
  const group = (idOf: (at: number) => string) =>
    putGroup({ apps: times(2_000, (at) => ({ id: idOf(at), cmd: "true" })) });
  const random = (at: number) => createHash("sha512").update(`${at}`).digest("hex");
  expect(outcomeOf(group(random))).toContain("CHANGED_IDS_BYTES_MAX");
  expect(outcomeOf(group((at) => `${"long-name-".repeat(12)}${at}`))).toBe("accepted");
});
