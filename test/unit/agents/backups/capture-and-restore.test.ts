// Which directory a backup reads, and with which versions of restic a restore runs.
// Guards: data.
import { existsSync, mkdirSync, promises, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { expect, onTestFinished, test, vi } from "vitest";
import { captureVolume } from "../../../../src/agents/backups/capture.ts";
import { takeFingerprint } from "../../../../src/agents/backups/fingerprint.ts";
import type { Restic, RunOptions } from "../../../../src/agents/backups/restic.ts";
import { restoreVolume } from "../../../../src/agents/backups/restore.ts";
import { volumeWithPrograms } from "../rig/fake-programs.ts";

const FILE_SYSTEMS = { XFS: 0x58465342, ext4: 0xef53 };

test.each([
  ["auto", "snapshot"],
  ["snapshot", "snapshot"],
  ["pause", "idle"],
  ["none", "none"],
])("a Ceph volume with the consistency %s is saved by the method %s", async (consistency, method) => {
  // Without a mount namespace, restic runs in the directory that it reads.
  const dir = volumeWithPrograms({ unshare: "exit 1", sync: "" });
  const snapshot = `${dir}/snapshot`;
  mkdirSync(`${snapshot}/data`, { recursive: true });
  const read: unknown[] = [];
  const run = async (_: unknown, { cwd }: RunOptions) => {
    read.push(cwd);
    return { code: 0, stdout: "snapshot 1a saved" };
  };
  const use = (_record: unknown, _signal: unknown, work: (path: string) => unknown) => work(snapshot);
  const capture = await captureVolume({
    core: {
      settings: { absoluteVolume: () => dir },
      volumes: new Map([["db", { rbd: {} }]]),
      containers: new Map(),
    },
    holders: { snapshots: { use } },
    restic: { run, withRetries: (work: () => unknown) => work() },
    clock: { wallMs: Date.now },
    signal: new AbortController().signal,
    watchers: new Set(),
    path: "db",
    directory: dir,
    policy: { consistency },
    tags: [],
  } as never);
  expect([capture.method, read]).toEqual([method, [method === "snapshot" ? snapshot : dir]]);
});

test("a fingerprint has no digests if the files cannot be listed, and fails if it is canceled", async () => {
  const cwd = volumeWithPrograms({ find: "exit 1", getfattr: "exit 1" });
  expect(await takeFingerprint({ cwd })).toEqual({ bytes: 0, digests: {} });
  const signal = AbortSignal.abort(new Error("canceled"));
  await expect(takeFingerprint({ cwd, signal })).rejects.toThrow("canceled");
});

test.each([
  ["0.13.1", "ext4", "restic 0.13.1 is too old: backups need 0.14 or newer"],
  ["0.14.0", "XFS", "restored"],
  ["0.17.3", "ext4", "restored"],
  ["0.17.3", "XFS", "restic 0.17.3 loses ACLs on XFS: install restic 0.18 or newer"],
  ["0.18.0", "XFS", "restored"],
] as const)("a restore with restic %s on %s: %s", async (version, fileSystem, expected) => {
  const volume = `${volumeWithPrograms({ restic: `echo restic ${version}`, sync: "" })}/new`;
  mkdirSync(volume);
  const statfs = vi.spyOn(promises, "statfs").mockResolvedValue({ type: FILE_SYSTEMS[fileSystem] } as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const run = async () => {
    mkdirSync(`${volume}/restoring/data`);
    writeFileSync(`${volume}/restoring/data/rows`, "");
  };
  const outcome = await restoreVolume({ run } as unknown as Restic, volume, "1a").then(
    () => "restored",
    (error: Error) => error.message,
  );
  expect([outcome, existsSync(`${volume}/data/rows`)]).toEqual([expected, expected === "restored"]);
});
