// Change something: edit, create and delete services and jobs.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { assertAccessible, type Errand } from "../errand-site.ts";

const MARKUP = "<img src=x onerror=alert(1)>";
const SERVICE = `id: cart
instances: 1
cpus: 0.1
mem: 32
cmd: "trap exit TERM; sleep 9999 & wait"
container:
  docker: { image: busybox }
  volumes: [{ name: carts, containerPath: /data }]
env:
  VERSION: 1.10
  BANNER: ${MARKUP}
  PASSWORD: { secret: password }
labels: { owner: "<i>team</i>" }
secrets:
  password: { source: cart-password }
`;

const editorOf = (page: Page) => page.getByRole("textbox", { name: "Definition in YAML" });
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).first().click();
const follow = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).first().click();
const added = (page: Page, text: string) => page.locator(".diff ins", { hasText: text }).waitFor();
const finding = (page: Page, text: RegExp) => page.getByRole("listitem").filter({ hasText: text }).waitFor();

async function replaceText(page: Page, text: string): Promise<void> {
  await editorOf(page).press("Control+a");
  await page.keyboard.insertText(text);
}

async function textOf(page: Page): Promise<string> {
  await editorOf(page).waitFor();
  return (await page.locator(".cm-line").allTextContents()).join("\n");
}

async function confirm(page: Page, name: string): Promise<void> {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
}

