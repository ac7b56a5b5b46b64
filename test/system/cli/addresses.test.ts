// Tests clusters that use an IPv6 address or a hostname: all connections between processes, and the addresses given to
// users.
// Guards: nothing.
import { afterEach, expect, test } from "vitest";
import { taskInfo } from "../../../src/frameworks/sdk/index.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { tepui } from "../../support/tepui.ts";

let cluster: TestCluster | null = null;

afterEach(() => cluster?.destroy());

/** A minimal executor that subscribes at the agent's advertised endpoint and reports its task as finished. */
const EXECUTOR = `
const { MESOS_AGENT_ENDPOINT: agent, MESOS_EXECUTOR_ID: executor, MESOS_FRAMEWORK_ID: framework } = process.env;
const ids = { executor_id: { value: executor }, framework_id: { value: framework } };
const call = (more) => fetch("http://" + agent + "/api/v1/executor", {
  method: "POST",
  headers: { "Content-Type": "application/json", Accept: "application/json" },
  body: JSON.stringify({ ...ids, ...more }),
});
const status = (task_id, state) => call({ type: "UPDATE", update: { status: {
  task_id, state, source: "SOURCE_EXECUTOR", uuid: Buffer.from(crypto.randomUUID().replaceAll("-", ""), "hex").toString("base64"),
} } });
const answer = await call({ type: "SUBSCRIBE", subscribe: { unacknowledged_tasks: [], unacknowledged_updates: [] } });
for await (const part of answer.body) {
  const launched = /"task_id":({[^}]*})/.exec(Buffer.from(part).toString())?.[1];
  if (launched !== undefined) await status(JSON.parse(launched), "TASK_FINISHED");
}`;

test.each([
  ["::1", 2],
  ["localhost", 1],
])("a cluster at %s runs tasks and executors and advertises usable addresses", async (host, masters) => {
  cluster = await startTestCluster({ host, masters, agents: 1 });
  await cluster.ready();
  const { apis, agents } = cluster;
  const agent = agents[0]?.api ?? "";
  // A follower redirects to the leader.
  for (const api of apis) {
    const variant = ` HTTP://${api.toUpperCase()}/ `;
    const run = await tepui([
      "run",
      "--master",
      variant,
      "--",
      'echo "$MESOS_AGENT_ENDPOINT $LIBPROCESS_IP"',
    ]);
    expect(run).toMatchObject({ code: 0 });
    const [endpoint = "", ip = ""] = run.stdout.trim().split(" ");
    expect(endpoint).toBe(host === "::1" ? agent : `127.0.0.1:${agent.split(":")[1]}`);
    expect(ip).toBe(host === "::1" ? "::1" : "127.0.0.1");
  }
  const scheduler = new ManualScheduler(cluster, { name: "addresses" });
  await scheduler.start();
  const offer = await eventually("an offer", () => scheduler.take(() => true));
  const { command: _none, ...info } = taskInfo("t", { id: "t", cpus: 0.1, mem: 32, command: "" }, offer);
  const args = ["node", "--input-type=module", "-e", EXECUTOR];
  const command = { shell: false, value: process.execPath, arguments: args };
  const executor = { type: "CUSTOM", executor_id: { value: "e" }, command } as const;
  const launch = { task_infos: [{ ...info, executor }] };
  await scheduler.framework.accept([offer], [{ type: "LAUNCH", launch }], 0);
  await scheduler.until("t", "TASK_FINISHED");
  await scheduler.stop();
});
