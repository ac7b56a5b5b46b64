// Rotation and the log index on real files, with a virtual clock.
// Guards: data.
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { LOG_HOLD_MS, LOG_INDEX_RECORDS_MAX, LOG_ROTATION_MS } from "../../../src/agents/logs/limits.ts";
import { replaceIndex } from "../../../src/agents/logs/log-index.ts";
import { findStart, type LogQuery, logUntil, readLog } from "../../../src/agents/logs/read-log.ts";
import { TaskLogs } from "../../../src/agents/logs/task-logs.ts";
import { createHostSandboxes } from "../../../src/agents/sandboxes/host-sandboxes.ts";
import type { LogStream } from "../../../src/contract/task-logs.ts";
import type { ContainerId } from "../../../src/kernel/ids.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { eventually } from "../../support/cluster.ts";
import { VirtualClock } from "../../unit/agents/rig/virtual-clock.ts";

const id = "c1" as ContainerId;
const SANDBOX = "slaves/a/frameworks/f/executors/e/runs/c1";
/** 100,000 bytes. */
const LINES = "123456789\n".repeat(10_000);

let workDirectory: string;
let sandbox: string;
let clock: VirtualClock;
let logs: TaskLogs;
let warnings: string[];

beforeEach(() => {
  workDirectory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "tepui-logs-")));
  sandbox = join(workDirectory, SANDBOX);
  fs.mkdirSync(sandbox, { recursive: true });
  for (const stream of ["stdout", "stderr"]) fs.writeFileSync(join(sandbox, stream), "");
  clock = new VirtualClock();
  warnings = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  logs = new TaskLogs({ workDirectory, clock, logger, rotation: { maxBytes: 10_000, maxFiles: 3 } });
  logs.launched({ id, sandbox });
});

afterEach(() => {
  logs.stop();
  fs.rmSync(workDirectory, { recursive: true });
});

/** Writes and indexes output at the virtual time. */
function write(stream: LogStream, text: string, flag = "a"): void {
  fs.writeFileSync(join(sandbox, stream), text, { flag });
  fs.utimesSync(join(sandbox, stream), new Date(clock.wallMs()), new Date(clock.wallMs()));
  logs.view(sandbox);
}

async function read(query: Partial<LogQuery> = {}, untilMs?: number): Promise<string> {
  const openFile = async (stream: LogStream) => {
    const handle = await open(join(sandbox, stream));
    const { size, mtimeMs } = await handle.stat();
    return { handle, size, mtimeMs };
  };
  const files = { stdout: await openFile("stdout"), stderr: await openFile("stderr") };
  const whole = { files, view: logs.view(sandbox), nowMs: clock.wallMs() };
  const log = untilMs === undefined ? whole : logUntil(whole, untilMs);
  let text = "";
  for await (const { bytes } of readLog(log, await findStart(log, { offsets: {}, ...query }))) text += bytes;
  for (const { handle } of Object.values(files)) await handle.close();
  return text;
}

/** Advances the virtual clock while real I/O completes. */
function advanceUntil(description: string, isDone: () => boolean): Promise<boolean> {
  return eventually(description, () => clock.advance(LOG_ROTATION_MS).then(isDone));
}

const isDiscardedUpTo = (offset: number) =>
  fs.readFileSync(join(sandbox, "stdout")).lastIndexOf(0) === offset - 1;

test("orders the streams and selects by time, lines and offsets", async () => {
  const times: number[] = [];
  for (const [stream, text] of [
    ["stdout", "1\n"],
    ["stderr", "2\n"],
    ["stdout", "3\n4"],
    ["stdout", "4\n"],
    ["stderr", "5\n"],
  ] as const) {
    await clock.advance(10);
    times.push(clock.wallMs());
    write(stream, text);
  }
  expect(await read()).toBe("1\n2\n3\n44\n5\n");
  expect(await read({ since: times[1] })).toBe("2\n3\n44\n5\n");
  expect(await read({ since: times[3] })).toBe("44\n5\n");
  expect(await read({ since: clock.wallMs() + 1 })).toBe("");
  expect(await read({ tail: 1 })).toBe("44\n5\n");
  expect(await read({}, times[2])).toBe("1\n2\n3\n");
  expect(await read({ tail: 1 }, times[3])).toBe("2\n44\n");
  expect(await read({}, 0)).toBe("");
  expect(await read({ offsets: { stdout: 4, stderr: 4 } })).toBe("44\n");
});

