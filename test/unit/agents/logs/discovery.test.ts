// The attributes of forwarded lines, from the records of a running agent.
// Guards: access.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { liveSources } from "../../../../src/agents/logs/forwarding/discovery.ts";
import { workloadLabel } from "../../../../src/kernel/declarations/workload.ts";
import { commandTask, executorInfo, framework, Rig, runCommand, runInExecutor } from "../rig/rig.ts";

const declaring = (path: string) => ({ labels: { labels: [workloadLabel({ kind: "service", path })] } });

test("names tasks, the members of pods and executors, and takes the namespace only from the role", async () => {
  const rig = new Rig();
  const agent = await rig.startAgent();
  const { command: _none, ...executor } = executorInfo("pod", { type: "DEFAULT" });
  const tasks = ["a", "b"].map((id) => commandTask(id, "run", declaring("/dev/shop/web")));
  rig.master.send({ kind: "run-group", framework, executor, tasks });
  await rig.run(runCommand("c", "run", declaring("/bank/web")));
  await rig.run(runInExecutor("d", executorInfo("custom")));
  await rig.run(runCommand("ended", "exit:0"));
  rig.master.send({ kind: "policy", namespace: "dev", policy: DEFAULT_WORKLOAD_POLICY });
  await rig.clock.advance(1_000);
  const found = [...liveSources(agent.state).values()].map((describe) => Object.values(describe().resource));
  expect(found).toEqual([
    ["dev", "shop/web", "a", "service", "host-1"],
    ["dev", "shop/web", "b", "service", "host-1"],
    ["dev", "bank/web", "c", "service", "host-1"],
    ["dev", "test", "custom", "framework", "host-1"],
  ]);
});
