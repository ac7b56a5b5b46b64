// The agent's use of real restic, in Debian's version and in a newer one: metadata across file systems, damage, locks in
// an S3 store, and a store that stops responding.
// Guards: data.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { captureVolume } from "../../../src/agents/backups/capture.ts";
import { checkRepository, isCausedByDamage } from "../../../src/agents/backups/check.ts";
import type { Backup } from "../../../src/agents/backups/context.ts";
import { createBackupHost } from "../../../src/agents/backups/host.ts";
import { RESTIC_STALL_MS } from "../../../src/agents/backups/limits.ts";
import { LockTracker } from "../../../src/agents/backups/locks.ts";
import { pruneRepository } from "../../../src/agents/backups/prune.ts";
import { differencesFrom, findRecord, recordBackup } from "../../../src/agents/backups/record.ts";
import { listSnapshots, openRepository } from "../../../src/agents/backups/repository.ts";
import { Restic } from "../../../src/agents/backups/restic.ts";
import { restoreToScratch, restoreVolume } from "../../../src/agents/backups/restore.ts";
import { trackChanges } from "../../../src/agents/backups/source.ts";
import { backupIdOf, VOLUME_TAG } from "../../../src/contract/backups/tags.ts";
import { checkRestic, checkRsync } from "../../../src/host/doctor/volume-programs.ts";
import { nodeClock } from "../../../src/host/node/clock.ts";
import { nodeRandom } from "../../../src/host/node/random.ts";
import type { Clock, Logger } from "../../../src/kernel/ports.ts";
import { BACKUP_POLICY_DEFAULT } from "../../../src/kernel/volumes/backup-policy.ts";
import { freePorts } from "../../support/cluster.ts";
import { ensureNewRestic, ensureRclone } from "../../support/programs.ts";
import { createQuickRepository } from "./quick-repository.ts";

const POLL = { timeout: 60_000, interval: 200 };
const PASSWORD = "correct horse";
const S3 = { accessKeyId: "backup", secretAccessKey: "sesame" };
const VERSIONS = { "Debian's": async () => "/usr/bin/restic", "conda-forge's": ensureNewRestic };
const FILE_SYSTEMS = ["ext4", "xfs", "btrfs"];
const METADATA = `cd data; find . -printf '%p %y %U %G %m %l\\n' | sort; getfacl -Rn . | sort; getfattr -Rd . | sort`;
const { PATH } = process.env;

let directory: string;
let count = 0;

const sh = async (script: string, cwd = directory) =>
  (await promisify(execFile)("sh", ["-ec", script], { cwd })).stdout;
const use = (restic: string) => vi.stubEnv("PATH", `${dirname(restic)}:${PATH}`);

function agentOf(location: string, clock: Clock = nodeClock, signal = new AbortController().signal) {
  const host = createBackupHost(join(directory, "agent"), clock, {} as Logger);
  const locks = new LockTracker({ ...host, clock, random: nodeRandom() });
  const repository = { location, password: PASSWORD, ...(location.startsWith("s3:") && { s3: S3 }) };
  return { locks, restic: new Restic({ program: host.program, repository, clock, signal, locks }) };
}

async function newRepository(): Promise<Restic> {
  const location = join(directory, `repository-${++count}`);
  await createQuickRepository(location, PASSWORD);
  const { restic } = agentOf(location);
  await openRepository(restic);
  return restic;
}

async function newVolume(fileSystem: string, script = ""): Promise<string> {
  const dir = join(directory, fileSystem, `volume-${++count}`);
  await mkdir(script === "" ? dir : join(dir, "data"), { recursive: true });
  if (script !== "") await sh(script, join(dir, "data"));
  return dir;
}

/** Of a volume that no task uses. */
async function backUp(restic: Restic, path: string): Promise<string> {
  const backup = {
    ...{ restic, path, clock: nodeClock, signal: new AbortController().signal, watchers: new Set() },
    ...{ series: "series", tags: [VOLUME_TAG], policy: BACKUP_POLICY_DEFAULT, isConfined: true },
    core: { volumes: new Map(), containers: new Map(), settings: { absoluteVolume: () => path } },
    record: { previous: { backupId: "", bytes: 0 }, ignoredIds: [], readsBack: false },
  } as unknown as Required<Backup>;
  const capture = await captureVolume({ ...backup, directory: join(directory, "agent/backups") });
  return (await recordBackup(backup, backup.record, capture)).backupId ?? "";
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-restic-"));
  for (const each of FILE_SYSTEMS)
    await sh(
      `truncate -s 320M ${each}.img; mkfs.${each} -q ${each}.img; mkdir ${each}; mount -o loop ${each}.img ${each}`,
    );
});

