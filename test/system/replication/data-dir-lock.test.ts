// A data directory has one writer, and a dead holder's lock is ignored. Tests both locking methods with real processes.
// Guards: data.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { DirInUse } from "../../../src/host/lock/dir-in-use.ts";
import { lockDir, warnIfNoFlock } from "../../../src/host/lock/dir-lock.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";

const module = new URL("../../../src/host/lock/dir-lock.ts", import.meta.url).href;
let dir = "";
const children: ChildProcess[] = [];

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-lock-"));
});

afterEach(async () => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
  await rm(dir, { recursive: true });
});

/** Another process that holds the lock until it is killed. */
async function holder(program: string): Promise<ChildProcess> {
  const script =
    `const { lockDir } = await import(${JSON.stringify(module)});` +
    `await lockDir(${JSON.stringify(dir)}, { program: ${JSON.stringify(program)} });` +
    'console.log("held"); setInterval(() => undefined, 1000);';
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  children.push(child);
  await once(child.stdout as NonNullable<typeof child.stdout>, "data");
  return child;
}

describe.each(["flock", "no-such-program"])("a directory locked by %s", (program) => {
  it("rejects a second process and names the holder", async () => {
    const other = await holder(program);
    const refused = lockDir(dir, { program });
    await expect(refused).rejects.toBeInstanceOf(DirInUse);
    await expect(refused).rejects.toThrow(`process ${other.pid}`);
  });

  it("is released when its holder is killed", async () => {
    const other = await holder(program);
    other.kill("SIGKILL");
    await once(other, "exit");
    await (await lockDir(dir, { program })).release();
  });

  it("also rejects a second lock in the same process until it is released", async () => {
    const lock = await lockDir(dir, { program });
    await expect(lockDir(dir, { program })).rejects.toBeInstanceOf(DirInUse);
    await lock.release();
    await (await lockDir(dir, { program })).release();
  });
});

describe("a lock file", () => {
  const program = "no-such-program";
  const change = async (facts: object): Promise<void> => {
    const path = join(dir, "lock.holder");
    const own = await lockDir(dir, { program });
    const held: unknown = JSON.parse(await readFile(path, "utf8"));
    await own.release();
    await writeFile(path, JSON.stringify({ ...(held as object), ...facts }));
  };

  it("is ignored after a reboot", async () => {
    await change({ bootId: "another" });
    await (await lockDir(dir, { program })).release();
  });

  it("is ignored if its pid has been reused", async () => {
    await change({ startTicks: "1" });
    await (await lockDir(dir, { program })).release();
  });

  it("from another machine is honored", async () => {
    await change({ host: "elsewhere.example" });
    await expect(lockDir(dir, { program })).rejects.toThrow("elsewhere.example");
  });
});

describe("a lock file from another PID namespace", () => {
  const program = "no-such-program";
  const path = (): string => join(dir, "lock.holder");

  /** Starts a holder that appears to be in another PID namespace. */
  async function elsewhere(facts: object = {}): Promise<ChildProcess> {
    const other = await holder(program);
    const held: unknown = JSON.parse(await readFile(path(), "utf8"));
    const seen = { ...(held as object), pid: 2 ** 22, pidNamespace: "pid:[1]", ...facts };
    await writeFile(path(), JSON.stringify(seen));
    return other;
  }

  it("is honored while its holder listens on the socket, and ignored afterwards", async () => {
    // Longer than the limit for socket paths.
    dir = join(dir, "long".repeat(30));
    const other = await elsewhere();
    await expect(lockDir(dir, { program })).rejects.toBeInstanceOf(DirInUse);
    await expect(lockDir(dir)).rejects.toBeInstanceOf(DirInUse);
    other.kill("SIGKILL");
    await once(other, "exit");
    await (await lockDir(dir, { program })).release();
    expect((await readdir(dir)).filter((name) => name.endsWith(".sock"))).toEqual([]);
    dir = join(dir, "..");
  });

  it("is honored if the holder cannot be checked", async () => {
    await elsewhere({ socket: null });
    await expect(lockDir(dir, { program })).rejects.toThrow("remove");
  });
});

describe("one process with flock and one without", () => {
  it.each([
    ["flock", "no-such-program"],
    ["no-such-program", "flock"],
  ])("never both acquire the directory: %s, then %s", async (first, second) => {
    const other = await holder(first);
    await expect(lockDir(dir, { program: second })).rejects.toThrow(`process ${other.pid}`);
    other.kill("SIGKILL");
    await once(other, "exit");
    await (await lockDir(dir, { program: second })).release();
  });

  it("report their locking method, with a warning for the lock file", async () => {
    const warnings: unknown[] = [];
    const logger = { ...silentLogger, warn: (...line: unknown[]) => void warnings.push(line) };
    for (const [program, by] of [
      ["flock", "kernel"],
      ["no-such-program", "holder-file"],
    ] as const) {
      const lock = await lockDir(dir, { program });
      expect(lock.method).toBe(by);
      warnIfNoFlock(lock, dir, logger);
      await lock.release();
    }
    expect(warnings).toHaveLength(1);
  });
});
