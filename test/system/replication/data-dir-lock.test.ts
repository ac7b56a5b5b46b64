// A data directory has one writer, and a dead holder's lock is ignored. Tests both locking methods with real processes.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { FolderInUse } from "../../../src/host/folder-in-use.ts";
import { lockFolder, sayHowLocked } from "../../../src/host/folder-lock.ts";
import { silentTracer } from "../../../src/kernel/ports.ts";

const module = new URL("../../../src/host/folder-lock.ts", import.meta.url).href;
let folder = "";
const children: ChildProcess[] = [];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tepui-lock-"));
});

afterEach(async () => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
  await rm(folder, { recursive: true });
});

/** Another process that holds the lock until it is killed. */
async function holder(program: string): Promise<ChildProcess> {
  const script =
    `const { lockFolder } = await import(${JSON.stringify(module)});` +
    `await lockFolder(${JSON.stringify(folder)}, { program: ${JSON.stringify(program)} });` +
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
    const refused = lockFolder(folder, { program });
    await expect(refused).rejects.toBeInstanceOf(FolderInUse);
    await expect(refused).rejects.toThrow(`process ${other.pid}`);
  });

  it("is released when its holder is killed", async () => {
    const other = await holder(program);
    other.kill("SIGKILL");
    await once(other, "exit");
    await (await lockFolder(folder, { program })).release();
  });

  it("also rejects a second lock in the same process until it is released", async () => {
    const lock = await lockFolder(folder, { program });
    await expect(lockFolder(folder, { program })).rejects.toBeInstanceOf(FolderInUse);
    await lock.release();
    await (await lockFolder(folder, { program })).release();
  });
});

describe("a lock file", () => {
  const program = "no-such-program";
  const change = async (facts: object): Promise<void> => {
    const path = join(folder, "lock.holder");
    const own = await lockFolder(folder, { program });
    const held: unknown = JSON.parse(await readFile(path, "utf8"));
    await own.release();
    await writeFile(path, JSON.stringify({ ...(held as object), ...facts }));
  };

  it("is ignored after a reboot", async () => {
    await change({ bootId: "another" });
    await (await lockFolder(folder, { program })).release();
  });

  it("is ignored if its pid has been reused", async () => {
    await change({ startTicks: "1" });
    await (await lockFolder(folder, { program })).release();
  });

  it("from another machine is honored", async () => {
    await change({ host: "elsewhere.example" });
    await expect(lockFolder(folder, { program })).rejects.toThrow("elsewhere.example");
  });
});

describe("a lock file from another PID namespace", () => {
  const program = "no-such-program";
  const path = (): string => join(folder, "lock.holder");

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
    folder = join(folder, "long".repeat(30));
    const other = await elsewhere();
    await expect(lockFolder(folder, { program })).rejects.toBeInstanceOf(FolderInUse);
    await expect(lockFolder(folder)).rejects.toBeInstanceOf(FolderInUse);
    other.kill("SIGKILL");
    await once(other, "exit");
    await (await lockFolder(folder, { program })).release();
    expect((await readdir(folder)).filter((name) => name.endsWith(".sock"))).toEqual([]);
    folder = join(folder, "..");
  });

  it("is honored if the holder cannot be checked", async () => {
    await elsewhere({ socket: null });
    await expect(lockFolder(folder, { program })).rejects.toThrow("remove");
  });
});

describe("one process with flock and one without", () => {
  it.each([
    ["flock", "no-such-program"],
    ["no-such-program", "flock"],
  ])("never both acquire the directory: %s, then %s", async (first, second) => {
    const other = await holder(first);
    await expect(lockFolder(folder, { program: second })).rejects.toThrow(`process ${other.pid}`);
    other.kill("SIGKILL");
    await once(other, "exit");
    await (await lockFolder(folder, { program: second })).release();
  });

  it("report their locking method, with a warning for the lock file", async () => {
    const warnings: unknown[] = [];
    const tracer = { ...silentTracer, warn: (...line: unknown[]) => void warnings.push(line) };
    for (const [program, by] of [
      ["flock", "kernel"],
      ["no-such-program", "name"],
    ] as const) {
      const lock = await lockFolder(folder, { program });
      expect(lock.by).toBe(by);
      sayHowLocked(lock, folder, tracer);
      await lock.release();
    }
    expect(warnings).toHaveLength(1);
  });
});
