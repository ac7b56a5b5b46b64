// Tests the task page in Chromium, on a secured cluster with TLS. The master proxies requests to the agent with the
// user's identity.
// Guards: nothing beyond test/system/namespaces/isolation.test.ts.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Framework, runTasks } from "../../../src/frameworks/sdk/index.ts";
import { createCa, issueCertificate } from "../../../src/http/ca.ts";
import { signIn } from "../../support/browser.ts";
import { getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";

const CHATTY_COMMAND = "echo first; echo begun > note; while true; do echo tick; sleep 0.2; done";

let dir: string;
let cluster: TestCluster;
let framework: Framework;
let browser: Browser;
/** Browser errors, such as violations of the content security policy. */
const browserErrors: string[] = [];

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-task-page-"));
  const authority = await createCa("test", Date.now());
  const { cert, key } = await issueCertificate(authority, { name: "all", hosts: ["127.0.0.1"] }, Date.now());
  const known = "kim kims-secret admin\neve eves-secret viewer\nagents agents-secret agent\n";
  const files = { ca: authority.cert, cert, key, known, agent: "agents agents-secret\n" };
  const file = (name: keyof typeof files) => join(dir, name);
  for (const [name, text] of Object.entries(files)) await writeFile(join(dir, name), text, { mode: 0o600 });
  Object.assign(process.env, { TEPUI_PRINCIPAL: "kim", TEPUI_SECRET: "kims-secret" });
  const tls = ["--tls-cert", file("cert"), "--tls-key", file("key"), "--tls-ca", file("ca")];
  cluster = await startTestCluster({
    masters: 1,
    // The test's own client uses plain HTTP. The browser, and the master's connection to the agent, use TLS.
    masterFlags: ["--credentials", file("known"), ...tls, "--tls-optional"],
    agentFlags: ["--credential", file("agent"), ...tls],
  });
  await cluster.ready();
  framework = new Framework({ masters: cluster.apis, name: "shop" });
  await framework.start();
  const needs = { cpus: 0.1, mem: 32 };
  const asked = { id: "asked", ...needs, command: "cat", container: { tty_info: {} } };
  runTasks(framework, [{ id: "loud", ...needs, command: CHATTY_COMMAND }, asked]).catch(() => undefined);
  browser = await chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking"],
  });
});

afterAll(async () => {
  await browser?.close();
  await framework?.stop();
  await cluster?.destroy();
  await rm(dir, { recursive: true, force: true });
});

async function taskPageAs(username: string, password: string, task = "loud"): Promise<Page> {
  const context = await browser.newContext({
    ignoreHTTPSErrors: true,
  });
  const page = await context.newPage();
  page.on("pageerror", ({ message }) => void browserErrors.push(message));
  page.on("console", (message) => {
    if (message.text().includes("Content Security Policy")) browserErrors.push(message.text());
  });
  page.setDefaultTimeout(60_000);
  await page.goto(`https://${cluster.apis[0]}/ui/tasks/${framework.id()}/${task}`);
  await signIn(page, username, password);
  await page.getByRole("heading", { name: `${task} running` }).waitFor();
  return page;
}

test("serves concurrent first requests to the history API", async () => {
  const asked = ["span", "marks", "overview", "tasks", "span", "marks"].map((path) =>
    getJson(`http://${cluster.apis[0]}/tepui/v1/history/${path}`),
  );
  expect(await Promise.all(asked)).toHaveLength(asked.length);
});

test("shows a viewer the task, and explains why the shell, stop and logs are denied", async () => {
  const page = await taskPageAs("eve", "eves-secret");
  await page.getByRole("link", { name: "Shell" }).click();
  await page.getByText("'eve' is not authorized for launch_nested_container_sessions").waitFor();
  await page.getByRole("button", { name: "Stop" }).click();
  await page.getByText("Permission denied").waitFor();
  await page.getByRole("button", { name: "Close" }).click();
  await page.getByRole("link", { name: "Logs" }).click();
  await page.getByText("grants you access to this file").waitFor();
  expect(browserErrors).toEqual([]);
});

test("lets an admin read logs, browse files, use a shell and stop the task", async () => {
  const page = await taskPageAs("kim", "kims-secret");
  await page.getByRole("link", { name: "Logs" }).click();
  const ticks = page.getByRole("region", { name: "stdout" }).getByText("tick");
  await ticks.first().waitFor();
  const before = await ticks.count();
  await ticks.nth(before).waitFor();
  await page.getByRole("searchbox").fill("FIRST");
  await page.keyboard.press("Enter");
  await page.locator(".match", { hasText: "first" }).waitFor();

  await page.getByRole("link", { name: "Files" }).click();
  await page.getByRole("link", { name: "note", exact: true }).click();
  await page.getByText("begun").waitFor();

  await page.getByRole("link", { name: "Shell" }).click();
  const screen = page.locator(".xterm-rows");
  await screen.getByText(/[#$]/).first().waitFor();
  await page.keyboard.type("cat note; echo é$((40 + 2)); exit 3\n");
  await screen.getByText("é42").waitFor();
  await page.getByText("The shell exited with code 3.").waitFor();

  await page.getByRole("button", { name: "Stop" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Stop" }).click();
  await page.getByText("Sent SIGTERM to loud").waitFor();
  await page.getByRole("button", { name: "Close" }).click();
  await page.getByRole("heading", { name: "loud killed" }).waitFor();
  await page.getByRole("link", { name: "Logs" }).click();
  await ticks.first().waitFor();
  expect(browserErrors).toEqual([]);
});

test("sends input to the task's terminal, and reattaches after navigating away", async () => {
  const page = await taskPageAs("kim", "kims-secret", "asked");
  const screen = page.locator(".xterm-rows > div");
  for (const line of ["good morning", "good night"]) {
    await page.getByRole("link", { name: "Terminal" }).click();
    await page.locator(".xterm.focus").waitFor();
    await page.keyboard.type(`${line}\n`);
    // The text appears twice: echoed by the terminal, and printed by the task.
    await screen.getByText(line).nth(1).waitFor();
    await page.getByRole("link", { name: "Files" }).click();
  }
  expect(browserErrors).toEqual([]);
});
