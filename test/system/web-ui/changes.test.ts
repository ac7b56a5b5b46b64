// What the web UI says about changes, and what it asks before them: in Chromium, as members of a namespace and as an
// operator, on a secured cluster with containers and volumes.
// Guards: nothing.
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { assertAccessible, type ErrandRunner, type ErrandSite, startErrandSite } from "./errand-site.ts";
import { follow, loseResponse, photograph, press, pressInDialog, see, typeDefinition } from "./steps.ts";

const RUN = "--image busybox --network cluster --cpus 0.1 --mem 32";
const SLEEP = "trap exit TERM; sleep 9999 & wait";
const UNKNOWN = "It may or may not have taken effect";

let runner: ErrandRunner;

beforeAll(async () => {
  runner = await startErrandSite({ masters: 1, agents: 2 });
});
afterAll(() => runner?.destroy());

function errand(name: string, run: (site: ErrandSite) => Promise<void>): void {
  test(name, { timeout: 150_000 }, () => runner.attempt({ name, run }));
}

const servicePage = (name: string) => `services/${encodeURIComponent(`/shop/${name}`)}`;
const failureOn = (page: Page) => page.getByRole("article", { name: "Failed deployment" });
const added = (page: Page, text: string) => page.locator(".diff ins", { hasText: text }).waitFor();

function definitionOf(name: string, migration?: string): string {
  const labels = migration === undefined ? {} : { labels: { TEPUI_RELEASE_COMMAND: migration } };
  return JSON.stringify({
    id: name,
    cpus: 0.1,
    mem: 32,
    cmd: SLEEP,
    container: { docker: { image: "busybox" } },
    ...labels,
  });
}

async function openAsAdmin(site: ErrandSite, name: string, path: string): Promise<Page> {
  const { TEPUI_TOKEN: token = "" } = await site.member(name, "shop", "admin");
  return await site.open("kim", path, { token });
}

