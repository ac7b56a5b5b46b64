// A member of a namespace runs a sweep, finds its failed tasks in the CLI and the web UI, and retries them after a restart.
// Guards: nothing beyond test/system/namespaces/isolation.test.ts.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { accessibilityViolations, launchBrowser, signIn } from "../../support/browser.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const ADMIN = { TEPUI_PRINCIPAL: "root", TEPUI_SECRET: "root-password" };
const POLL = { timeout: 30_000, interval: 300 };
const SWEEP = `f() { case $TEPUI_INDEX.$TEPUI_ATTEMPT in 1.1|2.1|7.1) echo "diverged at $TEPUI_INDEX" >&2; exit 3;; esac; echo "ok $TEPUI_INDEX $RATE $1"; }; f`;

let directory: string;
let cluster: TestCluster;
const tokens = { developer: "", viewer: "", outsider: "" };

type User = "admin" | keyof typeof tokens;

/** @param line split at spaces */
function as(user: User, line: string, ...rest: readonly string[]) {
  const credential = user === "admin" ? ADMIN : { TEPUI_TOKEN: tokens[user] };
  return tepui([...line.split(" "), ...rest], { env: { ...credential, TEPUI_MASTER: cluster.apis.join() } });
}

async function outputOf(user: User, line: string, ...rest: readonly string[]): Promise<string> {
  const result = await as(user, line, ...rest);
  expect(result.code, `${line}: ${result.stderr}`).toBe(0);
  return result.stdout;
}

async function file(name: string, content: string): Promise<string> {
  await writeFile(join(directory, name), content, { mode: 0o600 });
  return join(directory, name);
}

const servicesStarted = () => eventually("the jobs", async () => (await as("admin", "job ls")).code === 0);

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-job-sweep-"));
  const credentials =
    "root root-password admin\nservices services-password framework\nagent agent-password agent\n";
  const masterFlags = [
    ...["--store-key", await file("store.key", "a key that only this test knows, of 50 characters..")],
    ...["--credentials", await file("credentials", credentials)],
  ];
  vi.stubEnv("TEPUI_PRINCIPAL", "services");
  vi.stubEnv("TEPUI_SECRET", "services-password");
  const agentFlags = ["--credential", await file("agent", "agent agent-password\n")];
  cluster = await startTestCluster({ masters: 1, mem: 8_192, masterFlags, agentFlags, hasServices: true });
  await cluster.ready();
  await servicesStarted();
  await outputOf(
    "admin",
    "namespace create lab --allow plain-processes --allow host-network --allow root=all",
  );
  for (const role of ["developer", "viewer"] as const)
    tokens[role] = (await outputOf("admin", `tokens create ${role} --namespace lab --role ${role}`)).trim();
});

afterAll(async () => {
  await cluster?.destroy();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true, force: true });
}, 60_000);

test("a sweep runs with its own parameters, and job show names what failed", async () => {
  const jobs = await file(
    "jobs.yaml",
    `- { id: /lab/sweep, run: { cmd: ${JSON.stringify(SWEEP)}, cpus: 0.1, mem: 0.125G, instances: 30 } }
- { id: report, run: { cmd: echo from $TEPUI_PARENT_RUN, cpus: 0.1 }, dependencies: [{ id: /lab/sweep }] }`,
  );
  expect(await outputOf("developer", "job apply", jobs)).toBe("/lab/sweep created\n/lab/report created\n");
  const run = await as("developer", "job start sweep -e RATE=sesame --", "a b");
  expect(run, run.stderr).toMatchObject({ code: 1, stdout: expect.stringContaining("ok 0 sesame a b\n") });
  const shown = await outputOf("developer", "job show lab.sweep");
  expect(shown).toMatch(/^\/lab\/sweep [\s\S]* failed +0 +0 +27 +3 [\s\S]*: 1-2,7\n[\s\S]*diverged at 7/m);
  for (const text of [shown, await outputOf("admin", "job show lab.sweep")])
    expect(text).toMatch(/To run them again: +tepui job retry/);
  const logs = await as("developer", "job logs /lab/sweep --failed");
  expect([logs.stdout, logs.stderr.match(/diverged at \d+/g)?.length]).toEqual(["", 3]);
  expect(await outputOf("developer", "job logs sweep --task 29")).toBe("ok 29 sesame a b\n");
  expect(await outputOf("viewer", "job show sweep --json")).not.toContain("sesame");
  for (const line of ["job start sweep -e A=b", "job retry sweep --failed"])
    expect((await as("viewer", line)).stderr).toMatch(/viewer|not allowed|may not/i);
});

