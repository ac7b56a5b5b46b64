// Follows an outage through `tepui events`, `tepui why` and the debugger, on a recorded log.
// Guards: nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Command } from "commander";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { debugCommand } from "../../../../src/cli/commands/debug/debug.ts";
import { eventsCommand } from "../../../../src/cli/commands/explain/events.ts";
import { whyCommand } from "../../../../src/cli/commands/explain/why.ts";
import { captureOutput } from "../../../../src/cli/output/terminal.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { openLog } from "../../../../src/log/index.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { crash, deploy, write } from "../../history/recorded-work.ts";
import { scalars } from "../../state/support/cluster.ts";
import { demand, PreemptingCluster } from "../../state/support/preempting-cluster.ts";

let dir: string;
const entry = { started: 0, changed: 0, outage: 0, queued: 0, volume: 0 };

const run = (command: Command, args: readonly string[]) =>
  captureOutput(async () => void (await command.exitOverride().parseAsync(args, { from: "user" })));
const events = (...args: string[]) => run(eventsCommand(), ["--log", join(dir, "outage"), ...args]);
const why = (...args: string[]) => run(whyCommand(), ["--log", join(dir, "outage"), ...args]);
const debug = (...args: string[]) => run(debugCommand(), [join(dir, "outage"), ...args]);
const texts = async (...args: string[]) =>
  (JSON.parse(await events("--json", ...args)) as { text: string }[]).map(({ text }) => text);

async function save(cluster: PreemptingCluster, name: string): Promise<string> {
  const { log } = await openLog({ disk: createNodeDisk(join(dir, name)), directory: "log" });
  const entries = cluster.entries().map((each, i) => ({
    index: asIndex(i + 1),
    term: asTerm(1),
    payload: encodeEntry(each, FORMAT_VERSION),
  }));
  await log.append({ entries });
  await log.close();
  return join(dir, name);
}

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-events-test-"));
  vi.stubEnv("XDG_CACHE_HOME", join(dir, "cache"));
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const cluster = new PreemptingCluster();
  const place = { agentId: cluster.agent(scalars({ cpus: 4, disk: 100, mem: 1024 })) };
  const setInstance = (id: string, condition: string) =>
    write(cluster, "marathon", {
      [`instance/${id}`]: { id, specId: "/shop/web", specVersion: "a", condition, place },
    });
  deploy(cluster, "/shop/web", "a", { env: { DB: "db1" } });
  for (const id of ["1", "2"]) setInstance(id, "Running");
  entry.started = cluster.entries().length;
  deploy(cluster, "/shop/web", "b", { env: { DB: "db2" } }, "kim");
  entry.changed = cluster.entries().length;
  setInstance("1", "Failed");
  entry.outage = cluster.entries().length;
  for (const id of ["1", "2"]) crash(cluster, "/shop/web", id);
  setInstance("1", "Running");
  deploy(cluster, "/old", "a", {});
  write(cluster, "marathon", { "wanted//old": undefined }, ["lee", "/old"]);
  write(cluster, "jobs", { "job/shop.report": { id: "shop.report" } });
  cluster.do({ kind: "create-volume", owner: "services", name: "data", sizeMb: 5, ...place });
  entry.volume = cluster.entries().length;
  const bank = cluster.team("bank");
  entry.queued = cluster.entries().length + 1;
  cluster.victimsFor(bank, demand("bank", 9, { name: "ledger" }));
  await save(cluster, "outage");
});

afterAll(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await rm(dir, { recursive: true });
});

test("events lists a service's changes with their values, and folds its crashes", async () => {
  expect((await events("shop/web")).replace(/\S+Z( +\d+ )?/g, "T").split("\n")).toEqual([
    "T shop/web created by ci (2 instances)",
    "T shop/web v2 deployed by kim",
    "    env.DB: db1 → db2",
    "T shop/web crashed, 2 times until T (on host-1: status 3)",
    "",
  ]);
  expect(await texts("--problems")).toEqual(["shop/web crashed"]);
  expect(await texts("--changes", "--limit", "2")).toEqual(["old deleted by lee", "shop/report job created"]);
  expect(await events("nobody")).toBe("No matching events.\n");
});

