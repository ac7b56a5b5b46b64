// Tests the web UI in Chromium as members of a namespace.
// Guards: access.
import { readFile } from "node:fs/promises";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { signIn } from "../../support/browser.ts";
import { eventually } from "../../support/cluster.ts";
import {
  credentialsOf,
  LOG_LINE,
  MARKER,
  request,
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
});

afterAll(async () => {
  await browser?.close();
  await teams?.destroy();
});

async function openAs(user: User, path: string): Promise<Page> {
  const page = await (await browser.newContext()).newPage();
  page.on("pageerror", ({ message }) => void failures.push(message));
  page.on("response", (response) => void (response.status() === 403 && failures.push(response.url())));
  page.setDefaultTimeout(20_000);
  await page.goto(`${teams.master}/ui/`);
  await signIn(page, credentialsOf(user).username, credentialsOf(user).password);
  await page.getByText("Signed in as").waitFor();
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
  const lists =
    "why services applications jobs tasks frameworks agents maintenance namespaces roles offers events secrets tokens";
  for (const path of [...lists.split(" "), "why/marathon", "services/%2Fshop%2Fweb"]) {
    await visit(page, path);
    expect(await page.locator("body").textContent(), path).not.toContain(MARKER);
  }
  await visit(page, "namespaces");
  await page.getByText(/^[\d.]+ MB of 32 MB$/).waitFor();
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

test("a developer rolls an application back and removes it, and a viewer only sees its releases", async () => {
  for (const V of ["one", "two"]) {
    const run = { cmd: "sleep 600", cpus: 0.1, mem: 32, disk: 0, env: { V } };
    const services = [{ kind: "app", body: { id: "/hush/blog/web", role: "hush", instances: 0, ...run } }];
    const body = { services, jobs: [{ id: "hush.blog.digest", run }] };
    expect(await request("owner", `${teams.services}/v2/releases`, "POST", body)).toMatchObject({
      status: 200,
    });
    await eventually("the release", async () => {
      const { text } = await request("owner", `${teams.services}/v2/applications/hush/blog`);
      return JSON.parse(text).releases[0].status === "finished";
    });
  }
  const viewer = await openAs("viewer", "timeline?search=blog");
  await viewer
    .getByRole("listitem")
    .filter({ hasText: "release 2 finished" })
    .getByRole("link", { name: "hush/blog", exact: true })
    .first()
    .click();
  await viewer.getByText("Applications are shown as they are now").waitFor();
  await visit(viewer, "jobs/hush.blog.digest");
  await viewer.getByRole("link", { name: "hush/blog", exact: true }).click();
  await viewer.getByRole("row", { name: /2 \(current\).*finished.*hushowner/ }).waitFor();
  expect(await viewer.getByRole("button", { name: /^(Roll back|Remove)$/ }).count()).toBe(0);

  const page = await openAs("teammate", "services/%2Fhush%2Fblog%2Fweb");
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Roll back" }).click();
  await dialog.getByRole("link", { name: "hush/blog" }).click();
  await page.getByRole("heading", { name: "Releases" }).waitFor();
  await page.getByRole("button", { name: "Roll back" }).click();
  await dialog.getByText("Returns to release 1").waitFor();
  expect(await dialog.getByText("env.V: two → one").count()).toBe(2);
  await dialog.getByRole("button", { name: "Roll back" }).click();
  await dialog.getByRole("button", { name: "Close" }).click();
  await page.getByRole("row", { name: /3 \(current\).*rollback to 1/ }).waitFor();

  await page.getByRole("button", { name: "Remove" }).click();
  await dialog.getByText("hush/blog/digest (job) will be deleted").waitFor();
  await dialog.getByRole("button", { name: "Remove" }).click();
  await page.getByText("No applications.").waitFor();
  expect(failures).toEqual([]);
});

test("a namespace's admin adds and removes a member", async () => {
  const page = await openAs("teammate", "namespaces");
  await page.getByText("1 CPU guaranteed").waitFor();
  await page.getByRole("textbox", { name: "Member" }).fill("group:oncall");
  await page.getByRole("button", { name: "Add member" }).click();
  const remove = page.getByRole("button", { name: "Remove group:oncall" });
  await remove.click();
  await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
  await remove.waitFor({ state: "detached" });
  expect(await page.getByRole("button", { name: /^Remove/ }).count()).toBe(3);
  expect(failures).toEqual([]);
});

test("a signed-in developer downloads a file through a link that works once", async () => {
  const page = await openAs("teammate", `tasks/${teams.scheduler.framework.id()}/hush-live?show=files`);
  const started = page.waitForEvent("download");
  await page
    .getByRole("row")
    .filter({ hasText: "stdout" })
    .getByRole("link", { name: "Download" })
    .first()
    .click();
  const download = await started;
  expect(download.suggestedFilename()).toBe("stdout");
  expect(await readFile(await download.path(), "utf8")).toContain(LOG_LINE);
  expect((await fetch(download.url())).status).toBe(404);
});

test("signing out ends the access in all tabs, and revokes the token that replaced the password", async () => {
  const page = await openAs("owner", "services");
  const tab = await page.context().newPage();
  await visit(tab, "tasks");
  const { username, password } = credentialsOf("owner");
  const listTokens = async () => (await request("admin", `${teams.master}/tepui/v1/tokens`)).text;
  expect(await listTokens()).toContain(username);
  const stored = JSON.stringify(await page.context().storageState());
  expect([stored.includes("tepui_"), stored.includes(btoa(`${username}:${password}`))]).toEqual([
    true,
    false,
  ]);

  await page.getByRole("button", { name: "Sign out" }).click();
  for (const each of [page, tab]) await each.getByRole("heading", { name: "Sign in to Tepui" }).waitFor();
  expect(await listTokens()).not.toContain(username);
  expect(await page.context().storageState()).toEqual({ cookies: [], origins: [] });
  await page.goBack();
  await signIn(page, username, "wrong");
  await page.getByText("The user name or password is wrong.").waitFor();
});

test("the page says so if it cannot end the access", async () => {
  const { username, password } = credentialsOf("viewer");
  const page = await browser.newPage({
    extraHTTPHeaders: { Authorization: `Basic ${btoa(`${username}:${password}`)}` },
  });
  await visit(page, "");
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("dialog").getByText("Your browser or a proxy adds your credentials").waitFor();
});