afterAll(async () => {
  await sh(`umount ${FILE_SYSTEMS.join(" ")}`);
  await rm(directory, { recursive: true });
});

describe.each(Object.entries(VERSIONS))("%s restic", (_, find) => {
  beforeEach(async () => void use(await find()));

  test("ACLs and attributes survive between file systems, also if the other version restores them", async () => {
    const restic = await newRepository();
    const create = `mkdir shared; echo secret > shared/file; chmod 600 shared/file; chown 7:8 shared/file; mkfifo pipe
      setfacl -m u:9:rw shared/file; setfacl -m d:g:5:rx shared; setfattr -n user.origin -v test shared/file
      ln -s shared/file link; printf x > "$(printf 'caf\\351')"; chmod 2750 shared`;
    const other = await Object.values(VERSIONS).filter((each) => each !== find)[0]?.();
    for (const [from, to, restorer] of [
      ["ext4", "xfs"],
      ["xfs", "btrfs"],
      ["xfs", "xfs", other],
    ] as const) {
      const [source, target] = [await newVolume(from, create), await newVolume(to)];
      const id = await backUp(restic, source);
      if (restorer !== undefined) use(restorer);
      const fingerprint = await restoreVolume(restic, target, id);
      expect(await sh(METADATA, target), `${from} to ${to}`).toBe(await sh(METADATA, source));
      expect(differencesFrom(await findRecord(restic, id), fingerprint)).toBeUndefined();
    }
  });

  test("a check finds damaged and missing data, and names only the backups that need it", async () => {
    const restic = await newRepository();
    const volume = await newVolume("ext4", "echo one > file");
    const good = await backUp(restic, volume);
    await sh("head -c 2000000 /dev/urandom > data/noise", volume);
    const bad = await backUp(restic, volume);
    expect(await checkRepository(restic, null)).toEqual({});
    const pack = (await sh(`ls -S ${restic.location}/data/*/* | head -n 1`)).trim();
    await sh(`printf 0123456789abcdef | dd of=${pack} bs=1 seek=9000 conv=notrunc`);
    const part = (Number.parseInt(pack.slice(-64, -62), 16) % 2) + 1;
    expect(await checkRepository(restic, `${3 - part}/2`)).toEqual({});
    expect(await checkRepository(restic, `${part}/2`)).toMatchObject({ damagedIds: [bad] });
    const failure = await restoreToScratch(restic, volume, bad, 0).catch((error: Error) => error);
    expect(await isCausedByDamage(restic, failure), `${failure}`).toBe(true);
    await rm(pack);
    expect(await checkRepository(restic, `${3 - part}/2`)).toMatchObject({ damagedIds: [bad] });
    expect(await restoreToScratch(restic, volume, good, 0)).toMatchObject({ bytes: 4 });
    await expect(restoreToScratch(restic, volume, good, 2 ** 30)).rejects.toThrow("MB of scratch space");

    await pruneRepository(restic, { do: "prune", groups: [], deletedIds: [bad] });
    expect(await checkRepository(restic, null)).toEqual({});
    expect((await listSnapshots(restic, [VOLUME_TAG])).snapshots.map(backupIdOf)).toEqual([good]);
  });

  test("an agent removes the lock of its own killed restic from S3, and leaves a live one of its machine", async () => {
    const address = `127.0.0.1:${await freePorts()}`;
    const store = await mkdtemp(join(directory, "s3-"));
    const serve = [
      "serve",
      "s3",
      store,
      "--addr",
      address,
      "--auth-key",
      `${S3.accessKeyId},${S3.secretAccessKey}`,
    ];
    const server = spawn(await ensureRclone(), serve, { stdio: ["ignore", "ignore", "pipe"] });
    onTestFinished(() => void server.kill());
    await once(server.stderr, "data");
    const location = `s3:http://${address}/backups`;
    await vi.waitFor(() => openRepository(agentOf(location).restic), POLL);
    const locks = () => sh(`ls ${store}/backups/locks 2> /dev/null | grep -Ex '[0-9a-f]{64}' || true`);
    // In another PID namespace, as on another machine with this hostname, restic would take it for dead.
    const env = {
      ...process.env,
      RESTIC_PASSWORD: PASSWORD,
      AWS_ACCESS_KEY_ID: S3.accessKeyId,
      AWS_SECRET_ACCESS_KEY: S3.secretAccessKey,
    };
    const script = `echo 4000000 > /proc/sys/kernel/ns_last_pid; restic --no-cache -r ${location} backup --stdin; true`;
    const upload = spawn("unshare", ["--pid", "--kill-child", "--mount-proc", "sh", "-c", script], { env });
    onTestFinished(() => void upload.kill("SIGKILL"));
    await expect.poll(locks, POLL).not.toBe("");
    const live = await locks();

    const killed = new AbortController();
    const volume = await newVolume("ext4", "head -c 2000000 /dev/urandom > noise");
    const slow = agentOf(location, nodeClock, killed.signal).restic.run([
      "backup",
      "--limit-upload=1",
      volume,
    ]);
    await expect.poll(locks, POLL).not.toBe(live);
    killed.abort(new Error("killed"));
    await expect(slow).rejects.toThrow("killed");
    expect(await locks()).not.toBe(live);
    const restarted = agentOf(location);
    await restarted.locks.releaseOwn(restarted.restic);
    expect(await locks()).toBe(live);
  });
});