test("the job's page counts the tasks, and its logs start with the failed ones", async () => {
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(20_000);
  await page.goto(`http://${cluster.apis[0]}/ui/jobs/%2Flab%2Fsweep`);
  await signIn(page, "", tokens.developer);
  await page.getByRole("heading", { name: "/lab/sweep" }).waitFor();
  await page.getByText("Failed indices: 1-2, 7").waitFor();
  await page.getByText("Last lines of stderr").waitFor();
  expect(await page.getByRole("article", { name: "Run" }).locator("dd").allTextContents()).toEqual([
    "0",
    "0",
    "27",
    "3",
  ]);
  expect(await accessibilityViolations(page)).toEqual([]);
  const lines = () =>
    page
      .getByRole("region", { name: "Merged logs" })
      .getByText(/^(diverged|ok) /)
      .allTextContents();
  await page.getByRole("link", { name: "View all logs" }).click();
  await expect
    .poll(async () => (await lines()).sort(), POLL)
    .toEqual([1, 2, 7].map((index) => `diverged at ${index}`));
  await page.goBack();
  await page.getByRole("link", { name: "Logs of task 7" }).click();
  await expect.poll(lines, POLL).toEqual(["diverged at 7"]);
});

test("after a restart, a retry within the policy repeats only the failed tasks and starts the dependent job", async () => {
  await outputOf("admin", "namespace update lab --deny plain-processes");
  const daemons = [...cluster.masters, ...cluster.agents, cluster.services];
  await Promise.all(daemons.map((each) => each?.stop("SIGKILL")));
  for (const each of daemons) each?.start();
  await cluster.ready();
  await servicesStarted();
  expect((await as("developer", "job retry sweep --failed")).stderr).toContain("rule plain-processes");
  await outputOf("admin", "namespace update lab --allow plain-processes");
  await expect.poll(async () => (await as("developer", "job run probe --mem 1G -- true")).code, POLL).toBe(0);
  const output = await outputOf("developer", "job retry sweep --failed --mem 0.25G");
  expect(output.trim().split("\n").sort()).toEqual([1, 2, 7].map((index) => `ok ${index} sesame a b`));
  const [runId] =
    /\d{14}\w{5}(?= +succeeded +0 +0 +30 +0 )/.exec(await outputOf("developer", "job runs sweep")) ?? [];
  await expect
    .poll(async () => (await as("developer", "job logs report")).stdout, POLL)
    .toBe(`from ${runId}\n`);
});

test("a submission is hidden from other teams, and only its id or its owner stops it", async () => {
  await outputOf(
    "admin",
    "namespace create shop --allow plain-processes --allow host-network --allow root=all",
  );
  tokens.outsider = (await outputOf("admin", "tokens create sam --namespace shop --role developer")).trim();
  const submit = async (user: User) => (await outputOf(user, "job submit /lab/a5 --hold -- true")).trim();
  const [own, id] = await Promise.all([submit("developer"), submit("admin")]);
  const refusals = [
    ["outsider", `job show ${id}`, /not found/],
    ["outsider", `job stop ${id}`, /not found/],
    ["outsider", `job submit --after ${id} -- true`, /does not exist/],
    ["outsider", "job submit /lab/a5 -- true", /Permission denied/],
    ["viewer", `job release ${id}`, /viewer/],
    ["developer", "job submit -v /etc:/host -- true", /rule /],
  ] as const;
  for (const [user, line, error] of refusals) expect((await as(user, line)).stderr, line).toMatch(error);
  expect(await as("outsider", `why ${id}`)).toMatchObject({ code: 1, stdout: "" });
  expect(await as("developer", "job stop a5")).toMatchObject({
    stdout: `${own}\n`,
    stderr: expect.stringContaining(`skipped run ${id}, which belongs to root`),
  });
  expect(await outputOf("viewer", `why ${id}`)).toContain("is held by root");
});
