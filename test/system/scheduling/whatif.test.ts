// Tests `tepui whatif` on a recorded log: tables, SVG chart, JSON and usage errors.
// Guards: nothing.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { tepui } from "../../support/tepui.ts";

const LOG = fileURLToPath(new URL("../../histories/v3", import.meta.url));
const QUEUE_LOG = fileURLToPath(new URL("../../unit/whatif/queue.tepui", import.meta.url));
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-whatif-"));
});

afterAll(() => rm(dir, { recursive: true }));

test("replays a recorded log under plain DRF and prints tables, assumptions and a chart", async () => {
  const file = join(dir, "shares.svg");
  const args = ["whatif", "--log", LOG, "--from", "140", "--to", "520", "--policy", "drf"];
  const { stdout, stderr, code } = await tepui([...args, "--svg", file]);
  expect({ stderr, code }).toEqual({ stderr: "", code: 0 });
  expect(stdout).toContain(
    'Alternative policy: equal weights and no quotas, roleSorter "drf", frameworkSorter "drf".',
  );
  expect(stdout).toMatch(/ROLE +FRAMEWORK +STARTED +WAITING +MEAN WAIT +P99 WAIT +USED +OFFERED +OFFERS/);
  expect(stdout).toMatch(
    /\d+ of \d+ allocations went to different frameworks\. The first differences:\n {2}after /,
  );
  expect(stdout).toContain("Assumptions:");
  expect(stdout).toContain("Simulated role shares are off by");
  expect(await readFile(file, "utf8")).toMatch(/^<svg [\s\S]*<\/svg>\n$/);
  const json = await tepui([...args, "--json"]);
  const report = JSON.parse(json.stdout) as { baseline: { rows: unknown[] }; from: number; until: number };
  expect(report.baseline.rows.length).toBeGreaterThan(0);
  expect(report.until).toBeGreaterThan(report.from);
});

test("replays an export with other agents and a file, and reports each service, job and namespace", async () => {
  const file = join(dir, "web.yaml");
  await writeFile(file, "id: /shop/web\ncmd: serve\ncpus: 0.1\nmem: 32\ninstances: 7\n");
  const unknown = await tepui(["whatif", "--log", QUEUE_LOG, "--without", "elsewhere"]);
  const [, hostname = ""] =
    /no agent has the hostname "elsewhere".*known values: ([^,\s]+)/.exec(unknown.stderr) ?? [];
  const agents = ["--without", hostname, "--add-agents", `${hostname}=12`];
  const { stdout, stderr } = await tepui(["whatif", "--log", QUEUE_LOG, ...agents, "--apply", file]);
  expect(stdout, stderr).toContain(`Removed agents: ${hostname}`);
  expect(stdout).toMatch(/^service +\/shop\/web +4 → 7 /m);
  expect(stdout).toMatch(/^job +\/lab\/unlimited +12 +0 +\d\d\.\d+ s → 0\./m);
  expect(stdout).toMatch(/^namespace +lab /m);
  expect(stdout).toMatch(/2[34] of 24 job runs start within 5 s/);
});

test("explains invalid arguments", async () => {
  const errorOf = async (...args: string[]) => {
    const { stderr, code } = await tepui(["whatif", ...args]);
    expect(code).toBe(1);
    return stderr;
  };
  expect(await errorOf("--log", dir, "--from", "1", "--policy", "drf")).toContain(
    "specify a master's data directory",
  );
  expect(await errorOf("--log", LOG, "--from", "999999", "--policy", "drf")).toMatch(
    /outside the log, which ends at entry \d+/,
  );
  expect(await errorOf("--log", LOG, "--from", "97", "--weights", "nobody=2")).toMatch(
    /no framework has the role "nobody".*known roles/,
  );
  expect(await errorOf("--log", LOG, "--from", "97")).toContain(
    "with --policy, --weights, --quota or one of",
  );
  expect(await errorOf("--log", LOG, "--from", "97", "--quota", "dev=cpus:4/cpus:2")).toContain(
    "the guarantee for cpus exceeds the limit",
  );
});
