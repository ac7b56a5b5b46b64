// A member's framework states urgent demand and declines every offer, on a cluster with the settings of `tepui setup`.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { PREEMPTION_BACKOFF_MS_MIN } from "../../../src/state/scheduling/limits.ts";
import { startSetupCluster } from "../../machines/setup-cluster.ts";
import { ROOT } from "../manual/examples.ts";

const POLL = { timeout: 60_000, interval: 1_500 };
const PICKY = `
  import { Framework } from "${join(ROOT, "src/frameworks/sdk/index.ts")}";
  const framework = new Framework({ masters: process.env.TEPUI_MASTER, name: "picky", roles: ["vision"] });
  framework.on("offers", (offers) => framework.decline(offers));
  framework.setDemand([{ name: "urgent", count: 1, priority: 10, resources: { cpus: 3, mem: 32 } }]);
  await framework.start();`;

test("one task is preempted, also across a restart of the master, and the problem is listed", async () => {
  const cluster = await startSetupCluster({ masters: 1, agents: 1 });
  onTestFinished(() => cluster.destroy());
  const { workstation, admin, masters } = cluster;
  const rules = "--allow plain-processes --allow host-network --allow root=all --max share=100";
  await workstation.run(`tepui namespace create vision ${rules}`, { env: admin });
  const env = await cluster.member("kim", "vision", "developer");
  const shows = (script: string) =>
    expect.poll(() => workstation.run(`${script} 2>&1 || true`, { env }), POLL);
  const problems = `curl -sS --cacert "$TEPUI_CA" -H "Authorization: Bearer $TEPUI_TOKEN" "https://$TEPUI_MASTER/tepui/v1/history/problems"`;
  await workstation.run("tepui job run batch -d --cpus 3 -- 'echo attempt $TEPUI_ATTEMPT; sleep 900'", {
    env,
  });
  await shows("tepui job logs batch").toContain("attempt 1");

  await workstation.write(join(workstation.home, "picky.mjs"), PICKY);
  workstation.start("picky", [process.execPath, "picky.mjs"], { env });
  await shows(problems).toContain("urgent of role vision waits: its framework declined");
  await shows("tepui job logs batch").toContain("attempt 2");

  const master = assertDefined(masters[0], "no master");
  await cluster.stop(master, "master", "SIGKILL");
  await cluster.start(master, "master");
  await shows(problems).toContain("grant-unused");
  await sleep(2 * PREEMPTION_BACKOFF_MS_MIN);
  await shows("tepui job runs batch").toContain("1 preemption");
}, 240_000);
