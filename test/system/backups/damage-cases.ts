// Truncated files, denied requests and interrupted downloads, with real restic and a real S3 server behind a faulty proxy.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, request, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { checkRepository, isCausedByDamage } from "../../../src/agents/backups/check.ts";
import type { Backup } from "../../../src/agents/backups/context.ts";
import { pruneRepository } from "../../../src/agents/backups/prune.ts";
import { findRecord, recordBackup } from "../../../src/agents/backups/record.ts";
import { listSnapshots, measureSnapshots, openRepository } from "../../../src/agents/backups/repository.ts";
import { Restic } from "../../../src/agents/backups/restic.ts";
import { ResticProcesses } from "../../../src/agents/backups/restic-process.ts";
import { saveData } from "../../../src/agents/backups/save.ts";
import { backupIdOf, DATA_TAG, VOLUME_TAG } from "../../../src/contract/backups/tags.ts";
import { nodeClock } from "../../../src/host/node/clock.ts";
import { freePorts } from "../../support/cluster.ts";
import { ensureRclone } from "../../support/programs.ts";
import { createQuickRepository } from "./quick-repository.ts";

const S3 = { accessKeyId: "backup", secretAccessKey: "sesame" };
const PRUNE = { do: "prune", groups: [], deletedIds: [] } as const;
const DENIED = /cannot access the repository: .*Access Denied/;

let directory: string;
let proxy: Server;
let stopStore: () => void;
/** Two backups, and the files that only the second has. */
let [good, bad, record, pack] = ["", "", "", ""];
/** By bucket, the requests that fail. */
const faults = new Map<string, RegExp>();

const sh = async (script: string) =>
  (await promisify(execFile)("sh", ["-ec", script], { cwd: directory })).stdout.trim();

/** With an empty cache. */
function resticAt(location: string): Restic {
  const program = new ResticProcesses(join(directory, crypto.randomUUID()), nodeClock);
  const repository = { location, password: "correct horse", s3: S3 };
  return new Restic({ program, repository, clock: nodeClock, signal: new AbortController().signal });
}

async function backUp(restic: Restic): Promise<string> {
  const wanted = { previous: { backupId: "", bytes: 0 }, ignoredIds: [], readsBack: false };
  const backup = { restic, series: "series", tags: [VOLUME_TAG], record: wanted } as unknown as Backup;
  const snapshotId = await saveData(backup, "idle", { cwd: directory });
  const fingerprint = { bytes: 0, digests: {} };
  await recordBackup(backup, wanted, {
    snapshotId,
    method: "idle",
    at: Date.now(),
    fingerprint,
    pausedMs: 0,
  });
  return snapshotId;
}

async function copyWith(bucket: string, fault: RegExp | { readonly truncated: string }): Promise<Restic> {
  await sh(`cp -a original ${bucket}`);
  if (fault instanceof RegExp) faults.set(bucket, fault);
  else await sh(`truncate -s 100 ${bucket}/${fault.truncated}*`);
  await sh(`mv ${bucket} store`);
  return resticAt(`s3:http://127.0.0.1:${(proxy.address() as AddressInfo).port}/${bucket}`);
}

function isRestoreDamaged(restic: Restic): Promise<boolean | string> {
  return restic.run(["restore", "--no-lock", `--target=${directory}/${crypto.randomUUID()}`, bad]).then(
    () => "restored",
    (error) => isCausedByDamage(restic, error),
  );
}

function startProxy(port: number): Server {
  return createServer((incoming, response) => {
    const { url: path = "", method, headers } = incoming;
    const bucket = path.split("/")[1] ?? "";
    const fails = faults.get(bucket)?.test(`${method} ${path}`) === true;
    if (fails && bucket !== "interrupted")
      return void response
        .writeHead(403)
        .end("<Error><Code>AccessDenied</Code><Message>Access Denied.</Message></Error>");
    const outgoing = request({ host: "127.0.0.1", port, path, method, headers }, (result) => {
      response.writeHead(result.statusCode ?? 500, result.headers);
      if (fails)
        result.once("data", (bytes) => response.write(bytes.subarray(0, 9), () => response.destroy()));
      else result.pipe(response);
    });
    incoming.pipe(outgoing.on("error", () => response.destroy()));
  }).listen(0, "127.0.0.1");
}

