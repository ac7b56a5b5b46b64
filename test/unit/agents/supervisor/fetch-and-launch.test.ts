// Fetching URIs before a launch: status updates, kills and agent restarts.
import { expect, test } from "vitest";
import { FETCHES_IN_FLIGHT_MAX } from "../../../../src/agents/fetcher/limits.ts";
import type { FetchRequest } from "../../../../src/agents/ports.ts";
import type { RunTask } from "../../../../src/contract/agent-protocol.ts";
import { executorInfo, FRAMEWORK, Rig, runCommand, runInExecutor } from "../rig/rig.ts";

const uris = [{ value: "http://files/a.tgz" }];
const command = { value: "run", user: "nobody", uris };
const kinds: readonly (readonly [string, () => RunTask])[] = [
  ["a command task", () => runCommand("t", "", { command })],
  ["an executor", () => runInExecutor("t", executorInfo("e", { command }))],
];

/** A fetcher that finishes only when the test completes it or the agent aborts it. */
class HeldFetches {
  readonly requests: FetchRequest[] = [];
  #finish: (() => void)[] = [];

  fetch = (request: FetchRequest, signal: AbortSignal): Promise<void> => {
    this.requests.push(request);
    return new Promise((resolve, reject) => {
      this.#finish.push(resolve);
      signal.addEventListener("abort", () => reject(new Error("aborted")));
    });
  };

  finish(): void {
    for (const finish of this.#finish) finish();
  }
}

async function fetching(run: RunTask): Promise<{ rig: Rig; fetches: HeldFetches }> {
  const rig = new Rig();
  const fetches = new HeldFetches();
  rig.fetch = fetches.fetch;
  await rig.startAgent();
  await rig.run(run);
  return { rig, fetches };
}

test.each(kinds)("%s is launched after its files are fetched", async (_kind, run) => {
  const { rig, fetches } = await fetching(run());
  expect(rig.machine.launched).toEqual([]);
  fetches.finish();
  await rig.clock.advance(100);
  expect(fetches.requests).toEqual([
    { sandbox: rig.machine.launched[0]?.sandbox, user: "nobody", uris, makeRoom: expect.any(Function) },
  ]);
});

test.each(kinds)("%s fails with Mesos' message if the fetch fails", async (_kind, run) => {
  const rig = new Rig();
  rig.fetch = () => Promise.reject(new Error("no such file"));
  await rig.startAgent();
  await rig.run(run());
  const [status] = rig.master.statuses("t");
  expect(status).toMatchObject({
    state: "TASK_FAILED",
    source: "SOURCE_AGENT",
    reason: "REASON_CONTAINER_LAUNCH_FAILED",
    message: expect.stringMatching(
      /^Failed to launch container: Failed to fetch all URIs for container '[\w-]+': no such file$/,
    ),
  });
  expect(rig.machine.launched).toEqual([]);
});

test.each(kinds)(
  "%s that is killed during the fetch is reported as killed immediately",
  async (_kind, run) => {
    const { rig } = await fetching(run());
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
    await rig.clock.advance(100);
    expect(rig.master.statuses("t")).toMatchObject([
      { state: "TASK_KILLED", reason: "REASON_TASK_KILLED_DURING_LAUNCH" },
    ]);
    expect(rig.machine.launched).toEqual([]);
  },
);

test("kills a task immediately while its fetch is queued", async () => {
  const { rig, fetches } = await fetching(runCommand("t0", "", { command }));
  for (let task = 1; task <= FETCHES_IN_FLIGHT_MAX; task++)
    await rig.run(runCommand(`t${task}`, "", { command }));
  expect(fetches.requests).toHaveLength(FETCHES_IN_FLIGHT_MAX);
  const last = `t${FETCHES_IN_FLIGHT_MAX}`;
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: last });
  await rig.clock.advance(100);
  expect(rig.master.states(last)).toEqual(["TASK_KILLED"]);
  fetches.finish();
  await rig.clock.advance(100);
  expect(rig.machine.launched).toHaveLength(FETCHES_IN_FLIGHT_MAX);
});

test.each(kinds)("%s is fetched again after an agent restart", async (_kind, run) => {
  const { rig, fetches } = await fetching(run());
  rig.kill();
  await rig.startAgent();
  expect(fetches.requests).toHaveLength(2);
  expect(fetches.requests[1]).toEqual({ ...fetches.requests[0], makeRoom: expect.any(Function) });
  fetches.finish();
  await rig.clock.advance(100);
  expect(rig.machine.launched).toHaveLength(1);
});

test("does not run the task again from a copy of the work directory on another machine", async () => {
  const identity = (name: string) => ({ machineId: name, bootId: name });
  const rig = new Rig({ settings: { machineIdentity: identity("a") } });
  rig.fetch = new HeldFetches().fetch;
  await rig.startAgent();
  await rig.run(runCommand("t", "", { command }));
  rig.kill();
  rig.reconfigure({ machineIdentity: identity("b") });
  await rig.startAgent();
  await rig.clock.advance(100);
  expect(rig.master.states("t")).toEqual(["TASK_DROPPED"]);
});