test("a restore reports what restic has altered without an error", async () => {
  use("/usr/bin/restic");
  const restic = await newRepository();
  const [source, target] = [
    await newVolume("ext4", "echo x > file; setfattr -n user.a -v 1 file"),
    await newVolume("ext4"),
  ];
  const id = await backUp(restic, source);
  // ramfs has no extended attributes, and restic ignores that.
  await sh(`mount -t ramfs ramfs ${target}`);
  onTestFinished(() => sh(`umount ${target}`).then(() => undefined));
  const fingerprint = await restoreVolume(restic, target, id);
  expect(differencesFrom(await findRecord(restic, id), fingerprint)).toContain("in their attributes");
});

test("a snapshot that would leave out a subvolume is refused", async () => {
  await sh(
    "btrfs subvolume create btrfs/nested; mkdir btrfs/nested/data; btrfs subvolume create btrfs/nested/data/inner",
  );
  await expect(backUp(await newRepository(), join(directory, "btrfs/nested"))).rejects.toThrow(
    "the subvolume inner",
  );
});

test("a write through mmap that leaves the file's times unchanged is backed up", async () => {
  const restic = await newRepository();
  const volume = await newVolume("ext4", "printf 0 > file");
  const script = `import mmap, sys
file = open("data/file", "r+b"); memory = mmap.mmap(file.fileno(), 1)
for line in sys.stdin: memory[0] = ord(line[0]); print(flush=True)`;
  const writer = spawn("python3", ["-c", script], { cwd: volume });
  onTestFinished(() => void writer.kill());
  const write = (digit: string) => writer.stdin.write(`${digit}\n`) && once(writer.stdout, "data");
  const markChanged = await trackChanges(volume, nodeClock);
  await write("1");
  await backUp(restic, volume);
  await write("2");
  await markChanged();
  const id = await backUp(restic, volume);
  expect((await restic.run(["dump", id, "/data/file"])).stdout).toBe("2");
});

test("restic is ended if the store accepts connections and does not respond", async () => {
  const server = createServer((socket) => socket.on("error", () => undefined)).listen(
    await freePorts(),
    "127.0.0.1",
  );
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const hurried = {
    ...nodeClock,
    after: (ms, action) => nodeClock.after(ms === RESTIC_STALL_MS ? 1_000 : ms, action),
  } as Clock;
  const { restic } = agentOf(
    `s3:http://127.0.0.1:${(server.address() as { port: number }).port}/backups`,
    hurried,
  );
  await expect(restic.run(["backup", directory])).rejects.toThrow("has not responded for 120 s");
});

test("doctor and the agent refuse old versions, and progress before the JSON of restic 0.19.0 is skipped", async () => {
  const install = async (name: string, script: string) => {
    const path = join(await mkdtemp(join(directory, "bin-")), name);
    await writeFile(path, `#!/bin/sh\n${script}`);
    await chmod(path, 0o755);
    use(path);
  };
  use("/usr/bin/restic");
  expect([...(await checkRestic()), ...(await checkRsync())]).toEqual([]);
  const { restic } = agentOf(directory);
  await install("rsync", "echo 'rsync  version 3.1.2  protocol version 31'");
  expect(await checkRsync()).toMatchObject([
    { status: "warning", message: expect.stringContaining("3.1.2 is too old") },
  ]);
  await install("restic", "echo 'restic 0.12.1 compiled with go1.18.1 on linux/amd64'");
  expect(await checkRestic()).toMatchObject([
    { status: "warning", message: expect.stringContaining("0.12.1 is too old") },
  ]);
  await expect(restic.run(["snapshots"])).rejects.toThrow("restic 0.12.1 is too old");
  await install(
    "restic",
    `[ $1 = version ] && echo restic 0.19.0 || printf '[0:00] 100.00%%  1 / 1 snapshots\\n{"total_size":7}\\n'`,
  );
  expect(await restic.json(["stats"])).toEqual({ total_size: 7 });
});
