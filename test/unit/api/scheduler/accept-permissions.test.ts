// Each operation of an ACCEPT is authorized by its own message, and fails alone.
import { expect, test, vi } from "vitest";
import { authorizeAccept, runTaskRequest } from "../../../../src/api/scheduler/authorization.ts";
import { NAMED_VOLUMES_ROLE, namedVolumeId } from "../../../../src/state/named-volumes/model.ts";
import { frameworkSpec } from "../../state/support/cluster.ts";

const VALID = { invalid: null };
const CONVERT = { kind: "convert", ...VALID };
const as = (user: string) => ({ command: { user } });
const mounting = (...names: string[]) => ({ ...VALID, volumes: names.map((name) => ({ name })) });
/** Returns a check that refuses any arguments that contain the word. */
const refusing = (word: string) =>
  vi.fn((...args: unknown[]) => (JSON.stringify(args).includes(word) ? word : null));

function accept(
  operations: object[],
  wire: object[],
  { denied = "denied", hasPolicy = true, offer = "o1", principal = "kim" as string | null } = {},
) {
  const state = {
    offers: new Map([["o1", { role: "shop/batch" }]]),
    namedVolumes: new Map([[namedVolumeId({ owner: principal ?? "", name: "old" }), {}]]),
  };
  const policy = hasPolicy ? { namespace: "shop", check: refusing("privileged") } : null;
  const authorizer = { checkPermissions: refusing(denied), checkSecrets: refusing("secret"), policy };
  const result = authorizeAccept(
    { offerIds: ["gone", offer], operations } as never,
    wire,
    frameworkSpec({ principal }),
    state as never,
    authorizer as never,
  );
  return { operations: result.operations, asked: authorizer.checkPermissions.mock.calls.flat(2) };
}

const launch = (tasks: object[], task_infos: object[], options = {}) =>
  accept([{ kind: "launch", tasks }], [{ type: "LAUNCH", launch: { task_infos } }], options);
const group = (operation: object, tasks: object[], executor = {}, options = {}) =>
  accept(
    [{ kind: "launch-group", ...VALID, tasks: [], ...operation }],
    [{ type: "LAUNCH_GROUP", launch_group: { task_group: { tasks }, executor } }],
    options,
  ).operations[0];

test.each([
  ["denied", {}],
  ["secret", {}],
  ["privileged", { cause: "workload-policy" }],
])("a task or an executor with '%s' fails, with its group", (word, cause) => {
  const [refused, malformed] = [{ invalid: word, isForbidden: true, ...cause }, { invalid: "malformed" }];
  const { operations } = launch(
    [VALID, VALID, VALID, VALID, malformed],
    [{}, as(word), {}, { executor: as(word) }, as(word)],
  );
  expect(operations).toEqual([{ kind: "launch", tasks: [VALID, refused, VALID, refused, malformed] }]);
  expect([group({}, [{}, as(word)]), group({}, [{}], as(word)), group(malformed, [as(word)])]).toMatchObject([
    refused,
    refused,
    malformed,
  ]);
  expect(group({}, [{}], {}, { hasPolicy: false })).toEqual({ kind: "launch-group", ...VALID, tasks: [] });
});

test("a task is authorized in the namespace of its offer, and needs create_volumes only for a new volume", () => {
  const run = (namespace: string, more = {}) => ({
    permission: "run_tasks",
    object: { user: "root", namespace, ...more },
  });
  const create = (more = {}) => ({
    permission: "create_volumes",
    object: { role: NAMED_VOLUMES_ROLE, ...more },
  });
  const [tasks, infos, kim] = [
    [VALID, mounting("old"), mounting("old", "new")],
    [{}, {}, {}],
    run("shop", { principal: "kim" }),
  ];
  expect(launch(tasks, infos).asked).toEqual([kim, kim, kim, create({ namespace: "shop" })]);
  expect(launch(tasks, infos, { hasPolicy: false, offer: "gone", principal: null }).asked).toEqual([
    run("dev"),
    run("dev"),
    run("dev"),
    create(),
  ]);
  expect(group({ tasks }, infos, {}, { denied: "create_volumes" })).toMatchObject({
    invalid: "create_volumes",
  });
});

const RESOURCE = { role: "bank" };

test.each([
  ["RESERVE", { resources: [RESOURCE] }, "reserve_resources"],
  ["UNRESERVE", { resources: [RESOURCE] }, "unreserve_resources"],
  ["CREATE", { volumes: [RESOURCE] }, "create_volumes"],
  ["DESTROY", { volumes: [RESOURCE] }, "destroy_volumes"],
  ["GROW_VOLUME", { volume: RESOURCE }, "resize_volumes"],
  ["SHRINK_VOLUME", { volume: RESOURCE }, "resize_volumes"],
])("%s is authorized by its own payload, also behind skipped operations", (type, payload, permission) => {
  const operation = { type, [type.toLowerCase()]: payload };
  const wire = [
    {},
    { type: "UNKNOWN" },
    { type: "LAUNCH_GROUP" },
    operation,
    operation,
    operation,
    { type },
    { ...operation, type: "CREATE_DISK" },
  ];
  const unchanged = [
    { ...CONVERT, invalid: "malformed" },
    { kind: "unsupported" },
    CONVERT,
    CONVERT,
    CONVERT,
  ];
  expect(accept([CONVERT, ...unchanged], wire, { denied: "bank" })).toEqual({
    operations: [{ ...CONVERT, invalid: "bank" }, ...unchanged],
    asked: [{ permission, object: RESOURCE }],
  });
});

test("a launch without its payload has nothing to authorize", () => {
  const operations = [
    { kind: "launch", tasks: [] },
    { kind: "launch-group", tasks: [], ...VALID },
  ];
  expect(accept(operations, [{ type: "LAUNCH" }, { type: "LAUNCH_GROUP", launch_group: {} }])).toEqual({
    operations,
    asked: [],
  });
});

const DOCKER = {
  container: { type: "DOCKER", docker: { image: "web", parameters: [{ key: "user", value: "docker" }] } },
};

test.each([
  [undefined, undefined, "root", "root"],
  [as("task"), undefined, "task", "task"],
  [{}, as("executor"), "executor", "executor"],
  [as("task"), as("executor"), "task", "executor"],
  [{ ...as("task"), ...DOCKER }, undefined, "docker", "docker"],
  [{}, DOCKER, "docker", "docker"],
])("the user of the task %j with the executor %j is %s", (task, executor, user, boundUser) => {
  const objectOf = (isBound?: boolean) =>
    runTaskRequest(task as never, executor as never, frameworkSpec(), isBound).object;
  expect([objectOf(), objectOf(true)]).toEqual([{ user }, { user, boundUser }]);
});
