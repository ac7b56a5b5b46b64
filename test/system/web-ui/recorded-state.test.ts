// The web UI says what the cluster has recorded: in Chromium, as a namespace's developer on a secured cluster with three masters.
// Guards: nothing.
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, type TestContext, test } from "vitest";
import { STABLE_MS_MIN } from "../../../src/frameworks/services/core/limits.ts";
import { HEADLESS_SHELL, launchBrowser, signIn } from "../../support/browser.ts";
import { eventually } from "../../support/cluster.ts";
import { credentialsOf, request, startTwoTeams, type TwoTeams, type User } from "../../support/two-teams.ts";
import { follow, photograph, press, pressInDialog, see } from "./steps.ts";

const SIZE = { cpus: 0.1, mem: 32, disk: 0 };
const WAIT_MS = 45_000;

let teams: TwoTeams;
let browser: Browser;

beforeAll(async () => {
  teams = await startTwoTeams(3);
  // It holds offers, which would delay every launch.
  await teams.scheduler.framework.stop();
  browser = await launchBrowser(HEADLESS_SHELL);
});

afterAll(async () => {
  await browser?.close();
  await teams?.destroy();
});

async function open(
  { task, onTestFinished }: TestContext,
  path: string,
  user: User = "owner",
): Promise<Page> {
  const page = await browser.newPage({ baseURL: `${teams.master}/ui/`, timezoneId: "UTC", locale: "en-GB" });
  const errors: string[] = [];
  page.on("pageerror", ({ message }) => void errors.push(message));
  onTestFinished(async () => {
    await photograph(page, `end of ${task.name}`);
    await page.close();
    expect(errors).toEqual([]);
  });
  page.setDefaultTimeout(WAIT_MS);
  await page.goto(path);
  await signIn(page, credentialsOf(user).username, credentialsOf(user).password);
  await see(page, "Signed in as");
  return page;
}

async function send<Body>(method: string, path: string, body?: object): Promise<Body> {
  const { status, text } = await request("owner", teams.services + path, method, body);
  expect(status, text).toBeLessThan(300);
  return JSON.parse(text || "null");
}

const servicePage = (name: string) => `services/${encodeURIComponent(`/hush/${name}`)}`;
const putService = (name: string, fields: object) =>
  send("PUT", `/v2/apps/hush/${name}`, { role: "hush", ...SIZE, ...fields });
const putJob = (method: "POST" | "PUT", id: string, fields: object) =>
  send(method, method === "POST" ? "/v1/jobs" : `/v1/jobs/${id}`, { id, run: { ...SIZE, ...fields } });
const startRun = async (id: string) => (await send<{ id: string }>("POST", `/v1/jobs/${id}/runs`)).id;

async function untilDeployed(name: string): Promise<void> {
  const isIdle = async () => {
    const deployments = await send<{ affectedApps: string[] }[]>("GET", "/v2/deployments");
    return !deployments.some(({ affectedApps }) => affectedApps.includes(`/hush/${name}`));
  };
  await eventually(`the deployment of ${name}`, isIdle, WAIT_MS);
}

