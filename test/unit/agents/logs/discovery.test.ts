// The attributes of forwarded lines, from the records of a running agent.
// Guards: access.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { liveSources } from "../../../../src/agents/logs/forwarding/discovery.ts";
import { optsOutOfForwarding } from "../../../../src/contract/workload-policy/log-opt-out.ts";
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
  const found = [...liveSources(agent.state).values()].map((describe) =>
    Object.values(describe()?.resource ?? {}),
  );
  expect(found).toEqual([
    ["dev", "shop/web", "a", "service", "host-1"],
    ["dev", "shop/web", "b", "service", "host-1"],
    ["dev", "bank/web", "c", "service", "host-1"],
    ["dev", "test", "custom", "framework", "host-1"],
  ]);
});

test("a task opts out with a label or a variable, and a pod or an executor for all its tasks", async () => {
  const rig = new Rig();
  const agent = await rig.startAgent();
  const labeled = (value: string) => ({ labels: { labels: [{ key: "TEPUI_FORWARD_LOGS", value }] } });
  for (const [id, ofPod, ofFirst] of [
    ["pod", labeled("false"), {}],
    ["half", {}, labeled("false")],
  ] as const) {
    const { command: _none, ...executor } = executorInfo(id, { type: "DEFAULT", ...ofPod });
    const tasks = [commandTask(`${id}-1`, "run", ofFirst), commandTask(`${id}-2`, "run")];
    rig.master.send({ kind: "run-group", framework, executor, tasks });
  }
  await rig.run(runCommand("label", "run", labeled(" No ")));
  await rig.run(runCommand("kept", "run", labeled("true")));
  const environment = { variables: [{ name: "TEPUI_FORWARD_LOGS", value: "false" }] };
  await rig.run(runCommand("variable", "run", { command: { value: "run", environment } }));
  await rig.run(runInExecutor("d", executorInfo("custom", labeled("false"))));
  await rig.clock.advance(1_000);
  const sources = [...liveSources(agent.state).values()];
  const forwarded = () => sources.flatMap((describe) => describe()?.resource["service.instance.id"] ?? []);
  expect([sources.length, forwarded()]).toEqual([8, ["half-2", "kept"]]);
});

test("the Docker parameter log-driver=none opts out, and so does a container whose task is unknown", async () => {
  const withDriver = (value: string) =>
    optsOutOfForwarding({
      container: { type: "DOCKER", docker: { image: "a", parameters: [{ key: "log-driver", value }] } },
    });
  expect([withDriver(" None"), withDriver("json-file")]).toEqual([true, false]);
  const rig = new Rig();
  const { state } = await rig.startAgent();
  await rig.run(runCommand("a", "run"));
  const isForwarded = (each: typeof state) =>
    [...liveSources(each).values()].map((describe) => describe() !== null);
  expect([isForwarded(state), isForwarded({ ...state, tasks: new Map() })]).toEqual([[true], [false]]);
});

test("only a task outside namespaces can write into other workloads' logs", async () => {
  const rig = new Rig();
  const agent = await rig.startAgent();
  await rig.run(
    runCommand("proxy", "run", { labels: { labels: [{ key: "tepui.shared-log", value: "true" }] } }),
  );
  await rig.run(runCommand("other", "run"));
  const areShared = () => [...liveSources(agent.state).values()].map((describe) => describe()?.isShared);
  expect(areShared()).toEqual([true, undefined]);
  rig.master.send({ kind: "policy", namespace: "dev", policy: DEFAULT_WORKLOAD_POLICY });
  await rig.clock.advance(1_000);
  expect(areShared()).toEqual([undefined, undefined]);
});