test("discards whole lines, but not those that a reader still needs", async () => {
  const release = logs.view(sandbox).hold({ stdout: 30_005 });
  write("stdout", LINES);
  await advanceUntil("rotation up to the reader", () => isDiscardedUpTo(30_000));
  let rounds = 0;
  await advanceUntil("further rotations, which find no newline before the reader", () => ++rounds > 5);
  expect(logs.view(sandbox).start.stdout).toBe(30_000);
  release();
  logs.exited(id);
  await advanceUntil("rotation up to the limit", () => isDiscardedUpTo(80_000));
  expect(await read()).toBe(LINES.slice(80_000));
  expect(await read({}, 0)).toBe("");
  expect(await read({ tail: 5_000 })).toBe(LINES.slice(80_000));
});

test("starts over when the task truncates a rotated file", async () => {
  write("stderr", "error\n");
  write("stdout", LINES);
  await advanceUntil("rotation", () => isDiscardedUpTo(80_000));
  write("stdout", "again\n", "w");
  expect(await read()).toBe("error\nagain\n");
});

test.each(["symlink", "hard link", "directory symlink"])("leaves the target of a %s alone", async (kind) => {
  const target = join(workDirectory, "volume", "stdout");
  fs.mkdirSync(join(workDirectory, "volume"));
  fs.writeFileSync(target, LINES);
  write("stdout", LINES);
  if (kind === "directory symlink") {
    fs.rmSync(sandbox, { recursive: true });
    fs.symlinkSync(join(workDirectory, "volume"), sandbox);
  } else {
    fs.rmSync(join(sandbox, "stdout"));
    (kind === "symlink" ? fs.symlinkSync : fs.linkSync)(target, join(sandbox, "stdout"));
  }
  await advanceUntil("the rotation to be refused", () => warnings.includes("log rotation failed"));
  expect(fs.readFileSync(target, "utf8")).toBe(LINES);
});

test("does not rotate the output of a container that has no index", async () => {
  await logs.remove(sandbox);
  write("stdout", LINES);
  logs.recovered({ id, sandbox });
  await clock.advance(2 * LOG_HOLD_MS);
  expect(await read()).toBe(LINES);
});

test("compacts a full index without changing the output", async () => {
  const records = Array.from({ length: LOG_INDEX_RECORDS_MAX }, (_, i) => ({
    time: 0,
    stdout: i + 1,
    stderr: 0,
  }));
  const text = LINES.slice(0, records.length);
  logs.stop();
  write("stdout", text);
  replaceIndex(join(workDirectory, "logs", "c1.index"), { stdout: 0, stderr: 0 }, records);
  logs.recovered({ id, sandbox });
  write("stderr", "last\n");
  expect(logs.view(sandbox).index.length).toBeLessThan(0.8 * LOG_INDEX_RECORDS_MAX);
  expect(await read()).toBe(`${text}last\n`);
});

test("removes a sandbox with its index, but never a volume's data", async () => {
  const sandboxes = createHostSandboxes(workDirectory, logs);
  const [volume, mounted] = [join(workDirectory, "volume"), join(sandbox, "mounted")];
  for (const dir of [volume, mounted]) fs.mkdirSync(dir);
  fs.writeFileSync(join(volume, "data"), "");
  fs.symlinkSync(volume, join(sandbox, "linked"));
  execFileSync("mount", ["--bind", volume, mounted]);
  try {
    await expect(sandboxes.remove(SANDBOX)).rejects.toThrow("is mounted");
  } finally {
    execFileSync("umount", [mounted]);
  }
  await sandboxes.remove(SANDBOX);
  expect([fs.existsSync(sandbox), fs.readdirSync(join(workDirectory, "logs"))]).toEqual([false, []]);
  expect(fs.readdirSync(volume)).toEqual(["data"]);
});