describe.concurrent("workloads", () => {
  test("a version that crashes after 4 s is failing, and is not up to date between its crashes", async (context) => {
    await putService("crashy", { cmd: "sleep 600", instances: 1, backoffSeconds: 0 });
    await untilDeployed("crashy");
    await send("PUT", "/v2/apps/hush/crashy", { cmd: "sleep 4; echo no database >&2; exit 3" });
    const page = await open(context, servicePage("crashy"));
    await page.getByRole("row", { name: /running.*v2 [3-9] / }).waitFor();
    await see(page, /The deployment is failing.*0 of 1 instance up to date/);
    await see(page, /New instances keep exiting: .*3/);
    await photograph(page, "failing deployment");
    await send("DELETE", "/v2/apps/hush/crashy");
  });

  test("the first crash of a crash loop stays the first when an old instance is replaced", async (context) => {
    await putService("db", {
      cmd: "test $DB = db1 || exit 3; sleep 600",
      env: { DB: "db1" },
      maxLaunchDelaySeconds: 2,
    });
    const isProved = async () =>
      (await send<{ versions: string[] }>("GET", "/v2/apps/hush/db/versions?healthy=true")).versions.length >
      0;
    await eventually("a healthy version", isProved, WAIT_MS);
    const { tasks } = await send<{ tasks: { id: string }[] }>("GET", "/v2/apps/hush/db/tasks");
    await send("PUT", "/v2/apps/hush/db", { env: { DB: "db2" } });
    const page = await open(context, servicePage("db"));
    const card = page.getByRole("article", { name: "What changed" });
    const firstCrash = () => card.getByText("First failure").getByRole("button").textContent();
    const first = await firstCrash();
    await send("DELETE", `/v2/apps/hush/db/tasks/${tasks[0]?.id}?force=true`);
    await page
      .getByRole("row", { name: /running.*v1 \(earlier\)/ })
      .filter({ has: page.locator(`a:not([href*="${tasks[0]?.id}"])[href*="/tasks/"]`) })
      .waitFor();
    // Only an instance that lasts for this long could be mistaken for a recovery.
    await sleep(STABLE_MS_MIN + 5_000);
    await page.reload();
    await card.getByText("env.DB: db1 → db2").waitFor();
    expect(await firstCrash()).toBe(first);
    await send("DELETE", "/v2/apps/hush/db");
  });

  test("instances in their grace period are starting, and Scale and Restart can supersede their deployment", async (context) => {
    const check = { protocol: "COMMAND", command: { value: "false" }, gracePeriodSeconds: 600 };
    await putService("slow", { cmd: "sleep 600", healthChecks: [check] });
    const page = await open(context, servicePage("slow"));
    await see(page, /starting: COMMAND false has not passed yet/);
    expect(await page.locator("main").textContent()).not.toContain("unhealthy");
    const count = page.getByRole("spinbutton", { name: "Instances" });
    await press(page, "Scale");
    await count.fill("7");
    await pressInDialog(page, "Cancel");
    await press(page, "Scale");
    expect(await count.inputValue()).toBe("1");
    await count.fill("2");
    await pressInDialog(page, "Scale");
    await see(page, "A deployment of this service is in progress");
    await photograph(page, "scale during a deployment");
    await pressInDialog(page, "Supersede the deployment");
    await see(page, "Scaling hush/slow to 2 instances");
    await pressInDialog(page, "Close");
    await see(page, "0 of 2 instances up to date");
    await press(page, "Restart");
    await pressInDialog(page, "Restart");
    await pressInDialog(page, "Supersede the deployment");
    await see(page, "Started a rolling restart");
  });

  test("a service that is created again has no old versions or output, and Usage leads to the deleted one", async (context) => {
    await putService("again", { cmd: "echo first-$((40 + 2)); while :; do sleep 0.2; done" });
    const page = await open(context, "usage?window=15m");
    const link = page.getByRole("table", { name: "Top consumers" }).getByRole("link", { name: "hush/again" });
    await link.waitFor();
    await send("DELETE", "/v2/apps/hush/again");
    await link.click();
    await see(page, /This service was deleted on .* by hushowner/);
    await photograph(page, "deleted service");
    await follow(page, "View it as it was before");
    await see(page, "1/1 running");

    await untilDeployed("again");
    await putService("again", { cmd: "echo second-$((40 + 2)); sleep 600" });
    await page.goto(servicePage("again"));
    await page.getByRole("row", { name: /^v1 .*\(current\)/ }).waitFor();
    expect(await page.getByRole("row", { name: /^v\d/ }).count()).toBe(1);
    await follow(page, "Logs");
    await see(page, "second-42");
    await see(page, "per stream of 1 task.");
  });

  test("a job that is created again has no old failure or output", async (context) => {
    await putJob("POST", "hush.again", { cmd: "echo broken >&2; exit 4" });
    await startRun("hush.again");
    const page = await open(context, "jobs/hush.again");
    const failure = page.getByRole("article", { name: "Last failure" });
    await failure.getByText("exit code 4").waitFor();
    await send("DELETE", "/v1/jobs/hush.again?stopCurrentJobRuns=true");
    await see(page, "This job was deleted on");
    await putJob("POST", "hush.again", { cmd: "echo fixed-$((40 + 2))" });
    await startRun("hush.again");
    await see(page, "1 succeeded, 0 failed");
    await follow(page, "Logs");
    await see(page, "fixed-42");
    await see(page, "per stream of 1 task.");
    await page.goto("jobs/hush.again");
    await see(page, "1 succeeded, 0 failed");
    expect(await failure.count()).toBe(0);
  });

  test("a corrected job says that its waiting run has the old request, and that run alone can be stopped", async (context) => {
    await putJob("POST", "hush.big", { cmd: "sleep 600", mem: 99_000 });
    const old = await startRun("hush.big");
    await putJob("PUT", "hush.big", { cmd: "sleep 600" });
    await startRun("hush.big");
    const page = await open(context, "jobs/hush.big");
    await see(page, new RegExp(`The waiting run ${old} keeps its own request.* in mem\\. To use`));
    await follow(page, old);
    await photograph(page, "corrected job");
    await press(page, "Stop run");
    await pressInDialog(page, "Stop run");
    await pressInDialog(page, "Close");
    await page.getByRole("row", { name: /stopped by hushowner/ }).waitFor();
    await page
      .getByRole("row")
      .filter({ has: page.locator(".state", { hasText: "running" }) })
      .waitFor();
    expect(await page.getByText("keeps its own request").count()).toBe(0);
  });

  test("a search of a large file finds a line below the previous match", async (context) => {
    await putJob("POST", "hush.numbers", { cmd: "seq 300000" });
    await startRun("hush.numbers");
    const page = await open(context, "tasks?search=numbers&state=TASK_FINISHED");
    await page.locator('main a[href*="/ui/tasks/"]').click();
    await follow(page, "Logs");
    await see(page, "300000");
    for (const term of ["12345", "299999"]) {
      await page.getByRole("searchbox").fill(term);
      await page.keyboard.press("Enter");
      await page.locator(".match", { hasText: term }).waitFor();
    }
    await eventually("the match to be in view", () => page.locator(".match").evaluate(IS_IN_VIEW));
  });

  test("a new time zone changes the times of the page and of its logs", async (context) => {
    const page = await open(context, servicePage("web"));
    const zone = page.getByRole("combobox", { name: "Time zone" });
    const minutes = async () =>
      (await page.locator("main time").allTextContents()).map((text) => Number(/:(\d\d):/.exec(text)?.[1]));
    for (const [tab, text] of [
      ["Overview", "(current)"],
      ["Logs", "printed-42"],
    ] as const) {
      await page.getByRole("navigation", { name: "Service" }).getByRole("link", { name: tab }).click();
      await see(page, text);
      await zone.focus();
      await zone.selectOption("UTC");
      const before = await minutes();
      await zone.selectOption("Australia/Darwin");
      expect(before.length).toBeGreaterThan(0);
      expect(await minutes()).toEqual(before.map((each) => (each + 30) % 60));
    }
  });
});

