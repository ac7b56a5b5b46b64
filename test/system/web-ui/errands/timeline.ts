// "What happened at 03:12?": the timeline, the raw events below it, and the comparison of two points in time.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { assertAccessible, type Errand, type ErrandSite } from "../errand-site.ts";

const RUN = "--image busybox --network cluster --cpus 0.1 --mem 32";
const MARKUP = "<b>bold</b>";

function line(page: Page, text: string | RegExp) {
  return page.getByRole("listitem").filter({ hasText: text }).first();
}

async function assertFitsPhone(page: Page): Promise<void> {
  await page.setViewportSize({ width: 390, height: 800 });
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390, page.url());
  await page.setViewportSize({ width: 1280, height: 900 });
}

/** Follows the overview's link. @returns the line of the deployment */
async function readTimeline(site: ErrandSite, page: Page) {
  await page.getByRole("link", { name: "View the timeline" }).click();
  await line(page, "shop/clock v2 deployed by shop:kim").waitFor();
  await line(page, /shop\/wobbly crashed \d+ times until/).waitFor();
  await site.as("kim", "tepui service rm wobbly");
  await line(page, "shop/wobbly deleted by shop:kim").waitFor();
  await line(page, "shop/once container exited with code 4").waitFor();
  await line(page, "shop/report run succeeded").waitFor();
  await page.getByRole("searchbox", { name: "Filter the timeline by name" }).fill("Shop/Clock");
  await line(page, "shop/wobbly").waitFor({ state: "detached" });
  const deployed = line(page, "shop/clock v2 deployed by shop:kim");
  await deployed.getByRole("button", { name: /^Events of/ }).press("Enter");
  await deployed.getByText("TaskLaunched").first().waitFor();
  assert.doesNotMatch((await deployed.textContent()) ?? "", /\\"|\b\d{13}\b/);
  await assertAccessible(page);
  await assertFitsPhone(page);
  return deployed;
}

async function assertHiddenFromOthers(site: ErrandSite): Promise<void> {
  const page = await site.open("lee", "timeline");
  await line(page, "bank/ledger created by bank:lee").waitFor();
  assert.doesNotMatch((await page.locator("main").textContent()) ?? "", /shop|kim/);
  await page.getByRole("link", { name: "Compare" }).click();
  await page.getByRole("link", { name: "bank/ledger" }).first().waitFor();
  assert.doesNotMatch((await page.locator("main").textContent()) ?? "", /shop/);
}

async function run(site: ErrandSite): Promise<void> {
  await site.as(
    "kim",
    `tepui service run wobbly --detach ${RUN} -- 'exit 3'
    (docker run --name once busybox sh -c 'exit 4' || docker rm once) &
    tepui job run --name report &
    tepui service run clock ${RUN} -e NOTE=plain -- 'trap exit TERM; sleep 9999 & wait'
    sleep 1
    tepui service update clock --detach --mem 48 -e 'NOTE=${MARKUP}'
    wait`,
  );
  const page = await site.open("ops", "", { timezoneId: "Asia/Kolkata" });
  const [deployed] = await Promise.all([readTimeline(site, page), assertHiddenFromOthers(site)]);

  // The second before the deployment, as the user's clock showed it.
  const time = Date.parse((await deployed.locator("time").first().getAttribute("datetime")) ?? "") - 1_000;
  const typed = new Date(time).toLocaleTimeString("en-GB", { timeZone: "Asia/Kolkata" });
  await page.getByRole("textbox", { name: "Go to time" }).fill(typed);
  await page.keyboard.press("Enter");
  await page.locator("li.later", { hasText: "v2 deployed" }).waitFor();
  const at = new URL(page.url()).searchParams.get("at") ?? "";
  assert.equal(Date.parse(at), time - (time % 1_000) + 999);
  await assertAccessible(page);

  await deployed.getByRole("link", { name: "shop/clock" }).first().click();
  await page.getByRole("heading", { name: "shop/clock" }).waitFor();

  await page.goto(`compare?from=${at}`);
  const diff = page.getByRole("figure", { name: "Changes of shop/clock" });
  await diff.locator("ins", { hasText: MARKUP }).waitFor();
  await diff.locator("del", { hasText: "mem: 32" }).waitFor();
  await assertAccessible(page);
  await assertFitsPhone(page);

  await page.goto("events?about=shop/clock");
  await page.getByText("shop_clock.instance").first().waitFor();
}

export const errands: readonly Errand[] = [
  {
    name: "finds out what happened at a time",
    run: (site) =>
      run(site).finally(() =>
        site.as("kim", "tepui service rm clock & tepui service rm wobbly || true; wait $!"),
      ),
  },
];
