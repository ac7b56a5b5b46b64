// The used space of volumes, from the agent's measurement to what a member sees.
// Guards: access.
import { expect, vi } from "vitest";
import { SimVolumes } from "../../../src/testkit/virtual/sim-volumes.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";

let usedMb = 89;
const { mount } = SimVolumes.prototype;
vi.spyOn(SimVolumes.prototype, "mount").mockImplementation(function (this: SimVolumes, life) {
  return { ...mount.call(this, life), usage: async () => usedMb * 2 ** 20 };
});

const { inProcessOnly: test } = clusterTests({ agents: [{}] });

test("a member sees how full the team's volumes are, and a problem lasts until there is room", async (cluster) => {
  const { admin } = cluster;
  for (const name of ["shop", "bank"]) await cluster.createNamespace(name);
  const [kim, lee] = [await cluster.member("kim", "shop"), await cluster.member("lee", "bank")];
  const problems = (user = kim) => user.get("/tepui/v1/history/problems");
  const problemsAt = async (percent: number) => {
    usedMb = percent;
    await kim.shows("volume ls", `${percent} MB (${percent}%)`);
    return await problems();
  };
  await kim.run("volume create ledger --size 100");
  await kim.run("service run db -v ledger:data -- sleep 9000");
  await admin.run("volume create outside");
  expect(await problemsAt(89)).not.toContain("volume-full");
  await admin.shows("volume show outside", /^used: +89 MB$/m);
  expect(await problemsAt(90)).toContain("Volume shop/ledger (100 MB) is nearly full");
  expect(await kim.get("/metrics")).toMatch(/^tepui_volume_used_bytes\{.*shop\/ledger.* 94371840$/m);
  await kim.shows("why db", "Volume shop/ledger (100 MB) is nearly full");
  expect(await kim.run("events")).toContain("nearly full");
  for (const text of [await problems(lee), await lee.get("/metrics"), await lee.run("events")])
    expect(text).not.toMatch(/ledger|"outside"/);

  await cluster.restart(cluster.masters);
  expect(await problemsAt(85)).toContain("volume-full");
  expect(await problemsAt(84)).not.toContain("volume-full");
  expect(await problemsAt(99)).toContain("volume-full");
  await kim.run("volume resize ledger 200");
  await until(async () => expect(await problems()).not.toContain("volume-full"));
  await kim.shows("why db", "no problem found");
  expect(await kim.run("volume show ledger")).toContain("99 MB (49%)");
});
