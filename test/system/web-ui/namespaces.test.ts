// Tests the web UI in Chromium as members of a namespace.
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  credentialsOf,
  LOG_LINE,
  MARKER,
  startTwoTeams,
  type TwoTeams,
  type User,
} from "../../support/two-teams.ts";

let teams: TwoTeams;
let browser: Browser;
/** Responses with status 401 or 403, and errors in the page. */
const failures: string[] = [];

beforeAll(async () => {
  teams = await startTwoTeams();
  browser = await chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking"],
  });
}, 90_000);

afterAll(async () => {
  await browser?.close();
  await teams?.destroy();
});

async function openAs(user: User, path: string): Promise<Page> {
  const page = await (await browser.newContext({ httpCredentials: credentialsOf(user) })).newPage();
  page.on("pageerror", ({ message }) => void failures.push(message));
  page.on("response", (response) => void (response.status() === 403 && failures.push(response.url())));
  page.setDefaultTimeout(20_000);
  await visit(page, path);
  return page;
}

async function visit(page: Page, path: string): Promise<void> {
  await page.goto(`${teams.master}/ui/${path}`);
  await page.getByRole("list", { name: "Your namespaces" }).waitFor();
  await page.locator("main h1").waitFor();
  await page.getByText("Loading").first().waitFor({ state: "detached" });
}

test("every page works for a member, and shows nothing of another namespace", async () => {
  const page = await openAs("outsider", "");
  const lists = "why services jobs tasks frameworks agents maintenance namespaces roles offers events";
  for (const path of [...lists.split(" "), "why/marathon", "services/%2Fshop%2Fweb"]) {
    await visit(page, path);
    expect(await page.locator("body").textContent(), path).not.toContain(MARKER);
  }
  await visit(page, "namespaces");
  await page.getByText(/^[\d.]+ of 32 MB$/).waitFor();
  await visit(page, "services/%2Fshop%2Fweb");
  await page.getByRole("button", { name: "Restart" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Restart" }).click();
  await page.getByRole("dialog").getByRole("status").getByText("Started a rolling restart").waitFor();
  expect(failures).toEqual([]);
});

test("a developer gets logs and a shell, and a viewer is not offered them", async () => {
  const task = `tasks/${teams.scheduler.framework.id()}/hush-live`;
  const page = await openAs("teammate", `${task}?show=logs`);
  await page.getByText(LOG_LINE).waitFor();
  await page.getByRole("button", { name: "Stop" }).waitFor();
  await page.getByRole("link", { name: "Shell" }).click();
  const screen = page.locator(".xterm-rows");
  await screen.getByText(/[#$]/).first().waitFor();
  await page.keyboard.type("echo x$((40 + 2))\n");
  await screen.getByText("x42").waitFor();

  const viewer = await openAs("viewer", task);
  await viewer.getByRole("heading", { name: "Resource usage" }).waitFor();
  expect(await viewer.getByRole("navigation", { name: "Task" }).getByRole("link").allInnerTexts()).toEqual([
    "Overview",
  ]);
  expect(await viewer.getByRole("button", { name: "Stop" }).count()).toBe(0);
  expect(failures).toEqual([]);
});

test("a namespace's admin adds and removes a member", async () => {
  const page = await openAs("teammate", "namespaces");
  await page.getByText("1 CPU guaranteed").waitFor();
  await page.getByRole("textbox", { name: "Member" }).fill("group:oncall");
  await page.getByRole("button", { name: "Add member" }).click();
  const remove = page.getByRole("button", { name: "Remove group:oncall" });
  await remove.click();
  await remove.waitFor({ state: "detached" });
  expect(await page.getByRole("button", { name: /^Remove/ }).count()).toBe(3);
  expect(failures).toEqual([]);
});
