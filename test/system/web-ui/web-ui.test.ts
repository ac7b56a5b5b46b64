// Tests the web UI in Chromium: navigation, live updates, time travel and accessibility.
// Guards: access.
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Framework, runTasks, Volumes } from "../../../src/frameworks/sdk/index.ts";
import { deferred } from "../../../src/kernel/deferred.ts";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";

let browser: Browser;
let cluster: TestCluster;
let page: Page;
let framework: Framework;
const errors: string[] = [];

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1 });
  await cluster.ready();
  framework = new Framework({ masters: cluster.apis, name: "shop" });
  await framework.start();
  await runTasks(framework, [{ id: "<b>bold", cpus: 0.1, mem: 32, command: "true" }]);
  browser = await chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
    ],
  });
  // Needed only to inject axe, which the content security policy would block.
  const context = await browser.newContext({ bypassCSP: true });
  page = await context.newPage();
  page.on("pageerror", (error) => void errors.push(error.message));
  page.setDefaultTimeout(30_000);
});

afterAll(async () => {
  await browser?.close();
  await framework?.stop();
  await cluster?.destroy();
});

async function open(path: string): Promise<void> {
  await page.goto(`http://${cluster.apis[0]}/ui/${path}`);
}

/** Waits for the rows and for the slider's range. The filter chips, which also say "finished", render before either. */
async function openTasks(): Promise<void> {
  await open("tasks");
  await page.locator("tbody").getByText("finished").first().waitFor();
  await page.getByRole("slider", { disabled: false }).waitFor();
}

/** Returns the accessibility violations that axe finds on the page. */
async function accessibilityViolations(): Promise<readonly string[]> {
  const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
  await page.evaluate(axe);
  const result = (await page.evaluate("axe.run()")) as {
    violations: { id: string; nodes: { html: string }[] }[];
  };
  return result.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
}

test("navigates from the overview to a task, and escapes HTML in its name", async () => {
  await open("");
  await page.getByText("1 connected").waitFor();
  expect(await accessibilityViolations()).toEqual([]);
  await page.getByRole("link", { name: "Tasks", exact: true }).click();
  await page.getByRole("link", { name: "<b>bold" }).click();
  await page.getByRole("heading", { name: "<b>bold" }).waitFor();
  await page.getByText("finished").first().waitFor();
  expect(await accessibilityViolations()).toEqual([]);
});

test("shows a pending request for 1,000 CPUs on the overview without a reload, with the reason", async () => {
  await open("");
  await page.getByRole("heading", { name: "Recent events" }).waitFor();
  const greedy = new Framework({
    masters: cluster.apis,
    name: "run big",
    minimumOffers: { "*": [{ cpus: 1_000, mem: 32 }] },
    failoverTimeoutSeconds: 0,
  });
  await greedy.start();
  const reason = "no agent has 1000 CPUs (the largest has 4); request less, or add a larger agent";
  await page.getByText(reason).waitFor();
  await page.getByRole("link", { name: "Explain big" }).click();
  await page.locator(".headline", { hasText: reason }).waitFor();
  expect(await accessibilityViolations()).toEqual([]);
  await greedy.stop({ teardown: true });
  await page.getByText("The framework has completed").waitFor();
});

test.each(["agents", "roles", "maintenance", "events"])(
  "the %s page has no accessibility violations",
  async (name) => {
    await open(name);
    await page.getByRole("heading", { level: 1 }).waitFor();
    expect(await accessibilityViolations()).toEqual([]);
  },
);

test("shows an error for an invalid time in the URL, and stays usable", async () => {
  await open("events?at=yesterday-ish");
  await page.getByText("such as 2026-").waitFor();
  await page.getByRole("slider").waitFor();
  await page.getByRole("button", { name: "Back to live" }).click();
  // Events about unused offers are hidden by default.
  await page.getByText("OffersAccepted").first().waitFor();
  expect(await page.getByText("OffersMade").count()).toBe(0);
  await page.getByRole("button", { name: "Include all offers" }).click();
  await page.getByText("OffersMade").first().waitFor();
});