async function setUp(): Promise<void> {
  directory = await mkdtemp(join(tmpdir(), "tepui-damage-"));
  await sh("mkdir store data; echo one > data/file");
  const port = await freePorts();
  const flags = [
    `--addr=127.0.0.1:${port}`,
    `--auth-key=${S3.accessKeyId},${S3.secretAccessKey}`,
    "--dir-cache-time=0",
  ];
  const store = spawn(await ensureRclone(), ["serve", "s3", join(directory, "store"), ...flags]);
  stopStore = () => void store.kill();
  await once(store.stderr, "data");
  proxy = startProxy(port);
  await createQuickRepository(join(directory, "original"), "correct horse");
  const restic = resticAt(join(directory, "original"));
  await openRepository(restic);
  good = await backUp(restic);
  await sh("head -c 300000 /dev/urandom > data/noise");
  bad = await backUp(restic);
  record = (await findRecord(restic, bad))?.id.slice(0, 8) ?? "";
  pack = await sh("cd original; ls -S data/*/* | head -n 1");
}

/** They run at once, because restic 0.14 retries each failed request for a minute. */
export function defineDamageTests(findRestic: () => Promise<string>): void {
  vi.setConfig({ testTimeout: 300_000, maxConcurrency: 10 });
  beforeAll(async () => {
    process.env.PATH = `${dirname(await findRestic())}:${process.env.PATH}`;
    await setUp();
  });
  afterAll(async () => {
    proxy?.close();
    stopStore?.();
    await rm(directory, { recursive: true });
  });
  defineTruncationTests();
  defineAccessTests();
}

function defineTruncationTests(): void {
  test.concurrent.each(["data", "record"])(
    "a truncated snapshot of the %s is named, stops prunes, and stops no backup",
    async (half) => {
      const id = half === "data" ? bad : record;
      const restic = await copyWith(`short-${half}`, { truncated: `snapshots/${id}` });
      const { snapshots, unpaired, unreadableIds } = await listSnapshots(restic, [VOLUME_TAG]);
      expect([snapshots.map(backupIdOf), unpaired.map(backupIdOf), unreadableIds]).toEqual([
        [good],
        [bad],
        [id],
      ]);
      await expect(pruneRepository(restic, PRUNE)).rejects.toThrow(`snapshots/${id}`);
      expect(await isRestoreDamaged(restic)).toBe(half === "data" ? true : "restored");
      if (half === "record") return;
      expect(await checkRepository(restic, null)).toMatchObject({ damagedIds: [id] });
      await backUp(restic);
    },
  );

  test.concurrent("a truncated pack marks the backup that needs it", async () => {
    const restic = await copyWith("short-pack", { truncated: pack });
    expect(await Promise.all([checkRepository(restic, null), isRestoreDamaged(restic)])).toMatchObject([
      { damagedIds: [bad] },
      true,
    ]);
  });
}

async function expectNoDamage(bucket: string, message: RegExp): Promise<void> {
  const restic = await copyWith(bucket, new RegExp(`^GET .*${pack}`));
  await Promise.all([
    expect(checkRepository(restic, null)).rejects.toThrow(message),
    expect(isRestoreDamaged(restic)).resolves.toBe(false),
  ]);
}

function defineAccessTests(): void {
  test.concurrent("a denied download is no damage", () => expectNoDamage("denied", DENIED));

  test.concurrent("a denied list of the packs is no damage", async () => {
    await expect(checkRepository(await copyWith("unlisted", /prefix=data/), null)).rejects.toThrow(DENIED);
  });

  test.concurrent("a denied snapshot fails a list, a measurement and a prune, which deletes nothing", async () => {
    const restic = await copyWith("hidden", new RegExp(`^GET .*snapshots/${record}`));
    const jobs = [
      listSnapshots(restic, [VOLUME_TAG]),
      measureSnapshots(restic, [DATA_TAG]),
      pruneRepository(restic, PRUNE),
    ];
    await Promise.all(jobs.map((job) => expect(job).rejects.toThrow("Access Denied")));
    expect(await sh("ls store/hidden/snapshots")).toContain(bad);
  });
}

/** Later versions retry these requests until the agent takes them for stalled. */
export function defineExhaustedRetryTests(): void {
  test.concurrent("an interrupted download is no damage", () =>
    expectNoDamage("interrupted", /cannot access/));

  test.concurrent("a prune fails if it may not delete a pack", async () => {
    const restic = await copyWith("immutable", /^DELETE .*data/);
    await expect(pruneRepository(restic, { ...PRUNE, deletedIds: [bad] })).rejects.toThrow(
      "unable to remove",
    );
  });
}
