// Provokes each cause on real processes and checks that every client names that cause and no other.
// Guards: nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { DiagnosisReport } from "../../../src/explain/causes/format.ts";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import {
  COMMON_CASES,
  type DiagnosisCase,
  expectCauseInCli,
  HEALTH,
  PORT,
  SLOW,
} from "../../common/services/diagnosis-cases.ts";
import { eventually, getJson, postJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

let directory: string;
let runtime: PreparedRuntime;
let cluster: TestCluster;
let browser: Browser;
let page: Page;

const SERVER = "exec python3 -m http.server --bind 127.0.0.1 $PORT0";
const VOLUME = { containerPath: "data", mode: "RW", persistent: { size: 10 } };

const CARD_TEXTS: Readonly<Record<string, RegExp>> = {
  crash: /exit code 3.*Next attempt/i,
  done: /exit code 0|finished/i,
  killed: /health check.*Restarts/i,
  "agent-checked": /health check.*Restarts/i,
};

/** The causes that only a real task has. */
const CASES: readonly DiagnosisCase[] = [
  ["crash", { cmd: "echo no database >&2; exit 3", ...SLOW }, "crash loop", /status 3 .*next attempt at 20/],
  [
    "sick",
    {
      cmd: SERVER,
      ...PORT,
      healthChecks: [{ ...HEALTH, gracePeriodSeconds: 10, maxConsecutiveFailures: 0 }],
    },
    "unhealthy",
    /HTTP \/missing fails: HTTP status 404/,
  ],
  [
    "agent-checked",
    {
      cmd: SERVER,
      ...PORT,
      healthChecks: [{ ...HEALTH, protocol: "MESOS_HTTP", delaySeconds: 3, maxConsecutiveFailures: 2 }],
    },
    "unhealthy",
    /MESOS_HTTP \/missing fails: .*404.*\d+ restart/,
  ],
  [
    "fetch",
    { fetch: [{ uri: "/no/such/file" }], ...SLOW },
    "launch failed",
    /Failed to fetch '\/no\/such\/file'/,
  ],
];

const cli = async (...args: readonly string[]) =>
  (await tepui(args, { env: { TEPUI_MASTER: cluster.apis.join() } })).stdout;
const create = (id: string, app: object) =>
  postJson(`http://${cluster.services?.api}/v2/apps`, { id, cmd: "sleep 1000", cpus: 0.1, mem: 32, ...app });

async function diagnosed(
  name: string,
  isExpected: (report: DiagnosisReport) => boolean,
): Promise<DiagnosisReport> {
  let last: DiagnosisReport | undefined;
  const probe = async () => {
    const response = await getJson(`http://${cluster.apis[0]}/tepui/v1/history/diagnoses?search=${name}`);
    [last] = (response as { diagnoses: DiagnosisReport[] }).diagnoses;
    return last !== undefined && isExpected(last) && last;
  };
  return await eventually(`the diagnosis of ${name}`, probe, 40_000, () => JSON.stringify(last));
}

async function expectEveryClient(name: string, label: string, text: RegExp): Promise<void> {
  await diagnosed(name, ({ causes }) => causes.some((cause) => text.test(cause.text)));
  await expectCauseInCli(cli, join(cluster.dataDirectory, "m1"), { name, label, text });
  await expectPage(name, label, text);
}

async function expectPage(name: string, label: string, text: RegExp): Promise<void> {
  await diagnosed(name, ({ causes }) => causes.some((cause) => text.test(cause.text)));
  await page.goto(`http://${cluster.apis[0]}/ui/services/${encodeURIComponent(`/${name}`)}`);
  // A cause with a failed task is shown as that task's card, with the reason in the web UI's words.
  const card = page.locator(".last-failure.ongoing", { hasText: CARD_TEXTS[name] ?? text });
  await page.locator(".diagnosis", { hasText: text }).or(card).waitFor();
  const labels = await page.locator(".diagnosis strong, .last-failure.ongoing h2").allTextContents();
  expect(labels.map((each) => each.replace(/:$/, ""))).toEqual([label]);
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-diagnosis-"));
  runtime = await chooseRuntime("containerd", directory);
  cluster = await startTestCluster({
    masters: 1,
    masterFlags: ["--agent-reconnect-timeout", "20"],
    hasServices: true,
    agentFlags: runtime.agentFlags,
  });
  await cluster.ready();
  const quota_configs = [{ role: "small", limits: { cpus: { value: 0.3 } } }];
  await postJson(`http://${cluster.apis[0]}/api/v1`, {
    type: "UPDATE_QUOTA",
    update_quota: { quota_configs },
  });
  await eventually("the services API", () => getJson(`http://${cluster.services?.api}/v2/apps`));
  for (const [name, app] of [...CASES, ...COMMON_CASES]) await create(name, app);
  // The image is in no registry: this address is the cluster's own master.
  await create("image", {
    container: { type: "DOCKER", docker: { image: `${cluster.apis[0]}/none:1` } },
    ...SLOW,
  });
  await create("web", {
    cmd: SERVER,
    ...PORT,
    healthChecks: [{ ...HEALTH, path: "/", gracePeriodSeconds: 300 }],
  });
  await create("data/db", { role: "data", container: { type: "MESOS", volumes: [VOLUME] } });
  browser = await chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: [
      "--disable-gpu",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
    ],
  });
  page = await browser.newPage();
});