const IS_IN_VIEW = (line: { getBoundingClientRect(): { top: number } }) =>
  line.getBoundingClientRect().top > 0 && line.getBoundingClientRect().top < 720;

test("after a restart of the masters in turn, the past has only the master that was down then", async (context) => {
  const { cluster } = teams;
  const leader = await cluster.leader();
  const moments: (readonly [name: string, at: number])[] = [];
  for (const master of [...cluster.masters.filter((each) => each !== leader), leader]) {
    const other = cluster.masters.find((each) => each !== master);
    await master.stop("SIGTERM");
    const index = await eventually(`${master.name} to be recorded as down`, async () => {
      const view = JSON.parse((await request("admin", `http://${other?.api}/tepui/v1/history/masters`)).text);
      return view.conditions.some(({ id }: { id: string }) => id === master.name) && view.index;
    });
    moments.push([master.name, index]);
    master.start();
    await eventually(`${master.name} to follow`, async () => {
      const { text } = await request("admin", `http://${master.api}/tepui/v1/history/masters`);
      return JSON.parse(text).index >= index;
    });
  }
  const page = await open(context, "masters", "admin");
  for (const [name, index] of moments) {
    await page.goto(`masters?at=${index}`);
    await see(page, `Master ${name} is down.`);
    await see(page, "2 of 3 masters are up");
  }
});
