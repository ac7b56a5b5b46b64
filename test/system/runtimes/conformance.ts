// The conformance tests that every runtime must pass. Each runtime's test file calls this with its own configuration.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, readdir, readFile, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import type { ContainerSpec, RuntimeFailureCode, TerminalSize } from "../../../src/agents/runtime.ts";
import { MAX_ARGUMENT_BYTES } from "../../../src/agents/runtimes/limits.ts";
import type { ResourceStatistics } from "../../../src/contract/types.ts";
import { HAS_MEMORY_CGROUP_V1 } from "../../support/processes.ts";
import { makeRuntime, type RuntimePlan } from "./make-runtime.ts";
import {
  createWorkspace,
  eventually,
  newContainerId,
  processRuns,
  readOutput,
  startWatched,
  type WatchedRuntime,
  type Workspace,
} from "./support.ts";

export interface ConformanceCase {
  readonly title: string;
  plan(): RuntimePlan;
  /** An image with a shell, or none if the runtime does not use images. */
  image(): Pick<ContainerSpec, "image">;
  /** A non-root user that exists in the container. */
  readonly otherUser: { readonly name: string; readonly uid: number };
}

const SIGKILL = 9;
const PATH = "/usr/bin:/bin";

export function describeRuntime(config: ConformanceCase): void {
  describe(config.title, () => {
    let workspace: Workspace;
    let watched: WatchedRuntime;
    const restarted: WatchedRuntime[] = [];

    beforeAll(async () => {
      workspace = await createWorkspace();
      watched = await startWatched(makeRuntime(config.plan()));
    });
    afterEach(async () => {
      for (const other of restarted.splice(0)) await other.runtime.stop();
      for (const id of await watched.runtime.list()) await watched.runtime.remove(id);
    });
    afterAll(async () => {
      await watched.runtime.stop();
      await workspace.remove();
    });

    const shell = (script: string, changes: Partial<ContainerSpec> = {}) =>
      workspace.spec({ ...config.image(), ...changes, argv: ["/bin/sh", "-c", script] });
    /** Simulates an agent restart: a new runtime on the same state directory. */
    const restart = async (): Promise<WatchedRuntime> => {
      const other = await startWatched(makeRuntime(config.plan()));
      restarted.push(other);
      return other;
    };
    const run = async (spec: ContainerSpec) => {
      await watched.runtime.launch(spec);
      return await watched.exitOf(spec.id);
    };
    const rejection = async (spec: ContainerSpec): Promise<{ code: RuntimeFailureCode; message: string }> => {
      const error = await watched.runtime.launch(spec).then(
        () => undefined,
        (reason) => reason,
      );
      expect(error).toMatchObject({ name: "RuntimeFailure" });
      expect(await watched.runtime.list()).not.toContain(spec.id);
      return error;
    };

    test("appends the command's output to the sandbox's stdout and stderr files", async () => {
      const spec = await shell("echo out; echo err >&2");
      await writeFile(join(spec.sandbox, "stdout"), "before\n");
      expect(await run(spec)).toEqual({
        id: spec.id,
        waitStatus: 0,
        outOfMemory: false,
        peakMemoryBytes: expect.any(Number),
      });
      expect(await readOutput(spec, "stdout")).toBe("before\nout\n");
      expect(await readOutput(spec, "stderr")).toBe("err\n");
    });

    test.each(["its own", "another"])(
      "keeps earlier output when the command reopens its streams as %s user",
      async (kind) => {
        const script = `echo 1; echo 2 >/dev/stdout; echo 3 >/proc/self/fd/1
        echo a >&2; echo b >/dev/stderr; echo 4 | tee /dev/stderr`;
        const spec = await shell(script, kind === "another" ? { user: config.otherUser.name } : {});
        expect((await run(spec)).waitStatus).toBe(0);
        expect(await readOutput(spec, "stdout")).toBe("1\n2\n3\n4\n");
        expect(await readOutput(spec, "stderr")).toBe("a\nb\n4\n");
      },
    );

    test("gives a container a terminal that survives an agent restart and client disconnects", async () => {
      const script =
        'stty size; while read -r line; do echo "<$line>"; [ "$line" = end ] && { stty size; exit 6; }; done';
      const spec = await shell(script, { terminal: { rows: 33, columns: 101 } });
      const { pid } = await watched.runtime.launch(spec);
      const type = async ({ runtime }: WatchedRuntime, line: string) => {
        const keyboard = runtime.terminalInput?.(spec.id, pid);
        keyboard?.stdin.end(`${line}\r`);
        await eventually(async () => (await readOutput(spec, "stdout")).includes(`<${line}>`));
        return keyboard;
      };
      await type(watched, "one");
      const other = await restart();
      expect(await other.runtime.recover(spec.id)).toEqual({ id: spec.id, pid });
      await (await type(other, "two"))?.resize({ rows: 44, columns: 102 });
      await type(other, "end");
      expect(await other.exitOf(spec.id)).toMatchObject({ waitStatus: 6 * 256 });
      const screen = (await readOutput(spec, "stdout")).replaceAll("\r", "");
      expect(screen).toMatch(/33 101\n.*<end>\n44 102\n$/s);
      expect(other.runtime.terminalInput?.(spec.id, pid)).toBeUndefined();
    });

    describe("exec in a running container", () => {
      /** Starts another process in the container and returns its streams. */
      const enter = async (outer: ContainerSpec, script: string, terminal: TerminalSize | null = null) => {
        const inner = { ...outer, id: newContainerId(), argv: ["/bin/sh", "-c", script], inside: outer.id };
        await watched.runtime.launch({ ...inner, io: { terminal } });
        const streams = watched.runtime.streams?.(inner.id);
        if (streams === undefined) throw new Error("no streams");
        return { id: inner.id, ...streams };
      };

      test("runs a process with its own streams and exit code", async () => {
        const outer = await shell("export X=1; echo data > file; exec sleep 1000", {
          environment: { PATH, NAME: "v" },
        });
        await watched.runtime.launch(outer);
        await eventually(async () => (await readdir(outer.sandbox)).includes("file"));
        const session = await enter(outer, 'cat; cat file; echo "$NAME"; echo wrong >&2; exit 3');
        const errors = session.stderr === null ? "" : text(session.stderr);
        session.stdin.end("typed\n");
        expect(await text(session.stdout)).toBe("typed\ndata\nv\n");
        expect(await errors).toBe("wrong\n");
        expect(await watched.exitOf(session.id)).toMatchObject({ waitStatus: 3 * 256 });
        await watched.runtime.remove(session.id);
        expect(await watched.runtime.inspect(outer.id, 0)).toBe("running");
      });

      test("lets a process reopen its output streams", async () => {
        const outer = await shell("exec sleep 1000");
        await watched.runtime.launch(outer);
        const session = await enter(outer, "echo 1; echo 2 >/dev/stdout; echo 3 | tee /dev/stderr");
        const errors = session.stderr === null ? "" : text(session.stderr);
        expect([await text(session.stdout), await errors]).toEqual(["1\n2\n3\n", "3\n"]);
        expect(await watched.exitOf(session.id)).toMatchObject({ waitStatus: 0 });
        await watched.runtime.remove(session.id);
      });

      test("runs check commands with their output discarded, and can kill a slow one", async () => {
        const outer = await shell("exec sleep 1000", { environment: { PATH, NAME: "v" } });
        await watched.runtime.launch(outer);
        const check = (script: string) => ({
          ...outer,
          id: newContainerId(),
          argv: ["/bin/sh", "-c", script],
          inside: outer.id,
        });
        const quick = check('echo lost; echo "$NAME" >seen; exit 3');
        expect(await run(quick)).toMatchObject({ waitStatus: 3 * 256 });
        await watched.runtime.remove(quick.id);
        expect(await readFile(join(outer.sandbox, "seen"), "utf8")).toBe("v\n");
        expect(await readOutput(outer, "stdout")).toBe("");
        const slow = check("sleep 1000; echo survived");
        await watched.runtime.launch(slow);
        await watched.runtime.signal(slow.id, "SIGKILL");
        expect(await watched.exitOf(slow.id)).toMatchObject({ waitStatus: 9 });
        await watched.runtime.remove(slow.id);
        await watched.runtime.remove(outer.id);
      });

      test("allocates a resizable terminal", async () => {
        const outer = await shell("exec sleep 1000");
        await watched.runtime.launch(outer);
        // stty(1) sets the rows and the columns separately, so the first signal can show only the former.
        const script = `trap '[ "$(stty size)" = "44 102" ] && stty size && exit 5' WINCH
          stty size; echo ready; while :; do sleep 0.1; done`;
        const session = await enter(outer, script, { rows: 33, columns: 101 });
        let seen = "";
        session.stdout.on("data", (bytes) => {
          seen += bytes;
        });
        await eventually(() => seen.includes("ready"));
        await session.resize({ rows: 44, columns: 102 });
        expect(await watched.exitOf(session.id)).toMatchObject({ waitStatus: 5 * 256 });
        // The last output may arrive after the exit event.
        await eventually(() => seen.includes("44 102\r\n"));
      });

      test("kills a process individually or together with the container", async () => {
        const outer = await shell("exec sleep 1000");
        await watched.runtime.launch(outer);
        const [one, other] = [await enter(outer, "exec sleep 1000"), await enter(outer, "exec sleep 1000")];
        await watched.runtime.signal(one.id, "SIGTERM");
        expect(await watched.exitOf(one.id)).toMatchObject({ waitStatus: 15 });
        expect(await watched.runtime.inspect(outer.id, 0)).toBe("running");
        await watched.runtime.signal(outer.id, "SIGKILL");
        await watched.exitOf(outer.id);
        expect(await watched.exitOf(other.id)).toMatchObject({ waitStatus: 9 });
      });
    });

    test("handles special characters in the sandbox path", async () => {
      const plain = await shell("echo out; echo err >&2; echo data > file");
      const sandbox = join(workspace.directory, `half-50% %2F "it's" $x;?#&`, plain.id);
      await mkdir(sandbox, { recursive: true });
      const spec = { ...plain, sandbox };
      expect((await run(spec)).waitStatus).toBe(0);
      expect(await readOutput(spec, "stdout")).toBe("out\n");
      expect(await readOutput(spec, "stderr")).toBe("err\n");
      expect(await readFile(join(sandbox, "file"), "utf8")).toBe("data\n");
    });

    test("passes environment variables unchanged", async () => {
      const values = { PLAIN: "a b", QUOTED: `it's "$HOME" \\ \`x\``, LINES: "one\ntwo", "dotted.name": "ü" };
      const environment = { PATH: "/usr/bin:/bin", ...values };
      const spec = await workspace.spec({ ...config.image(), argv: ["env", "-0"], environment });
      expect((await run(spec)).waitStatus).toBe(0);
      const output = (await readOutput(spec, "stdout")).split("\0");
      for (const [name, value] of Object.entries(values)) expect(output).toContain(`${name}=${value}`);
    });

    test("reports a running container's resource usage", async () => {
      const spec = await shell("i=0; while [ $i -lt 200000 ]; do i=$((i + 1)); done; sleep 1000 & wait");
      const { pid } = await watched.runtime.launch(spec);
      let usage: ResourceStatistics | null | undefined;
      await eventually(async () => {
        usage = await watched.runtime.statistics?.(spec.id, pid);
        // The shell may not have started yet, and its launcher also counts as a process.
        return usage?.processes === 2 && Number(usage.cpus_user_time_secs) > 0;
      });
      expect(usage?.mem_rss_bytes).toBeGreaterThan(0);
      expect(usage?.mem_rss_bytes).toBeLessThan(64 * 1024 * 1024);
      await watched.runtime.signal(spec.id, "SIGKILL");
      await watched.exitOf(spec.id);
      expect(await watched.runtime.statistics?.(spec.id, pid)).toBeNull();
    });

    test("passes arguments through unchanged", async () => {
      const argv = ["/bin/sh", "-c", 'for a in "$@"; do echo "[$a]"; done', "x", "", "a b", "'$(id)'", "*"];
      const spec = await workspace.spec({ ...config.image(), argv });
      await run(spec);
      expect(await readOutput(spec, "stdout")).toBe("[]\n[a b]\n['$(id)']\n[*]\n");
    });

    test("accepts a command of the maximum length", async () => {
      const pieces = Array.from({ length: 11 }, () => "x".repeat(MAX_ARGUMENT_BYTES));
      const script = 'for piece; do printf %s "$piece"; done | wc -c';
      const spec = await workspace.spec({
        ...config.image(),
        argv: ["/bin/sh", "-c", script, "sh", ...pieces],
      });
      await run(spec);
      expect(Number(await readOutput(spec, "stdout"))).toBe(11 * MAX_ARGUMENT_BYTES);
    });

    test("starts the command in the sandbox", async () => {
      const spec = await shell("echo data > file");
      await run(spec);
      expect(await readdir(spec.sandbox)).toContain("file");
    });

    test("finds the program in the PATH of the command's environment", async () => {
      const spec = await workspace.spec({ ...config.image(), argv: ["sh", "-c", "exit 0"] });
      expect((await run(spec)).waitStatus).toBe(0);
    });

    test("mounts volumes in the sandbox and keeps their data when the container is removed", async () => {
      const source = join(workspace.directory, "volume");
      await mkdir(source);
      const volume = { source, mounted: false, readOnly: false, owned: true };
      const volumes = ["data", "a/b/data"].map((target) => ({ ...volume, target }));
      const spec = await shell("echo one > data/file && cat a/b/data/file && id -u", {
        volumes,
        user: config.otherUser.name,
      });
      // Non-root users must be able to reach the volume's path.
      await chmod(workspace.directory, 0o755);
      expect((await run(spec)).waitStatus).toBe(0);
      expect(await readOutput(spec, "stdout")).toBe(`one\n${config.otherUser.uid}\n`);
      await watched.runtime.remove(spec.id);
      expect(await readFile(join(source, "file"), "utf8")).toBe("one\n");
      expect((await stat(source)).uid).toBe(config.otherUser.uid);
    });

    test("rejects a missing or unmounted volume by name and leaks nothing", async () => {
      const volume = {
        source: join(workspace.directory, "missing"),
        readOnly: false,
        owned: true,
        target: "data",
      };
      for (const mounted of [false, true]) {
        const spec = await shell("true", { volumes: [{ ...volume, mounted }] });
        expect(await rejection(spec)).toMatchObject({
          code: "volume-unavailable",
          message: expect.stringContaining(volume.source),
        });
      }
    });

    test("mounts host and sandbox directories at the requested paths", async () => {
      const source = join(workspace.directory, "of the host");
      await mkdir(source);
      const host = { kind: "host", source, target: "a/host", readOnly: false, isMade: false } as const;
      const spec = await shell("echo one > a/host/file; echo two > own/file; cat cache/file");
      const path = { sandbox: spec.sandbox, path: "cache", target: "own", readOnly: false };
      expect((await run({ ...spec, mounts: [host, { kind: "sandbox", ...path }] })).waitStatus).toBe(0);
      expect(await readOutput(spec, "stdout")).toBe("two\n");
      expect(await readFile(join(source, "file"), "utf8")).toBe("one\n");
      const missing = { ...host, source: "/no/such/folder" };
      expect(await rejection(await shell("true", { mounts: [missing] }))).toMatchObject({
        code: "volume-unavailable",
        message: expect.stringContaining("/no/such/folder"),
      });
    });

    test("rejects a sandbox path that is a symlink out of the sandbox", async () => {
      const spec = await shell("true");
      await symlink("/etc", join(spec.sandbox, "out"));
      const mount = {
        kind: "sandbox",
        sandbox: spec.sandbox,
        path: "out",
        target: "in",
        readOnly: false,
      } as const;
      expect(await rejection({ ...spec, mounts: [mount] })).toMatchObject({ code: "volume-unavailable" });
    });

    test("sets rlimits", async () => {
      const rlimits = [
        { type: "RLIMIT_NOFILE", soft: "77", hard: "88" },
        { type: "RLIMIT_CORE", soft: "0", hard: "18446744073709551615" },
      ];
      const spec = await shell("ulimit -n; ulimit -Hn; ulimit -c; ulimit -Hc", { linux: { rlimits } });
      expect((await run(spec)).waitStatus).toBe(0);
      expect(await readOutput(spec, "stdout")).toBe("77\n88\n0\nunlimited\n");
    });

    test("enforces the pid limit", async () => {
      const limits = { cpuMillis: 100, cpuHard: false, memoryBytes: 0, pids: 20 };
      const spec = await shell("while sleep 60 & do :; done", { limits });
      expect((await run(spec)).waitStatus).not.toBe(0);
      expect(await readOutput(spec, "stderr")).toMatch(/fork/);
    });

    test("reports the exit code as a wait(2) status", async () => {
      const spec = await shell("exit 7");
      expect(await run(spec)).toEqual({
        id: spec.id,
        waitStatus: 7 * 256,
        outOfMemory: false,
        peakMemoryBytes: expect.any(Number),
      });
    });

    test("runs as the named user, with that user's groups", async () => {
      const spec = await shell("id -u; id -G", { user: config.otherUser.name });
      expect((await run(spec)).waitStatus).toBe(0);
      const [uid] = (await readOutput(spec, "stdout")).split("\n");
      expect(uid).toBe(`${config.otherUser.uid}`);
    });

    test("reports a container's disk usage inside and outside its sandbox", async () => {
      const beside = config.image().image === undefined ? "." : "/tmp";
      const spec = await shell(
        `head -c 3000000 /dev/zero >a; head -c 2000000 /dev/zero >${beside}/b; sleep 600`,
      );
      await watched.runtime.launch(spec);
      await eventually(async () => ((await watched.runtime.diskUsage?.(spec)) ?? 0) >= 5_000_000);
      expect(await watched.runtime.diskUsage?.(spec)).toBeLessThan(5_200_000);
      expect(await watched.runtime.inodeUsage?.(spec)).toSatisfy((inodes) => inodes > 1 && inodes < 1_000);
    });

    test("SIGTERM reaches every process of the container", async () => {
      const script =
        "(trap 'echo child; exit' TERM; echo up; while :; do sleep 0.1; done) & trap 'wait; exit 3' TERM; echo up; wait";
      const spec = await shell(script);
      await watched.runtime.launch(spec);
      await eventually(async () => (await readOutput(spec, "stdout")).split("up").length === 3);
      await watched.runtime.signal(spec.id, "SIGTERM");
      const exit = await watched.exitOf(spec.id);
      expect(exit.waitStatus).toBe(3 * 256);
      expect(await readOutput(spec, "stdout")).toContain("child");
    });

    test("SIGKILL kills a container that ignores SIGTERM, including its descendants", async () => {
      const spec = await shell("trap '' TERM; sleep 1234 & setsid sleep 1234 & echo up; wait; wait");
      await watched.runtime.launch(spec);
      await eventually(async () => (await readOutput(spec, "stdout")) === "up\n");
      await watched.runtime.signal(spec.id, "SIGTERM");
      await watched.runtime.signal(spec.id, "SIGKILL");
      expect((await watched.exitOf(spec.id)).waitStatus).toBe(SIGKILL);
      await eventually(async () => (await processesWith("sleep\x001234")) === 0);
    });

    test("signaling an exited container is not an error", async () => {
      const spec = await shell("exit 0");
      await run(spec);
      await watched.runtime.signal(spec.id, "SIGKILL");
      await watched.runtime.signal(newContainerId(), "SIGTERM");
      expect(watched.exits.filter((exit) => exit.id === spec.id)).toHaveLength(1);
    });

    test("signaling a container while its exit is processed is not an error", async () => {
      for (let round = 0; round < 5; round++) {
        const spec = await shell("exec sleep 1000");
        await watched.runtime.launch(spec);
        let isRemoved = false;
        const removeAfterExit = async () => {
          try {
            await watched.exitOf(spec.id);
            await watched.runtime.remove(spec.id);
          } finally {
            isRemoved = true;
          }
        };
        const killUntilRemoved = async () => {
          while (!isRemoved) {
            await watched.runtime.signal(spec.id, "SIGKILL");
            await nextTurn();
          }
        };
        await Promise.all([removeAfterExit(), ...Array.from({ length: 8 }, killUntilRemoved)]);
      }
    });

    test("kills background processes when the command exits", async () => {
      const spec = await shell("setsid sleep 4321 & exit 0");
      await run(spec);
      await eventually(async () => (await processesWith("sleep\x004321")) === 0);
    });

    test("reports an out-of-memory kill", async () => {
      const limits = { cpuMillis: 500, cpuHard: true, memoryBytes: 32 * 1024 * 1024 };
      const spec = await shell("x=$(head -c 200000000 /dev/zero | tr '\\0' 'x'); echo survived", { limits });
      const exit = await run(spec);
      expect(exit.outOfMemory).toBe(true);
      expect((exit.peakMemoryBytes ?? 0) / limits.memoryBytes).toBeCloseTo(1, 1);
      expect(exit.waitStatus).not.toBe(0);
    });

    test.runIf(HAS_MEMORY_CGROUP_V1)("counts the OOM kills that a container survives", async () => {
      const limits = { cpuMillis: 500, cpuHard: true, memoryBytes: 32 * 1024 * 1024 };
      const spec = await shell("dd if=/dev/zero of=/dev/null bs=200M count=1; exec sleep 600", { limits });
      const { pid } = await watched.runtime.launch(spec);
      await eventually(async () => watched.runtime.oomKills?.(spec.id) === 1);
      expect(await watched.runtime.inspect(spec.id, pid)).toBe("running");
      await watched.runtime.signal(spec.id, "SIGKILL");
      await watched.exitOf(spec.id);
    });

    test("raises and lowers a running container's memory limit", async () => {
      const spec = await shell(
        "while [ ! -e go ]; do sleep 0.05; done; x=$(head -c 40000000 /dev/zero | tr '\\0' x)",
        {
          limits: { cpuMillis: 500, cpuHard: true, memoryBytes: 16 * 1024 * 1024 },
        },
      );
      const { pid } = await watched.runtime.launch(spec);
      for (const megabytes of [400, 300]) {
        const limits = { cpuMillis: 1000, cpuHard: false, memoryBytes: megabytes * 1024 * 1024 };
        await watched.runtime.resize?.(spec.id, pid, limits);
      }
      expect((await watched.runtime.statistics?.(spec.id, pid))?.mem_limit_bytes).toBe(300 * 1024 * 1024);
      await writeFile(join(spec.sandbox, "go"), "");
      expect(await watched.exitOf(spec.id)).toMatchObject({ waitStatus: 0, outOfMemory: false });
    });

    test("rejects an unknown user and leaks nothing", async () => {
      const spec = await shell("true", { user: "no-such-user" });
      expect(await rejection(spec)).toMatchObject({
        code: "unknown-user",
        message: expect.stringContaining("no-such-user"),
      });
    });

    test("rejects a missing program and leaks nothing", async () => {
      for (const name of ["no-such-program", "/no/such/program", "/etc/passwd"]) {
        const spec = await workspace.spec({ ...config.image(), argv: [name] });
        expect(await rejection(spec)).toMatchObject({
          code: "command-not-found",
          message: expect.stringContaining(name),
        });
      }
    });

    test("rejects a duplicate container id and leaves the first container running", async () => {
      const spec = await shell("sleep 600");
      await watched.runtime.launch(spec);
      await expect(watched.runtime.launch(spec)).rejects.toMatchObject({ code: "launch-failed" });
      expect(await watched.runtime.list()).toContain(spec.id);
      await watched.runtime.signal(spec.id, "SIGKILL");
      expect((await watched.exitOf(spec.id)).waitStatus).toBe(SIGKILL);
    });

    test("a restarted agent recovers a running container and receives its exit", async () => {
      const spec = await shell("while [ ! -e go ]; do sleep 0.05; done; echo done; exit 5");
      const started = await watched.runtime.launch(spec);
      const other = await restart();
      expect(await other.runtime.recover(spec.id)).toEqual(started);
      expect(other.exits).toEqual([]);
      await writeFile(join(spec.sandbox, "go"), "");
      expect((await other.exitOf(spec.id)).waitStatus).toBe(5 * 256);
      expect(await readOutput(spec, "stdout")).toBe("done\n");
    });

    test("a restarted agent can signal a container without recovering it", async () => {
      const spec = await shell("exec sleep 600");
      await watched.runtime.launch(spec);
      const other = await restart();
      await other.runtime.signal(spec.id, "SIGKILL");
      expect((await watched.exitOf(spec.id)).waitStatus).toBe(SIGKILL);
    });

    test("reports whether a container is running without recovering it", async () => {
      const spec = await shell("while [ ! -e go ]; do sleep 0.05; done");
      const { pid } = await watched.runtime.launch(spec);
      const other = await restart();
      expect(await other.runtime.inspect(spec.id, pid)).toBe("running");
      await writeFile(join(spec.sandbox, "go"), "");
      await watched.exitOf(spec.id);
      expect(await other.runtime.inspect(spec.id, pid)).toBe("ended");
      expect(await other.runtime.inspect(newContainerId(), 0)).toBe("ended");
      expect(other.exits).toEqual([]);
    });

    test('recovering an unknown container returns "gone"', async () => {
      expect(await watched.runtime.recover(newContainerId())).toBe("gone");
    });

    test("containers survive a SIGKILL of the agent, and exits during the downtime are reported", async () => {
      const ended = await shell("sleep 0.3; dd if=/dev/zero of=/dev/null bs=20M count=1; exit 9");
      const killed = await shell("while :; do sleep 0.05; done");
      const going = await shell("trap 'exit 4' TERM; echo up; while :; do sleep 0.05; done");
      const pids = await launchInKilledAgent(config.plan(), [ended, killed, going]);
      expect(pids).toHaveLength(3);
      process.kill(pids[1] ?? 0, "SIGKILL");
      await new Promise((resolve) => setTimeout(resolve, 1500));
      const other = await restart();
      for (const spec of [ended, killed, going])
        expect(await other.runtime.recover(spec.id)).not.toBe("gone");
      expect((await other.exitOf(ended.id)).waitStatus).toBe(9 * 256);
      expect((await other.exitOf(ended.id)).peakMemoryBytes).toBeGreaterThan(20 * 1024 * 1024);
      expect((await other.exitOf(killed.id)).peakMemoryBytes).toBeLessThan(20 * 1024 * 1024);
      expect((await other.exitOf(killed.id)).waitStatus).toBe(SIGKILL);
      expect(other.exits.some((exit) => exit.id === going.id)).toBe(false);
      await eventually(async () => (await readOutput(going, "stdout")) === "up\n");
      await other.runtime.signal(going.id, "SIGTERM");
      expect((await other.exitOf(going.id)).waitStatus).toBe(4 * 256);
    });

    test("reports an out-of-memory kill that happened while the agent was down", async () => {
      const limits = { cpuMillis: 500, cpuHard: false, memoryBytes: 32 * 1024 * 1024 };
      const spec = await shell("sleep 0.5; x=$(head -c 200000000 /dev/zero | tr '\\0' 'x')", { limits });
      await launchInKilledAgent(config.plan(), [spec]);
      await new Promise((resolve) => setTimeout(resolve, 2500));
      const other = await restart();
      await other.runtime.recover(spec.id);
      expect((await other.exitOf(spec.id)).outOfMemory).toBe(true);
    });

    test("a stopped runtime reports no more exits", async () => {
      const spec = await shell("while [ ! -e go ]; do sleep 0.05; done");
      const first = await restart();
      await first.runtime.launch(spec);
      await first.runtime.stop();
      const second = await restart();
      await second.runtime.recover(spec.id);
      await writeFile(join(spec.sandbox, "go"), "");
      await second.exitOf(spec.id);
      expect(first.exits).toEqual([]);
    });

    test("remove is idempotent and keeps only the sandbox", async () => {
      const spec = await shell("echo kept");
      await run(spec);
      expect(await watched.runtime.list()).toContain(spec.id);
      await watched.runtime.remove(spec.id);
      await watched.runtime.remove(spec.id);
      expect(await watched.runtime.list()).toEqual([]);
      expect(await watched.runtime.recover(spec.id)).toBe("gone");
      expect(await readOutput(spec, "stdout")).toBe("kept\n");
    });

    test("remove kills a running container", async () => {
      const spec = await shell("trap '' TERM; while :; do sleep 1; done");
      const { pid } = await watched.runtime.launch(spec);
      await watched.runtime.remove(spec.id);
      await eventually(() => !processRuns(pid));
      expect(await watched.runtime.list()).toEqual([]);
    });

    test("reports the exits of 50 concurrent short-lived containers", async () => {
      const specs = await Promise.all(Array.from({ length: 50 }, (_, i) => shell(`echo ${i}; exit ${i}`)));
      await Promise.all(specs.map((spec) => watched.runtime.launch(spec)));
      for (const [i, spec] of specs.entries()) {
        expect((await watched.exitOf(spec.id)).waitStatus).toBe(i * 256);
        expect(await readOutput(spec, "stdout")).toBe(`${i}\n`);
      }
      expect(watched.exits.filter((exit) => specs.some((spec) => spec.id === exit.id))).toHaveLength(50);
    });
  });
}

/**
 * Launches the containers from a child process, then kills that process with SIGKILL.
 * @returns the containers' pids
 */
async function launchInKilledAgent(plan: RuntimePlan, specs: readonly ContainerSpec[]): Promise<number[]> {
  const file = join(import.meta.dirname, "agent-child.ts");
  const child = spawn(process.execPath, [file, JSON.stringify(plan), JSON.stringify(specs)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(child, "exit");
  const [output] = (await Promise.race([once(child.stdout, "data"), exited])) as [unknown];
  child.kill("SIGKILL");
  await exited;
  return JSON.parse(String(output)) as number[];
}

/** Counts the processes whose command line contains the text. */
async function processesWith(text: string): Promise<number> {
  const names = (await readdir("/proc")).filter((name) => /^\d+$/.test(name));
  const lines = await Promise.all(
    names.map((name) => readFile(`/proc/${name}/cmdline`, "latin1").catch(() => "")),
  );
  return lines.filter((line) => line.includes(text)).length;
}
