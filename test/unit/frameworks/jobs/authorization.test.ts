// Every change of a job is authorized and audited, and a client sees only its own jobs.
import { describe, expect, test, vi } from "vitest";
import { requirementsOfJob, restrictedJobs } from "../../../../src/frameworks/jobs/api/authorization.ts";
import { err, ok } from "../../../../src/kernel/result.ts";
import { memberOfShop, only, rightsWith } from "../support/rights.ts";

const RUN = { env: { KEY: "value" }, volumes: [] };
const definitionOf = (id: string, run: object = RUN, after: string[] = []) => ({
  id,
  run,
  dependencies: after.map((id) => ({ id })),
});
type Arguments = (id: string, run: object) => unknown[];

const CHANGES: [method: string, action: string, launches: boolean, Arguments][] = [
  ["define", "defined job", true, (id, run) => [definitionOf(id, run), "more"]],
  ["start", "started job", true, (id) => [id, "more"]],
  ["submit", "submitted job", true, (id, run) => [{ definition: definitionOf(id, run), after: [] }]],
  ["retry", "retried job", true, (jobId, work) => [{ jobId }, { work }]],
  ["update", "changed a run of job", false, (jobId) => [{ jobId }, {}]],
  ["removeSubmission", "deleted a run of job", false, (jobId) => [{ jobId }]],
  ["remove", "deleted job", false, (id) => [id, "more"]],
  ["markSucceeded", "marked a success of job", false, (id) => [id]],
  ["stopRun", "stopped a run of job", false, (id) => [id, "run"]],
];

function setUp(rights = memberOfShop("developer"), run: object = RUN, unixUsers: object[] = []) {
  const ids = ["shop.a", "bank.a"];
  const state = {
    jobs: new Map(ids.map((id) => [id, { definition: definitionOf(id, run), progress: {} }])),
    runs: new Map(
      ids.map((id) => [`run-${id}`, { run: { id: `run-${id}`, jobId: id, work: run }, live: 1 }]),
    ),
    dependents: new Map(ids.map((id) => [id, new Set(ids)])),
  };
  const act = vi.fn(async (..._: unknown[]): Promise<object> => ok("done"));
  const onBehalfOf = vi.fn((_: object, work: () => unknown) => work());
  const methods = CHANGES.map(([method]) => [method, (...args: unknown[]) => act(method, ...args)]);
  const namespaces = { policies: new Map([["shop", { unixUsers }]]), boundPrincipal: "kim" };
  const jobs = restrictedJobs(
    { ...Object.fromEntries(methods), state: () => state, onBehalfOf },
    rights,
    namespaces as never,
  );
  const call = (method: string, ...args: unknown[]): Promise<object> => Reflect.get(jobs, method)(...args);
  return { jobs, state, act, onBehalfOf, call };
}

describe.each(CHANGES)("%s", (method, action, launches, argumentsOf) => {
  test("needs the right to change the job's path, and is audited", async () => {
    const { call, act, onBehalfOf } = setUp();
    await expect(call(method, ...argumentsOf("bank.a", RUN))).rejects.toMatchObject({
      rejection: { status: 403 },
    });
    expect(await call(method, ...argumentsOf("shop.a", RUN))).toEqual(ok("done"));
    expect(act.mock.calls).toEqual([[method, ...argumentsOf("shop.a", RUN)]]);
    expect(onBehalfOf).toHaveBeenCalledWith(
      { principal: "kim", action, about: ["/shop/a"] },
      expect.anything(),
    );
  });

  test("needs the right to the job's Unix user only if it launches tasks", async () => {
    const run = { ...RUN, user: "daemon" };
    const result = await setUp(rightsWith(), run)
      .call(method, ...argumentsOf("shop.a", run))
      .catch(({ message }) => message);
    expect(result).toEqual(launches ? "not as daemon" : ok("done"));
  });
});

test("an anonymous change is not audited, and an unknown job is left to the core", async () => {
  const { call, onBehalfOf } = setUp(rightsWith({ principal: null }));
  expect(await call("start", "unknown")).toEqual(ok("done"));
  expect(onBehalfOf).not.toHaveBeenCalled();
});

test("new work gets the client's Unix user, but a job whose work is unchanged does not", async () => {
  const { call, act } = setUp(rightsWith(), RUN, [{ principal: "kim", user: "kk" }]);
  for (const id of ["shop.a", "shop.new"]) await call("define", definitionOf(id));
  await call("submit", { definition: definitionOf("shop.new"), after: [] });
  const bound = definitionOf("shop.new", { ...RUN, user: "kk" });
  expect(act.mock.calls.map(([, given]) => given)).toEqual([
    definitionOf("shop.a"),
    bound,
    { definition: bound, after: [] },
  ]);
});

test("a hidden job can be no dependency or predecessor, and no error names it", async () => {
  const { call, act } = setUp();
  expect(await call("define", definitionOf("shop.b", RUN, ["shop.a", "bank.a"]))).toEqual(
    err({ kind: "unknown-dependencies", ids: ["bank.a"] }),
  );
  const after = (id: string) => call("submit", { definition: definitionOf("shop.b"), after: [id] });
  expect([await after("run-shop.a"), await after("run-bank.a")]).toMatchObject([
    ok("done"),
    err({ kind: "conflict" }),
  ]);
  act
    .mockResolvedValueOnce(err({ kind: "has-dependents", dependents: ["shop.b", "bank.a"] }))
    .mockResolvedValueOnce(err({ kind: "other" }));
  expect(await call("remove", "shop.a")).toEqual(
    err({ kind: "has-dependents", dependents: ["shop.b", "(hidden)"] }),
  );
  expect(await call("remove", "shop.a")).toEqual(err({ kind: "other" }));
});

test("a viewer sees its namespace's jobs and runs without their environments", () => {
  const work = { ...RUN, env: { KEY: "(redacted)" } };
  const { jobs, runs, dependents } = setUp(memberOfShop("viewer")).jobs.state();
  expect({ jobs: new Map(jobs), runs: new Map(runs), dependents: new Map(dependents) }).toEqual({
    jobs: new Map([["shop.a", { definition: definitionOf("shop.a", work), progress: {} }]]),
    runs: new Map([["run-shop.a", { run: { id: "run-shop.a", jobId: "shop.a", work }, live: 1 }]]),
    dependents: new Map([["shop.a", new Set(["shop.a"])]]),
  });
});

test("only a client with all rights gets the state itself, and others see their own changes", async () => {
  const [admin, reader] = [setUp(rightsWith()), setUp(rightsWith({ change: only("/shop/%") }))];
  expect(admin.jobs.state()).toBe(admin.state);
  expect(reader.jobs.state()).not.toBe(reader.state);
  reader.act.mockImplementation(async () => ok(reader.state.jobs.delete("shop.a")));
  await reader.call("remove", "shop.a");
  expect([...reader.jobs.state().jobs.keys()]).toEqual(["bank.a"]);
});

test("a job needs its effective user, its named volumes and every secret that it names", () => {
  const run = {
    user: "kim",
    docker: { image: "web", parameters: [{ key: "user", value: "0" }] },
    env: { KEY: { secret: "bank/env" } },
    volumes: [
      { containerPath: "key", secret: "bank/file" },
      { containerPath: "/data", name: "db" },
    ],
  };
  expect(requirementsOfJob("shop.a", run as never)).toEqual({
    users: ["root"],
    usersByPath: [["/shop/a", "root"]],
    secrets: ["bank/env", "bank/file"],
    volumes: ["shop/db"],
  });
  expect(requirementsOfJob("a", RUN as never).users).toEqual(["root"]);
});