describe.concurrent("changes", () => {
  errand("a failed release step shows its output, and leads back to the definition", async (site) => {
    const page = await site.open("kim", "new/services");
    await typeDefinition(page, definitionOf("cart", "echo table-$((40 + 2)) is missing; exit 5"));
    await added(page, "id: /shop/cart");
    await press(page, "Apply");
    await failureOn(page).getByText("table-42 is missing").waitFor();
    await failureOn(page)
      .getByText(/the release step failed.*5/)
      .waitFor();
    await photograph(page, "failed release of a new service");
    await assertAccessible(page);
    await follow(page, "Edit the failed version");
    await added(page, "exit 5");
    await typeDefinition(page, definitionOf("cart", "true"));
    await added(page, '"true"');
    await press(page, "Apply");
    await page.getByRole("row", { name: /^v1 .*finished/ }).waitFor();

    await follow(page, "Edit");
    await typeDefinition(
      page,
      definitionOf("cart", "echo column-$((40 + 2)) >&2; exit 6").replace(":32", ":48"),
    );
    await added(page, "exit 6");
    await press(page, "Apply");
    await failureOn(page).getByText("column-42").waitFor();
    await photograph(page, "failed release of an existing service");
    await follow(page, "Logs");
    await page.getByRole("region", { name: "Merged logs" }).getByText("column-42").waitFor();
    expect(await page.getByText("table-42").count()).toBe(0);
  });

  errand("stopping a deployment during its migration does what the dialog says", async (site) => {
    const migration = `echo migrating; ${SLEEP}`;
    await site.as(
      "kim",
      `tepui service run orders ${RUN} -- '${SLEEP}'
      tepui service update orders --mem 48 --label 'TEPUI_RELEASE_COMMAND=${migration}' --detach`,
    );
    const page = await site.open("kim", servicePage("orders"));
    await see(page, "it is running on");
    await press(page, "Stop deployment");
    await see(page, /The release step of shop\/orders has not finished.*kills it/);
    await see(page, "This rolls shop/orders back to the previous version");
    expect(await page.getByText("No further instances").count()).toBe(0);
    await photograph(page, "stop during a migration");
    await pressInDialog(page, "Stop deployment");
    await see(page, "The deployment of v2 was rolled back");
    await see(page, "0.1 CPUs, 32 MB");
  });

  errand("a change whose response is lost is reported as unknown, and blames nobody", async (site) => {
    const page = await openAsAdmin(site, "ada", "secrets");
    await page.getByRole("textbox", { name: "Name" }).fill("lost");
    await page.getByRole("textbox", { name: "Value" }).fill("sesame");
    await loseResponse(page, "PUT", /secrets/);
    await press(page, "Set secret");
    await see(page, UNKNOWN);
    await page.getByRole("row", { name: /shop\/lost/ }).waitFor();

    await page.goto("tokens");
    await page.getByRole("textbox", { name: "Name" }).fill("robot");
    await loseResponse(page, "POST", /tokens$/);
    await press(page, "Create token");
    await see(page, UNKNOWN);
    await page.getByRole("row", { name: /shop:robot/ }).waitFor();
    await photograph(page, "lost response to Create token");

    await page.goto("jobs/shop.report/edit");
    await typeDefinition(
      page,
      "{ id: report, run: { cmd: 'true', cpus: 0.1, mem: 48, docker: { image: busybox } } }",
    );
    await added(page, "mem: 48");
    await loseResponse(page, "POST", /force=/);
    await press(page, "Apply");
    await see(page, "Your change has taken effect");
    expect(await page.locator("main").textContent()).not.toMatch(
      /another user|Failed to fetch|has changed since/i,
    );
    await photograph(page, "lost response to Apply");
    await press(page, "View the job");
    await see(page, "0.1 CPUs, 48 MB");
  });

  errand("removing a member needs a confirmation, which names its token", async (site) => {
    const env = await site.member("bob", "shop", "viewer");
    const listServices = () => site.workstation.run("tepui service ls", { env });
    const page = await openAsAdmin(site, "amy", "namespaces");
    await press(page, "Remove shop:bob");
    await see(page, "this revokes it");
    await photograph(page, "remove a member");
    await pressInDialog(page, "Cancel");
    await listServices();
    await press(page, "Remove shop:bob");
    await pressInDialog(page, "Remove");
    await page.getByRole("button", { name: "Remove shop:bob" }).waitFor({ state: "detached" });
    await expect(listServices()).rejects.toThrow();
  });

  errand(
    "a comparison has changed secrets, volumes, containers and tokens, and who changed them",
    async (site) => {
      await site.as("kim", "printf old | tepui secret set api-key");
      const from = new Date().toISOString();
      await site.as("kim", "printf new | tepui secret set api-key; tepui volume resize shop/data 300M");
      await site.client.run("docker run -d --name till -v receipts:/data busybox true");
      await site.member("cy", "shop", "viewer");
      const page = await site.open("kim", `compare?from=${from}`);
      const change = (name: string, hasText: RegExp, on = page) =>
        on.getByRole("article", { name }).getByRole("listitem").filter({ hasText }).waitFor();
      await change("Secrets", /shop\/api-key.*version \d+ → version \d+.*changed by shop:kim/);
      await change("Volumes", /shop\/receipts.*added/);
      await change("Volumes", /shop\/data.*→ 300 MB.*resized to 300 MB by shop:kim/);
      await change("Docker containers", /shop\/till.*added busybox.*by shop:kim/);
      await change("Namespaces", /shop.*shop:cy/s);
      expect(await page.getByRole("article", { name: "Tokens" }).count()).toBe(0);
      const admin = await site.open("ops", `compare?from=${from}`, {
        token: (await site.user("root", "admin")).TEPUI_TOKEN ?? "",
        viewport: { width: 1280, height: 2000 },
      });
      await change("Tokens", /shop:cy.*added.*created by admin/, admin);
      await photograph(admin, "compare");
      await assertAccessible(admin);
    },
  );
});

errand("a drain says why a pinned service cannot move", async (site) => {
  const { hostname } = assertDefined(site.servers[0], "the first agent");
  const definition = { ...JSON.parse(definitionOf("pinned")), constraints: [["hostname", "IS", hostname]] };
  await site.as("kim", `echo '${JSON.stringify(definition)}' > pinned.json; tepui service apply pinned.json`);
  const page = await site.open("ops", "agents");
  await page.getByRole("link", { name: hostname }).click();
  await press(page, "Drain");
  await see(page, "Cannot move an instance of service /shop/pinned");
  await page.getByRole("checkbox", { name: "Leave all volumes" }).check();
  await page.getByRole("checkbox", { name: "Stop the Docker containers" }).check();
  await pressInDialog(page, "Drain");
  await pressInDialog(page, "Close");
  await see(page, /The drain waits for .*pinned.*cannot move, because/);
  await photograph(page, "drain of a pinned service");
});

errand("an unreachable agent's page has its last contact and a next step", async (site) => {
  const server = assertDefined(site.servers[1], "the second agent");
  const page = await site.open("ops", "agents");
  await page.getByRole("link", { name: server.hostname }).click();
  await site.stop(server, "agent", "SIGKILL");
  await see(page, "They wait for it to reconnect");
  const notice = page.getByRole("status").filter({ hasText: "lost contact" });
  const lastContact = await notice.locator("time").textContent();
  await see(page, "They declared it unreachable");
  expect(await notice.locator("time").textContent()).toBe(lastContact);
  await see(page, "tepui agents mark-gone");
  await photograph(page, "unreachable agent");
});