test("a period includes both of its ends, as log indexes and as times", async () => {
  const [{ wall }] = JSON.parse(await events("kim", "--json"));
  for (const position of [`${entry.changed}`, new Date(wall).toISOString()])
    expect(await texts("--since", position, "--until", position)).toEqual(["shop/web v2 deployed by kim"]);
  await expect(events("--since", "5", "--until", "4")).rejects.toThrow("ends before it starts");
  await expect(events("--follow")).rejects.toThrow("cannot be used with --log");
});

test("events reads every page of a long period", async () => {
  const cluster = new PreemptingCluster();
  const names = Array.from({ length: 600 }, (_, i) => `s${i}`);
  for (const name of names) crash(cluster, `/${name}`, name);
  const flags = ["--log", await save(cluster, "long"), "--problems"];
  expect(await texts(...flags, "--since", "first")).toEqual(names.map((name) => `${name} crashed`));
  expect(await texts(...flags)).toHaveLength(100);
});

test("why names the last change, also of a deleted service", async () => {
  for (const explain of [why, (...args: string[]) => debug("why", ...args)]) {
    expect(await explain("shop/web")).toMatch(
      /\nLast change: shop.web v2 deployed by kim, at .*\n {4}env.DB: db1 → db2\n/,
    );
    expect(JSON.parse(await explain("shop/web", "--json"))).toMatchObject([
      { lastChanges: [{ by: "kim", index: entry.changed }] },
    ]);
    await expect(explain("old")).rejects.toThrow("Last change: old deleted by lee");
  }
});

test("an exported slice has the change in its first entry, and a later one says where it starts", async () => {
  const [early, late] = [join(dir, "early.tepui"), join(dir, "late.tepui")];
  await debug(`export ${early} ${entry.changed} last`);
  await debug(`export ${late} ${entry.outage} last`);
  expect(await events("--log", early)).toContain("db1 → db2");
  expect(await run(debugCommand(), [early, "diff first last"])).toContain(
    "changed by kim\n    env.DB: db1 → db2",
  );
  expect(await why("shop/web", "--log", late)).toMatch(
    /Last change: none since \S+, where the history starts/,
  );
});

test("diff shows definitions with their authors, and the states of services, jobs, volumes and the queue", async () => {
  const forward = await debug(`diff ${entry.started} ${entry.outage}`);
  expect(forward).toContain("~ service shop/web, changed by kim\n    env.DB: db1 → db2\n");
  expect(forward).toMatch(/service shop.web: .*healthy 2 → 1/);
  expect(await debug(`diff ${entry.outage} ${entry.started}`)).toContain(
    "changed by kim\n    env.DB: db2 → db1",
  );
  expect(await debug(`diff ${entry.changed} last`)).toMatch(
    /^(?!.*kim).*\+ job shop.report.*\+ volume data.*\+ queued ledger.*old deleted by lee/s,
  );
});

test.each([
  ['bisect service("shop/web").healthy < 2', "outage"],
  ["bisect service(/shop/web).healthy >= 2", "outage"],
  ["reverse if service(shop/web).healthy < 2", "outage"],
  ["reverse service shop/web kim", "changed"],
  ["bisect queue[name == ledger].cpus > 8", "queued"],
  ["bisect volume(data).size == 5", "volume"],
] as const)("%s", async (command, expected) => {
  expect(JSON.parse(await debug(command, "--json")).index).toBe(entry[expected]);
});

test("bisect says when it has found only a service's first start", async () => {
  expect(await debug(`bisect service(shop/web).healthy == 2 to ${entry.changed}`)).toMatch(
    new RegExp(`^Entry ${entry.started},.*first start`, "s"),
  );
});

test("the tables have services, jobs and the queue", async () => {
  expect(JSON.parse(await debug("show services", "--json"))).toMatchObject([
    { name: "shop/web", instances: 2, healthy: 2 },
  ]);
  expect(await debug("print job(shop/report).state")).toBe("never run\n");
  expect(await debug("show queue")).toMatch(/ledger +framework +bank/);
});
