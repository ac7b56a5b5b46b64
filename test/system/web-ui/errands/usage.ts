// What used the CPU in the last hour?
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Usage } from "../../../../src/api/usage/collect.ts";
import { assertAccessible, type Errand, type ErrandSite } from "../errand-site.ts";

const MARKUP_USER = "<b>ci</b>";

/** Requests a path with the admin's client certificate and no token. */
function curlWithCertificate(site: ErrandSite, address: string, path: string, options = ""): Promise<string> {
  const tls = '--cacert "$TEPUI_CA" --cert "$TEPUI_CERT" --key "$TEPUI_KEY"';
  return site.workstation.run(`curl -sS ${tls} ${options} 'https://${address}:5050${path}'`, {
    env: site.admin,
  });
}

async function waitForSample(site: ErrandSite, service: string): Promise<void> {
  const path = `/tepui/v1/usage?service=${service}&window=1m`;
  for (let attempt = 0; attempt < 60; attempt++, await sleep(500)) {
    const usage: Usage = JSON.parse(await curlWithCertificate(site, site.servers[0]?.address ?? "", path));
    if (usage.series.cpusUsed.some((cpus) => cpus > 0.005)) return;
  }
  assert.fail(`${service} has no sample with CPU usage`);
}

/** Two of the three masters are followers. */
async function checkEveryMaster(site: ErrandSite): Promise<void> {
  const checks = site.servers.map(async ({ address }) => {
    const usage: Usage = JSON.parse(
      await curlWithCertificate(site, address, "/tepui/v1/usage?namespace=bank"),
    );
    assert.equal(usage.consumers.find(({ name }) => name === "/bank/ledger")?.user, "bank:lee");
    const asKim = await site.as(
      "kim",
      `curl -sS --cacert "$TEPUI_CA" -H "Authorization: Bearer $TEPUI_TOKEN" https://${address}:5050/tepui/v1/usage`,
    );
    assert.match(asKim, /shop\/miner/);
    assert.doesNotMatch(asKim, /bank/);
    const forwarded = await curlWithCertificate(
      site,
      address,
      "/tepui/v1/forwarded-usage",
      `-d '{"name":"kim"}'`,
    );
    assert.match(forwarded, /Only a master/);
  });
  await Promise.all(checks);
}

async function findTopConsumer(site: ErrandSite): Promise<void> {
  const page = await site.open("ops");
  await page.getByRole("link", { name: "View top consumers" }).click();
  await page.getByLabel("Period of the usage charts").selectOption("10m");
  const miner = page.getByRole("table", { name: "Top consumers" }).getByRole("row", { name: /shop\/miner/ });
  await miner.getByRole("cell", { name: MARKUP_USER, exact: true }).waitFor();
  await page.getByText("Show as a table").click();
  await page.getByRole("table", { name: "Usage over time" }).getByRole("row").nth(2).waitFor();
  await assertAccessible(page);

  // The left end of the chart is before the service started.
  await page
    .locator(".u-over")
    .first()
    .click({ position: { x: 1, y: 20 } });
  await page.waitForURL(/at=/);
  await miner.waitFor({ state: "detached" });
  await page.goBack();
  await miner.waitFor();
}

async function checkMember(site: ErrandSite): Promise<void> {
  const page = await site.open("lee", "usage", { viewport: { width: 390, height: 800 } });
  await page.getByRole("link", { name: "bank/ledger" }).waitFor();
  assert.doesNotMatch(String(await page.getByRole("main").textContent()), /shop/);
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390);
  await page.getByRole("link", { name: "bank/ledger" }).click();
  await page
    .getByRole("figure", { name: "Memory" })
    .getByText(/MB allocated/)
    .waitFor();
  await page.locator('main a[href*="/ui/tasks/"]').first().click();
  await page.getByRole("heading", { name: "Status history" }).waitFor();
  await page.getByRole("figure", { name: "Memory" }).getByText("128 MB allocated").waitFor();
}

export const errands: Errand[] = [
  {
    name: "finds what used the CPU, and who deployed it",
    async run(site) {
      const env = await site.user(`'${MARKUP_USER}'`, "operator");
      const run = (script: string) => site.workstation.run(script, { env });
      await run(
        "tepui service run /shop/miner --image busybox --cpus 0.5 --mem 32 --network cluster -- 'timeout 2 yes > /dev/null; trap exit TERM; sleep 9999 & wait'",
      );
      try {
        await waitForSample(site, "shop/miner");
      } finally {
        await run("tepui service rm /shop/miner");
      }
      await Promise.all([checkEveryMaster(site), findTopConsumer(site), checkMember(site)]);
    },
  },
];
