// A master whose state is outdated must not judge credentials by it.
// Guards: access.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { startTestCluster, type TestCluster, waitUntilCaughtUp } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const ADMIN = { TEPUI_PRINCIPAL: "kim", TEPUI_SECRET: "kim" };
const POLL = { timeout: 30_000, interval: 50 };
const UNKNOWN_TOKEN = `tepui_${"0".repeat(8)}_${"0".repeat(64)}`;

let cluster: TestCluster;
let directory: string;
let token: string;

const run = (words: string, env: Readonly<Record<string, string>> = ADMIN) =>
  tepui([...words.split(" "), "--master", cluster.apis.join()], { env });

/** Asks the first master. */
function get(path: string, name: string, secret = name): Promise<Response> {
  const headers = { Authorization: `Basic ${btoa(`${name}:${secret}`)}` };
  return fetch(`http://${cluster.apis[0]}/tepui/v1/${path}`, { headers });
}

const statusFor = async (...request: Parameters<typeof get>) => (await get(...request)).status;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-access-"));
  const credentials = join(directory, "credentials");
  await writeFile(credentials, "kim kim admin\nlee lee\nagents agents agent\n", { mode: 0o600 });
  Object.assign(process.env, ADMIN);
  cluster = await startTestCluster({ agents: 0, masterFlags: ["--credentials", credentials] });
  await cluster.ready();
  token = (await run("tokens create vera --role viewer")).stdout.trim();
  expect(await run("namespace create shop")).toMatchObject({ code: 0 });
  expect(await run("namespace add-member shop lee --role developer")).toMatchObject({ code: 0 });
  await waitUntilCaughtUp(cluster);
  await Promise.all(cluster.masters.map((master) => master.stop("SIGKILL")));
  cluster.masters[0]?.start();
  await vi.waitFor(async () => expect(await statusFor("status", "kim")).toBe(200), POLL);
});

afterAll(async () => {
  await cluster?.destroy();
  await rm(directory, { recursive: true });
});

test("without a leader, a restarted master does not call a token invalid", async () => {
  expect(await statusFor("whoami", "", token)).toBe(503);
  expect(await statusFor("whoami", "kim", "wrong")).toBe(401);
  const { stderr } = await run("weights list --timeout 1", { TEPUI_TOKEN: token });
  expect(stderr).toContain("cannot verify the credentials");
});

test("nor does it give a member the rights of the whole cluster, or tell an agent about one", async () => {
  expect(await statusFor("whoami", "lee")).toBe(503);
  expect(await statusFor("history", "lee")).toBe(503);
  expect(await statusFor("status", "lee")).toBe(200);
  expect(await statusFor("../../metrics", "lee")).toBe(503);
  expect(await statusFor("whoami?principal=lee", "agents")).toBe(503);
  const holder = JSON.stringify({ name: "vera", role: "viewer", parentTokenId: token.split("_")[1] });
  expect(await statusFor(`whoami?${new URLSearchParams({ holder })}`, "agents")).toBe(503);
});

test("the CLI waits for a leader that can verify its token", async () => {
  const listing = run("weights list --timeout 60", { TEPUI_TOKEN: token });
  await sleep(2_000);
  for (const master of cluster.masters.slice(1)) master.start();
  expect(await listing).toMatchObject({ code: 0 });
  await expect.poll(async () => (await get("whoami", "lee")).json(), POLL).toMatchObject({ role: "member" });
}, 90_000);

test("with a leader, every master accepts a new token, and responds to an unknown one with 401, not 503", async () => {
  await waitUntilCaughtUp(cluster);
  const fresh = (await run("tokens create una --role viewer")).stdout.trim();
  for (const api of cluster.apis) {
    const ask = (text: string) =>
      fetch(`http://${api}/tepui/v1/whoami`, { headers: { Authorization: `Bearer ${text}` } });
    expect([(await ask(fresh)).status, (await ask(UNKNOWN_TOKEN)).status]).toEqual([200, 401]);
  }
}, 60_000);