export const errands: Errand[] = [
  {
    name: "edit: creates, changes, rolls back and deletes a service",
    async run(site) {
      await site.as("kim", "printf hunter2 | tepui secret set cart-password");
      const page = await site.open("kim");
      await follow(page, "Services");
      await follow(page, "New service");
      await added(page, "id: /shop/my-service");
      await replaceText(page, SERVICE.replace("mem: 32", "mem: 32\nmem: 64"));
      await finding(page, /Line 5.*Invalid YAML/);
      await replaceText(page, SERVICE.replace("cpus: 0.1", "cpus: -1"));
      await finding(page, /Line 3.*cpus: is too small/);
      await replaceText(page, SERVICE.replace("id: cart", "id: <b>cart"));
      await finding(page, /Line 1.*id:/);
      await replaceText(page, SERVICE.replace("instances", "instnaces"));
      await finding(page, /Line 2.*did you mean instances/);
      await replaceText(page, SERVICE);
      await added(page, "id: /shop/cart");
      await added(page, "<i>team</i>");
      await assertAccessible(page);
      await page.keyboard.press("Tab");
      assert.equal(await page.locator(".cm-content:focus").count(), 0);
      await click(page, "Apply");
      await page.getByText("1/1 running").waitFor();
      for (const text of [
        "1.10",
        MARKUP,
        "(secret shop/cart-password)",
        "volume carts",
        "trap exit TERM; sleep 9999 & wait",
      ])
        await page.getByRole("definition").getByText(text, { exact: true }).waitFor();
      const before = await page.evaluate(
        "fetch('/tepui/v1/history/overview').then((r) => r.json()).then((v) => v.index)",
      );

      await follow(page, "Edit");
      const text = await textOf(page);
      assert.doesNotMatch(text, /backoff|hunter2|role/);
      await page.getByText("No changes yet").waitFor();
      assert.equal(await page.getByText("Warning").count(), 0);
      // The volume's agent has less memory, so the check before the update refuses it.
      await replaceText(page, text.replace("mem: 32", "mem: 999999 # more"));
      await added(page, "mem: 999999");
      await page
        .getByText(/It cannot start: the task can run only on host-\d, which is short of \d+ MB of memory/)
        .waitFor();
      await site.as("kim", "tepui service update cart -e THEIRS=1 --force --detach");
      await click(page, "Apply");
      await page.getByText("This service has changed since you started editing").waitFor();
      await added(page, "THEIRS");
      await click(page, "Merge into my text");
      await added(page, "mem: 999999");
      assert.match(await textOf(page), /# more[\s\S]*THEIRS/);
      await page.route("**/definitions/services?force=*", (route) => route.abort(), { times: 1 });
      await click(page, "Apply");
      await page.getByText("It may or may not have taken effect").waitFor();
      await click(page, "Apply");
      await page
        .getByText(/mem/)
        .filter({ hasText: /Apply failed/ })
        .first()
        .waitFor();
      await replaceText(page, (await textOf(page)).replace("999999", "48"));
      await added(page, "mem: 48");
      await click(page, "Apply");
      await page.getByText("0.1 CPUs, 48 MB").waitFor();
      await page.getByText("Deployment in progress").waitFor({ state: "detached" });
      await page.getByRole("combobox", { name: "From" }).selectOption({ index: 2 });
      await Promise.all([added(page, "THEIRS"), added(page, "mem: 48")]);
      await assertAccessible(page);
      await click(page, "Roll back");
      await confirm(page, "Roll back");
      await confirm(page, "Close");
      await page.getByText("0.1 CPUs, 32 MB").waitFor();

      await click(page, "Delete");
      for (const kept of ["Volume shop/carts", "Secret shop/cart-password"])
        await page.getByRole("dialog").getByText(kept, { exact: true }).waitFor();
      await confirm(page, "Delete");
      await page.getByRole("link", { name: "Edit shop/web" }).waitFor();
      assert.match(await site.as("kim", "tepui volume ls; tepui secret ls"), /carts[\s\S]*cart-password/);
      await page.goto(`services/%2Fshop%2Fcart?at=${before}`);
      await page.getByText(MARKUP).waitFor();
      assert.equal(await page.getByText(/^(Edit|Delete|THEIRS)$/).count(), 0);
    },
  },
  {
    name: "edit: changes, creates and deletes a job, and keeps definitions from other teams and from viewers",
    async run(site) {
      const page = await site.open("kim");
      await follow(page, "Jobs");
      await follow(page, "Edit /shop/report");
      const text = await textOf(page);
      await replaceText(page, text.replace("0 3 * * *", "0 25 * * *"));
      await finding(page, /cron/);
      await replaceText(page, text.replace("0 3 * * *", "0 3 29 2 *"));
      await follow(page, "Services");
      await page.goBack();
      await added(page, "0 3 29 2 *");
      await click(page, "Apply");
      await page.getByText(/Next run\s*Feb 2[89]/).waitFor();
      await follow(page, "Edit");
      await replaceText(page, text);
      await added(page, "0 3 * * *");
      await click(page, "Apply");
      await page.getByText("Next run").waitFor();
      await follow(page, "Jobs");
      await follow(page, "New job");
      await added(page, "id: shop.my-job");
      await click(page, "Apply");
      await page.getByText("Next run").waitFor();
      await click(page, "Delete");
      await confirm(page, "Delete");
      await page.getByRole("link", { name: "Edit /shop/report" }).waitFor();
      await page.getByRole("link", { name: "Edit /shop/my-job" }).waitFor({ state: "detached" });

      const other = await site.open("lee", "services/%2Fshop%2Fweb/edit");
      await other.getByText("does not exist").waitFor();
      const statusOf = (path: string) => other.evaluate(`fetch('/tepui/v1/${path}').then((r) => r.status)`);
      assert.equal(await statusOf("history/definitions/%2Fshop%2Fweb"), 404);
      assert.equal(await statusOf("pass/services/v2/definitions/jobs/shop.report"), 404);
      await other.goto("new/services");
      await replaceText(other, "id: /shop/web\ncmd: sleep 1");
      await other.getByText("Permission denied").waitFor();

      const { TEPUI_TOKEN: token = "" } = await site.member("val", "shop", "viewer");
      const viewer = await site.open("kim", "services/%2Fshop%2Fweb", { token });
      await viewer.getByText(/MODE\s*\(redacted\)/).waitFor();
      assert.equal(await viewer.getByRole("link", { name: "Edit" }).count(), 0);
    },
  },
];