test("opens the search with a key and navigates to a result", async () => {
  await open("events");
  await page.getByRole("heading", { name: "Events" }).waitFor();
  await page.keyboard.press("/");
  await page.getByPlaceholder("Search services").waitFor();
  await page.mouse.click(5, 5);
  await page.getByPlaceholder("Search services").waitFor({ state: "detached" });
  await page.keyboard.press("/");
  await page.getByPlaceholder("Search services").fill("bold");
  await page.getByRole("option", { name: "<b>bold" }).waitFor();
  expect(await accessibilityViolations()).toEqual([]);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "<b>bold" }).waitFor();
});

test("Enter in the search waits for the results of the whole text", async () => {
  await openTasks();
  const released = deferred<undefined>();
  await page.route(/history\/find\?search=%3Cb%3Ebol$/, (route) =>
    released.promise.then(() => route.continue()),
  );
  await page.keyboard.press("/");
  await page.getByPlaceholder("Search services").fill("<b>bol");
  await page.keyboard.press("Enter");
  released.resolve(undefined);
  await page.getByRole("heading", { name: "<b>bold" }).waitFor();
});

test("shows the state before the task when the slider is moved back, and keeps the time across pages", async () => {
  await openTasks();
  const sliderWidth = async () => (await page.getByRole("slider").boundingBox())?.width;
  const live = await sliderWidth();
  await page.getByRole("slider").press("Home");
  await page.getByText("No tasks.").waitFor();
  expect(await sliderWidth()).toBe(live);
  await page.getByRole("link", { name: "Agents" }).click();
  await page.getByRole("button", { name: "Back to live" }).click();
  await page.getByText("connected").first().waitFor();
});

test("marks the page as busy until the selected point in time has loaded", async () => {
  await openTasks();
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route(/history\/tasks.*at=/, (route) => released.then(() => route.continue()));
  await page.getByRole("slider").press("Home");
  await page.locator('main[aria-busy="true"] tbody').getByText("finished").first().waitFor();
  release();
  await page.locator('main[aria-busy="false"]').getByText("No tasks.").waitFor();
  await page.unrouteAll();
});

test("disables the slider until the range of the log has loaded", async () => {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route(/history\/span/, (route) => released.then(() => route.continue()));
  await open("tasks");
  await page.getByRole("link", { name: "<b>bold" }).waitFor();
  expect(await page.getByRole("slider").isDisabled()).toBe(true);
  release();
  await page.getByRole("slider", { disabled: false }).waitFor();
  await page.unrouteAll();
});

test("decodes percent signs in the URL exactly once, and supports the back button", async () => {
  const id = "100%41";
  await runTasks(framework, [{ id, cpus: 0.1, mem: 32, command: "true" }]);
  await open(`tasks?search=${encodeURIComponent(id)}`);
  await page.getByRole("link", { name: id }).click();
  await page.getByRole("heading", { name: id }).waitFor();
  await page.goBack();
  expect(await page.getByLabel("Search tasks").inputValue()).toBe(id);
});

test("the dialog of a drain lists the volumes that would stay, and the problem list then names them", async () => {
  const volumes = new Volumes({ masters: cluster.apis });
  const { agentId } = await volumes.create("ledger");
  await open(`agents/${agentId}`);
  await page.getByRole("button", { name: "Drain" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("listitem").getByText("ledger").waitFor();
  await dialog.getByLabel("Leave all volumes").check();
  await dialog.getByText("Volume ledger stays on the agent.", { exact: true }).waitFor();
  expect(await accessibilityViolations()).toEqual([]);
  await dialog.getByRole("button", { name: "Drain" }).click();
  await dialog.getByText("Draining").waitFor();
  await open("");
  await page.getByText("tepui volume move ledger").waitFor();
  await open("volumes");
  await page.getByText("Last backup").waitFor();
  await page.getByRole("row", { name: /ledger.* used/ }).waitFor({ timeout: 90_000 });
  await open(`agents/${agentId}`);
  await page.getByRole("button", { name: "Reactivate" }).click();
  await dialog.getByRole("button", { name: "Reactivate" }).click();
  await dialog.getByText("Reactivated").waitFor();
  await volumes.remove("ledger");
});

test("reconnects after the master restarts", async () => {
  await open("agents");
  await page.getByText("connected").first().waitFor();
  const [master] = cluster.masters;
  await master?.stop("SIGKILL");
  await page.getByText("Lost connection to this master.").waitFor();
  master?.start();
  await page.getByText("Lost connection to this master.").waitFor({ state: "detached" });
  await page.getByText("connected").first().waitFor();
  expect(errors).toEqual([]);
});
