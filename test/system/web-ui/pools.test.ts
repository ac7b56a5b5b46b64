// Real agents join a pool with --pool up to its maximum, and the web UI shows them.
// Guards: nothing.
import { expect, onTestFinished, test } from "vitest";
import { POOLS_PATH } from "../../../src/kernel/agents/pools.ts";
import { accessibilityViolations, launchBrowser } from "../../support/browser.ts";
import { startTestCluster } from "../../support/cluster.ts";

const POLL = { timeout: 60_000, interval: 500 };

test("the page of agents shows each pool's figures and machines, and follows their changes", async () => {
  const cluster = await startTestCluster({ masters: 1, agents: 2, agentFlags: ["--pool", "spot"] });
  onTestFinished(() => cluster.destroy());
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const { api } = await cluster.leader();
  const send = async (method: string, path: string, body: object) =>
    (await fetch(`http://${api}${POOLS_PATH}${path}`, { method, body: JSON.stringify(body) })).status;
  await expect.poll(() => send("POST", "", { name: "spot", max: 1, ephemeral: true }), POLL).toBe(200);
  expect(
    await send("POST", "", { name: "gpu", max: 8, machine: "cpus:8;mem:32G;gpus:1", reserved: true }),
  ).toBe(200);

  const page = await browser.newPage();
  await page.goto(`http://${api}/ui/agents`);
  const pools = () => page.getByRole("region", { name: "Pools" }).textContent();
  await expect.poll(pools, POLL).toContain("Size 1 · maximum 1");
  expect(await pools()).toContain("Size 0 · wanted 0 · minimum 0 · maximum 8 · 0.0 machine hours");
  expect(await send("PUT", "/spot", { max: 2 })).toBe(200);
  await expect.poll(pools, POLL).toContain("Size 2 · maximum 2");
  expect((await pools())?.match(/open/gi)).toHaveLength(2);

  expect(await pools()).toContain("tepui pool run: not running");
  expect(await send("PUT", "/gpu", { min: 1 })).toBe(200);
  const report = { runner: "test", created: [], failed: [], list: { names: [], deleted: [] } };
  const afterReport = () => send("POST", "/gpu/sync", report).then(pools);
  await expect.poll(afterReport, POLL).toContain("It stays because the cloud has yet to create it.");
  expect(await pools()).toContain("tepui pool run: running");
  expect(await accessibilityViolations(page)).toEqual([]);
}, 180_000);
