// How the agent attaches, checks, mounts and unmounts a Ceph image, with scripted programs and a directory for the kernel's files.
// Guards: data and access.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ProgramFailure, ProgramMissing } from "../../../../src/agents/programs/run.ts";
import { CephTimeoutError, DamageError } from "../../../../src/agents/volumes/rbd/block-storage.ts";
import { Commands } from "../../../../src/agents/volumes/rbd/host/commands.ts";
import { deviceSteps, onlyDeviceOf, RBD_DEVICES } from "../../../../src/agents/volumes/rbd/host/devices.ts";
import { fileSystemSteps } from "../../../../src/agents/volumes/rbd/host/file-systems.ts";
import { checkFileSystem } from "../../../../src/agents/volumes/rbd/host/health.ts";
import { PROBE_MS_MAX } from "../../../../src/agents/volumes/rbd/host/limits.ts";
import { shutdownSteps } from "../../../../src/agents/volumes/rbd/host/shutdown.ts";
import { deferred } from "../../../../src/kernel/deferred.ts";
import { ACCESS } from "../rig/rbd.ts";

const IMAGE = { pool: "rbd", name: "a" };
const NUMBER = "251:0";

type Program = (argv: readonly string[]) => string | Promise<string>;

/** A machine on which the image is attached. Its programs succeed unless a test adds them to `programs`. */
function machine() {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "tepui-rbd-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const dir = join(root, "volume");
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  const setRequests = ({ read = 0, written = 0, pending = 0 }) =>
    write("sys/block/rbd0/stat", `${read} 0 0 0 ${written} 0 0 0 ${pending} 0 0 0`);
  const attributes = { ...IMAGE, current_snap: "-", major: "251", minor: "0", client_addr: "192.0.2.1:0/7" };
  for (const [name, text] of Object.entries(attributes)) write(`${RBD_DEVICES}/0/${name}`, text);
  write("sys/block/rbd0/size", "2048");
  write("sys/fs/ext4/rbd0/errors_count", "0");
  write("proc/self/mountinfo", "");
  setRequests({});
  mkdirSync(join(root, "sys/dev/block"), { recursive: true });
  symlinkSync("../../block/rbd0", join(root, "sys/dev/block", NUMBER));

  const ran: string[] = [];
  const programs: Record<string, Program> = {};
  const commands = {
    async run(argv: readonly string[]) {
      const [program = ""] = argv;
      ran.push(program);
      return (await programs[program]?.(argv)) ?? "";
    },
  };
  const setMounted = () => write("proc/self/mountinfo", `40 1 ${NUMBER} / ${dir} rw - ext4 /dev/rbd0 rw`);
  const steps = fileSystemSteps(commands, root);
  return { root, dir, write, setRequests, setMounted, ran, programs, commands, steps };
}

function failure(code: number | null, stderr: string): ProgramFailure {
  return new ProgramFailure([], { code, stderr, succeeded: false, exitDescription: "" });
}

describe("a program", () => {
  test("returns its output only if it succeeds", async () => {
    const run = (script: string) => new Commands().run(["sh", "-c", script]);
    expect(await run("echo output")).toBe("output\n");
    await expect(run("echo output; echo reason >&2; exit 1")).rejects.toThrow("reason");
  });

  test("counts as an outage of Ceph if it times out, but not if it is missing", async () => {
    await expect(new Commands().run(["sleep", "60"], { timeoutMs: 1 })).rejects.toThrow(CephTimeoutError);
    await expect(new Commands().run(["tepui-no-such-program"])).rejects.toThrow(ProgramMissing);
  });
});

test.each([
  [{ isEncrypted: true, monitors: ["192.0.2.9"] }, "secure"],
  [{ isEncrypted: true, monitors: ["192.0.2.9:3300"] }, "secure"],
  [{ monitors: ["192.0.2.8:6789", "192.0.2.9:3300"] }, "prefer-crc"],
  [{ monitors: ["192.0.2.9"] }, undefined],
] as const)("with %j, the kernel's connection mode is %s", async (access, mode) => {
  const run = vi.fn<Commands["run"]>().mockRejectedValue(new Error("not attached"));
  await expect(deviceSteps({ run }).attach({ ...ACCESS, ...access }, IMAGE)).rejects.toThrow("not attached");
  expect(run.mock.calls[0]?.[0].join(" ").match(/ms_mode=([\w-]+)/)?.[1]).toBe(mode);
});

