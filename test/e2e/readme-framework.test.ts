// Runs the guide's framework on a real cluster. It must replace terminated tasks, including after a leader failover.
// Guards: nothing.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { keepRunning } from "../../src/frameworks/examples/keep-running.ts";
import type { Framework } from "../../src/frameworks/sdk/index.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../support/cluster.ts";

const COPIES = 3;

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 3, agents: 2 });
  await cluster.ready();
});

afterAll(() => cluster.destroy());

test("the guide's framework keeps its tasks running across its own restart and a failover", async () => {
  const start = () =>
    keepRunning(cluster.apis.join(), COPIES, "exec sleep 600", join(cluster.dataDirectory, "framework-id"));
  const before = await start();
  const first = await copies(before);
  await before.stop();
  const framework = await start();
  expect(framework.id()).toBe(before.id());
  expect(await copies(framework)).toEqual(first);
  const [one = ""] = first;
  await framework.kill(one);
  const second = await copies(framework, one);
  expect(second.filter((id) => first.includes(id))).toHaveLength(COPIES - 1);

  const leader = await cluster.leader();
  await leader.stop("SIGKILL");
  const [two = ""] = second;
  await eventually("the framework to follow the leader", () => framework.leader() !== leader.api);
  await eventually("the kill to be accepted", () => framework.kill(two).then(() => true));
  const third = await copies(framework, two);
  expect(third.filter((id) => second.includes(id))).toHaveLength(COPIES - 1);
  await framework.stop({ teardown: true });
});

/** Waits until the desired number of tasks run, excluding `killed`, and returns their ids. */
function copies(framework: Framework, killed = ""): Promise<readonly string[]> {
  return eventually("all copies to run", async () => {
    const state = (await getJson(`http://${framework.leader()}/state`)) as State;
    const own = state.frameworks.find(({ id }) => id === framework.id());
    const ids = (own?.tasks ?? []).filter((task) => task.state === "TASK_RUNNING").map(({ id }) => id);
    return ids.length === COPIES && !ids.includes(killed) ? ids : undefined;
  });
}

interface State {
  readonly frameworks: readonly {
    readonly id: string;
    readonly tasks: readonly { readonly id: string; readonly state: string }[];
  }[];
}
