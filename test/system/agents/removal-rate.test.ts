// When all agents disconnect, the leader marks them unreachable at a limited rate and says so.
// Guards: nothing.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { eventually, startTestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { tepui } from "../../support/tepui.ts";

test("agents that return before their turn lose no task", async () => {
  const masterFlags = ["--agent-reconnect-timeout", "2", "--agent-removal-rate-limit", "1/1hrs"];
  const cluster = await startTestCluster({ masters: 1, agents: 3, masterFlags });
  onTestFinished(() => cluster.destroy());
  const { api } = await cluster.ready();
  const cli = (...args: string[]) => tepui([...args, "--master", api]);
  const metrics = async () => await (await fetch(`http://${api}/metrics`)).text();
  const scheduler = new ManualScheduler(cluster, { name: "survivor" });
  await scheduler.start();
  const agents: { id: string }[] = JSON.parse((await cli("agents", "list", "--json")).stdout);
  for (const [i, { id }] of agents.entries()) {
    await scheduler.launch({ id: `t${i}`, command: "sleep 600", cpus: 0.1, mem: 32 }, { agentId: id });
    await scheduler.until(`t${i}`, "TASK_RUNNING");
  }

  await Promise.all(cluster.agents.map((agent) => agent.stop("SIGKILL")));
  await eventually("two agents to wait", async () => {
    const text = await metrics();
    return text.includes("\ntepui_agent_removals_delayed 2\n") && text.includes('{state="unreachable"} 1\n');
  });
  const [list, doctor] = await Promise.all([cli("agents", "list"), cli("doctor")]);
  expect(list.stdout.match(/disconnected|unreachable/g)).toEqual([
    "disconnected",
    "disconnected",
    "unreachable",
  ]);
  expect(list.stderr).toContain("--agent-removal-rate-limit: 2");
  expect(doctor.stdout).toMatch(/--agent-removal-rate-limit:\s+2/);
  expect(await readFile(join(cluster.dataDirectory, "logs/m1.log"), "utf8")).toContain("limiting the rate");
  expect(await (await fetch(`http://${api}/tepui/v1/history/timeline`)).text()).toContain(
    "The leader did not mark timed-out agents unreachable",
  );

  for (const agent of cluster.agents) agent.start();
  await cluster.ready();
  expect(await metrics()).toContain("\ntepui_agents_lost_total 1\n");
  const histories = agents.map((_, i) => scheduler.states(`t${i}`));
  expect(histories.filter((states) => states.every((state) => /STARTING|RUNNING/.test(state)))).toHaveLength(
    2,
  );
  await scheduler.stop();
});