describe("a mount", () => {
  test("neither checks nor mounts a file system that is mounted already", async () => {
    const { steps, dir, ran, setMounted } = machine();
    await steps.mount(IMAGE, dir, undefined);
    expect(ran.splice(0)).toEqual(["dumpe2fs", "e2fsck", "mount"]);
    setMounted();
    await steps.mount(IMAGE, dir, undefined);
    expect(ran).toEqual([]);
  });

  test.each([
    ["has corrected the errors", "", failure(1, "corrected"), null],
    ["is too old for a clean file system", "", failure(12, "has unsupported feature(s)"), null],
    [
      "is too old for a damaged one",
      "FS Error count: 1",
      failure(12, "has unsupported feature(s)"),
      ProgramFailure,
    ],
    ["leaves errors", "FS Error count: 1", failure(4, "run fsck manually"), DamageError],
    ["cannot read the device", "", failure(8, "cannot open"), ProgramFailure],
    ["is killed", "", failure(null, "killed"), ProgramFailure],
    ["times out", "", new CephTimeoutError("timed out"), CephTimeoutError],
  ])("depends on the check's result: e2fsck %s", async (_, superblock, error, rejection) => {
    const { steps, dir, ran, programs } = machine();
    programs.dumpe2fs = () => superblock;
    programs.e2fsck = () => Promise.reject(error);
    const mounted = steps.mount(IMAGE, dir, undefined);
    await (rejection === null ? mounted : expect(mounted).rejects.toThrow(rejection));
    expect(ran.includes("mount")).toBe(rejection === null);
  });

  test.each([
    ["fails if its requests hang", () => ({ pending: 1 }), /the check of its file system hangs/],
    ["continues while reads complete", (read: number) => ({ pending: 1, read }), /checked/],
    ["continues while writes complete", (written: number) => ({ pending: 1, written }), /checked/],
    ["continues without requests", () => ({}), /checked/],
  ])("has a long check that %s", async (_, requestsAfter, outcome) => {
    const { root, commands, programs, setRequests } = machine();
    const check = deferred<string>();
    programs.e2fsck = () => check.promise;
    let waits = 0;
    const wait = async () => {
      setRequests(requestsAfter(++waits));
      if (waits < 4) return;
      check.resolve("");
      await new Promise(() => undefined);
    };
    const checked = checkFileSystem(commands, await onlyDeviceOf(IMAGE, root), undefined, wait as never);
    expect(await checked.then(() => "checked", String)).toMatch(outcome);
  });
});

describe("a probe", () => {
  test("finds recorded errors, although writes succeed", async () => {
    const { steps, dir, write } = machine();
    expect(await steps.probe(IMAGE, dir)).toBe("healthy");
    write("sys/fs/ext4/rbd0/errors_count", "1");
    expect(await steps.probe(IMAGE, dir)).toBe("damaged");
  });

  test.each([
    ["Read-only file system", "damaged"],
    ["Input/output error", "damaged"],
    ["Structure needs cleaning", "damaged"],
    ["No space left on device", "healthy"],
    ["Too many open files", "Error: dd: Too many open files"],
  ])("whose write fails with '%s' results in '%s'", async (reason, result) => {
    const { steps, dir, programs } = machine();
    programs.dd = () => Promise.reject(failure(1, `dd: ${reason}`));
    expect(await steps.probe(IMAGE, dir).catch(String)).toBe(result);
  });

  test("that times out reports a stall only if no other write has completed", async () => {
    const { steps, dir, programs, setRequests } = machine();
    const now = vi.spyOn(performance, "now").mockReturnValue(0);
    onTestFinished(() => now.mockRestore());
    const probe = (written: number) => {
      programs.dd = () => {
        now.mockReturnValue(performance.now() + PROBE_MS_MAX);
        setRequests({ written });
        throw new CephTimeoutError("dd timed out");
      };
      return steps.probe(IMAGE, dir);
    };
    await expect(probe(0)).rejects.toThrow(CephTimeoutError);
    expect(await probe(1)).toBe("healthy");
  });
});

test("an unmount continues after a failed sync, but not while the sync is still writing", async () => {
  const { steps, dir, ran, programs, setMounted } = machine();
  setMounted();
  programs.sync = () => Promise.reject(new CephTimeoutError("sync timed out"));
  await expect(steps.unmount(IMAGE, dir, false)).rejects.toThrow(CephTimeoutError);
  expect(ran.splice(0)).toEqual(["sync"]);
  programs.sync = () => Promise.reject(failure(1, "Input/output error"));
  await steps.unmount(IMAGE, dir, false);
  expect(ran).toEqual(["sync", "umount", "rm"]);
});

test.each([
  ["is started with systemd", ["systemd/system/a"], ["systemd-run"]],
  ["is not started without systemd", ["a"], []],
  ["is not started twice", ["systemd/system/a", "systemd/transient/tepui-ceph.service"], []],
])("the unit that releases the images at a shutdown %s", async (_, files, programs) => {
  const { root, commands, write, ran } = machine();
  for (const file of files) write(`run/${file}`, "");
  await shutdownSteps(commands, root).prepareShutdown();
  expect(ran).toEqual(programs);
});