afterAll(async () => {
  await browser?.close();
  await cluster?.destroy();
  await runtime?.close();
  await rm(directory, { recursive: true, force: true });
});

test("the pages of a service and its task show why the task was killed and not restarted", async () => {
  const healthChecks = [{ ...HEALTH, maxConsecutiveFailures: 1 }];
  await create("/once", { ...PORT, healthChecks, labels: { TEPUI_RESTART: "none" } });
  const { skips } = await diagnosed("/once", (report) => report.skips !== undefined);
  await page.goto(`http://${cluster.apis[0]}/ui/services/%2Fonce`);
  await page.locator(".skipped", { hasText: "its restart policy forbids it" }).waitFor();
  await page.goto(`http://${cluster.apis[0]}/ui/why/${skips?.[0]?.about}`);
  await page.getByText("Cause: it failed its health check").waitFor();
  await fetch(`http://${cluster.services?.api}/v2/apps/once?force=true`, { method: "DELETE" });
});

test.each(CASES)("%s", (name, _app, label, text) => expectEveryClient(name, label, text));

test.each(COMMON_CASES)("the page of %s", (name, _app, label, text) => expectPage(name, label, text));

test("image pull", () => expectEveryClient("image", "image pull failed", /none:1/));

test("live clients show the stderr of the crashed task, and JSON has the exit code", async () => {
  expect(await cli("why", "crash")).toContain("stderr:\n    no database\n");
  expect(JSON.parse(await cli("service", "show", "crash", "--json"))).toMatchObject({
    instances: 1,
    diagnosis: { causes: [{ kind: "crash-loop", exitCode: 3 }] },
  });
  await page.goto(`http://${cluster.apis[0]}/ui/services/%2Fcrash`);
  await page.locator(".stderr-tail", { hasText: "no database" }).waitFor();
});

test("reports a lost agent as soon as the master notices", async () => {
  for (const name of ["web", "data/db"])
    await diagnosed(name, ({ running, causes }) => running === 1 && causes.length === 0);
  expect(await cli("why", "web")).toMatch(
    /^Service \/web: 1 of 1 running, no problem found\.\nLast change: web created.*\n$/,
  );
  await cluster.agents[0]?.stop("SIGKILL");
  try {
    await expectEveryClient("web", "agent unreachable", /has been (disconnected|unreachable)/);
    expect(await cli("service", "show", "web")).not.toContain("healthy");
    expect(await cli("service", "ls", "web")).toMatch(/^\/web +0\/1 +0\/1 /m);
    await expectEveryClient("data/db", "volume unavailable", /holds the volume/);
    await eventually(
      "the agent to be listed",
      async () => / unreachable /.test(await cli("agents", "list")),
      90_000,
    );
    await expectEveryClient("web", "agent unreachable", /has been unreachable/);
  } finally {
    cluster.agents[0]?.start();
    await cluster.ready();
  }
});
