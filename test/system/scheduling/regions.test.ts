// Tests fault domains. An agent in a remote region is offered only to region-aware frameworks, `tepui why` explains
// this, and an agent without a domain is rejected.
// Guards: nothing.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";

const domain = (region: string) =>
  JSON.stringify({ fault_domain: { region: { name: region }, zone: { name: `${region}-1` } } });

let cluster: TestCluster;
let agentWithoutDomain: RunningCommand | undefined;

beforeAll(async () => {
  cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    cpus: 1,
    mem: 256,
    masterFlags: ["--domain", domain("eu"), "--require-agent-domain"],
    agentFlags: ["--domain", domain("us")],
  });
  await cluster.ready();
});

afterAll(async () => {
  agentWithoutDomain?.child.kill("SIGKILL");
  await agentWithoutDomain?.ended;
  await cluster.destroy();
});

test("offers an agent in a remote region only to region-aware frameworks", async () => {
  const unaware = new ManualScheduler(cluster, { name: "unaware" });
  await unaware.start();
  const why = await tepui(["why", "unaware", "--master", cluster.apis.join(",")]);
  expect(why.stderr).toBe("");
  expect(why.stdout).toContain("is in the remote region us, and the framework is not REGION_AWARE");
  const aware = new ManualScheduler(cluster, { name: "aware", regionAware: true });
  await aware.start();
  const offer = await aware.launch({ id: "far", cpus: 0.5, mem: 32, command: "true" });
  expect(JSON.stringify(offer.domain)).toBe(domain("us"));
  await aware.until("far", "TASK_FINISHED");
  await aware.stop();
  expect(unaware.errors).toEqual([]);
  const after = await tepui(["why", "unaware", "--master", cluster.apis.join(",")]);
  expect(after.stdout).toContain("not REGION_AWARE");
  await unaware.stop();
});

test("rejects an agent without a required domain, and the agent keeps retrying", async () => {
  const args = ["agent", "--master", cluster.apis.join(","), "--port", "0", "--log-level", "debug"];
  agentWithoutDomain = startTepui([
    ...args,
    "--work-dir",
    join(cluster.dataDirectory, "stranger"),
    "--runtime",
    "process",
  ]);
  const closings = () => agentWithoutDomain?.stderr().match(/master lost/g)?.length ?? 0;
  await eventually(
    "the agent to be rejected twice",
    () => closings() > 1,
    undefined,
    () => agentWithoutDomain?.stderr() ?? "",
  );
  expect(agentWithoutDomain.child.exitCode).toBeNull();
  expect(agentWithoutDomain.stderr()).toContain("has no domain, but the masters require one");
  const state = (await getJson(`http://${cluster.apis[0]}/state`)) as {
    readonly domain: unknown;
    readonly slaves: readonly { readonly domain: unknown }[];
  };
  expect(JSON.stringify(state.domain)).toBe(domain("eu"));
  expect(state.slaves.map((slave) => JSON.stringify(slave.domain))).toEqual([domain("us")]);
});
