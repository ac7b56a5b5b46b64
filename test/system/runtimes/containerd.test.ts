// Guards: access.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ContainerSpec } from "../../../src/agents/runtime.ts";
import { createContainer, deleteContainer } from "../../../src/agents/runtimes/containerd/client/methods.ts";
import { createContainerdRuntime } from "../../../src/agents/runtimes/containerd/containerd-runtime.ts";
import { listAgentContainers } from "../../../src/agents/runtimes/containerd/containers.ts";
import { type ContainerdDaemon, startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import { openSession } from "../../../src/agents/runtimes/containerd/session.ts";
import { MAX_MESSAGE_BYTES, OUTPUT_BLOCK_BYTES } from "../../../src/agents/runtimes/limits.ts";
import { readStat } from "../../../src/agents/runtimes/proc.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { describeRuntime } from "./conformance.ts";
import { makeRuntime } from "./make-runtime.ts";
import {
  createWorkspace,
  eventually,
  newContainerId,
  processRuns,
  readOutput,
  realClock,
  startWatched,
  type Workspace,
} from "./support.ts";

const run = promisify(execFile);
const directory = await mkdtemp(join(tmpdir(), "tepui-ctd-"));
const image = join(directory, "a folder to be made", "busybox.tar");
const common = { directory: join(directory, "daemon"), logger: silentLogger, clock: realClock };
/** While the file `barrier-COMMAND` exists, that command of runc waits. It fails if the file is emptied. */
const barrier = join(directory, "barrier");
let daemon: ContainerdDaemon;

beforeAll(async () => {
  await ensurePrograms(["containerd", "runc", "busybox"]);
  await buildBusyboxArchive(image);
  await standInForNewerRunc(join(directory, "bin"));
  daemon = await startContainerd(common);
});

afterAll(async () => {
  await daemon.stop();
  await rm(directory, { recursive: true });
});

const plan = () =>
  ({ name: "containerd", directory: join(directory, "books"), address: daemon.address }) as const;

describeRuntime({
  title: "containerd runtime",
  plan,
  image: () => ({ image }),
  otherUser: { name: "nobody", uid: 65534 },
});

describe("containerd", () => {
  let workspace: Workspace;
  beforeAll(async () => {
    workspace = await createWorkspace();
  });
  afterAll(() => workspace.remove());

  test("keeps containers paused across a restart, and resumes them to kill or remove them", async () => {
    const first = await startWatched(makeRuntime(plan()));
    const launchPaused = async () => {
      const spec = await workspace.spec({ image, argv: ["/bin/sh", "-c", "exec sleep 1000"] });
      await first.runtime.launch(spec);
      await first.runtime.controls?.(spec.id)?.pause();
      return spec;
    };
    const [recovered, orphan] = [await launchPaused(), await launchPaused()];
    await first.runtime.stop();
    const { runtime, exitOf } = await startWatched(makeRuntime(plan()));
    await runtime.recover(recovered.id);
    const exec = { ...recovered, id: newContainerId(), inside: recovered.id, io: { terminal: null } };
    await expect(runtime.launch(exec)).rejects.toThrow(/paused/);
    await runtime.signal(recovered.id, "SIGKILL");
    expect((await exitOf(recovered.id)).waitStatus).toBe(9);
    for (const { id } of [recovered, orphan]) await runtime.remove(id);
    expect(await runtime.list()).toEqual([]);
    await runtime.stop();
  });

  test("recovers running, paused and exited containers whose shims do not respond", async () => {
    const first = await startWatched(makeRuntime(plan()));
    const launch = async () => {
      const spec = await workspace.spec({ image, argv: ["/bin/sleep", "1000"] });
      const { pid } = await first.runtime.launch(spec);
      return { id: spec.id, pid, shim: assertDefined(await readStat(pid), "the process").parent };
    };
    const all = [await launch(), await launch(), await launch()] as const;
    const [running, paused, exited] = all;
    await first.runtime.controls?.(paused.id)?.pause();
    await first.runtime.stop();
    const { runtime, exitOf, exits } = await startWatched(makeRuntime(plan()));
    for (const { shim } of all) process.kill(shim, "SIGSTOP");
    process.kill(exited.pid, "SIGKILL");
    // A removal would wait for the shims.
    const recovering = Promise.all(all.map(({ id }) => runtime.recover(id)));
    await Promise.race([recovering, sleep(20_000, undefined, { ref: false })]).finally(() => {
      for (const { shim } of all) process.kill(shim, "SIGCONT");
    });
    expect(await recovering).toEqual(all.map(({ id, pid }) => ({ id, pid })));
    expect((await exitOf(exited.id)).waitStatus).toBe(9);
    const check = await workspace.spec({ image, argv: ["/bin/true"], inside: paused.id });
    await expect(runtime.launch(check)).rejects.toThrow(/paused/);
    await runtime.controls?.(paused.id)?.resume();
    await runtime.launch(check);
    await runtime.remove(check.id);
    await runtime.controls?.(running.id)?.pause();
    await expect(runtime.launch({ ...check, inside: running.id })).rejects.toThrow(/paused/);
    expect(processRuns(running.pid)).toBe(true);
    expect(exits.map(({ id }) => id)).not.toContain(running.id);
    for (const { id } of all) await runtime.remove(id);
    await runtime.stop();
  });

  test.each([
    ["exec", { io: { terminal: null } }],
    ["exec with a terminal", { io: { terminal: { rows: 24, columns: 80 } } }],
    ["check", {}],
  ])(
    "keeps a container whose %s was starting when the agent was killed, and removes that process",
    async (_, streams) => {
      const outer = await workspace.spec({ image, argv: ["/bin/sleep", "1000"] });
      const argv = ["/bin/sh", "-c", ": > started; exec sleep 4321"];
      const inner = { ...outer, id: newContainerId(), argv, inside: outer.id, ...streams };
      await rm(await killAgentDuring("exec", [outer, inner]));
      await eventually(() => existsSync(join(outer.sandbox, "started")));
      const { runtime, exitOf } = await startWatched(makeRuntime(plan()));
      const found = await Promise.all([runtime.recover(outer.id), runtime.recover(inner.id, outer.id)]);
      expect(found).toMatchObject([{ id: outer.id }, "gone"]);
      const check = {
        ...outer,
        id: newContainerId(),
        argv: ["/bin/sh", "-c", "ps > list"],
        inside: outer.id,
      };
      await runtime.launch(check);
      await exitOf(check.id);
      const processes = await readFile(join(outer.sandbox, "list"), "utf8");
      expect([processes.includes("sleep 1000"), processes.includes("sleep 4321")]).toEqual([true, false]);
      expect(await readdir(join(plan().directory, "pipes"))).not.toContain(inner.id);
      for (const { id } of [check, outer]) await runtime.remove(id);
      await runtime.stop();
    },
  );

  test("ends a container that turns out not to have started after its agent was killed", async () => {
    const spec = await workspace.spec({ image, argv: ["/bin/sleep", "1000"] });
    const file = await killAgentDuring("start", [spec]);
    const { runtime, exitOf } = await startWatched(makeRuntime(plan()));
    const found = await runtime.recover(spec.id);
    await writeFile(file, "");
    expect(found).toMatchObject({ id: spec.id });
    expect((await exitOf(spec.id)).waitStatus).toBe(9);
    await rm(file);
    await runtime.remove(spec.id);
    await runtime.stop();
  });

  test("tells every reader of an exiting container's files that it is not running", async () => {
    const { runtime } = await startWatched(makeRuntime(plan()));
    const files = runtime.files?.();
    const readUntilRefused = async (container: string) => {
      while (files) await files.withTree({ container }, () => sleep(5));
    };
    for (let round = 0; round < 3; round++) {
      const spec = await workspace.spec({ image, argv: ["/bin/sh", "-c", "sleep 0.1"] });
      await runtime.launch(spec);
      const readers = Array.from({ length: 8 }, () =>
        readUntilRefused(spec.id).catch((error) => error.message),
      );
      const messages = new Set(await Promise.all(readers));
      await runtime.remove(spec.id);
      expect([...messages]).toEqual([`the container ${spec.id} is not running`]);
    }
    await runtime.stop();
  });

  test("prunes unused images and imports them again on demand", async () => {
    const first = await startWatched(makeRuntime(plan()));
    const spec = await workspace.spec({ image, argv: ["/bin/sh", "-c", "exec sleep 1000"] });
    await first.runtime.launch(spec);
    await first.runtime.stop();
    const watched = await startWatched(makeRuntime(plan()));
    expect(await watched.runtime.pruneImages?.([])).toEqual([]);
    await watched.runtime.remove(spec.id);
    expect(await watched.runtime.pruneImages?.([])).toEqual([expect.stringContaining("tepui.archive/")]);
    const again = await workspace.spec({ image, argv: ["/bin/true"] });
    await watched.runtime.launch(again);
    expect(await watched.exitOf(again.id)).toMatchObject({ waitStatus: 0 });
    expect(await watched.runtime.pruneImages?.([])).toEqual([]);
    await watched.runtime.remove(again.id);
    await watched.runtime.stop();
  });

  test("keeps stdin open across clients and an agent restart until it is closed", async () => {
    const first = await startWatched(makeRuntime(plan()));
    const spec = await workspace.spec({
      image,
      hasInput: true,
      argv: ["/bin/sh", "-c", "cat; echo end >&2"],
    });
    const { pid } = await first.runtime.launch(spec);
    first.runtime.terminalInput?.(spec.id, pid)?.stdin.end("one\n");
    await eventually(async () => (await readOutput(spec, "stdout")) === "one\n");
    await first.runtime.stop();
    const { runtime, exitOf } = await startWatched(makeRuntime(plan()));
    await runtime.recover(spec.id);
    const input = runtime.terminalInput?.(spec.id, pid);
    input?.stdin.end("two\n");
    await input?.close?.();
    expect(await exitOf(spec.id)).toMatchObject({ waitStatus: 0 });
    expect([await readOutput(spec, "stdout"), await readOutput(spec, "stderr")]).toEqual([
      "one\ntwo\n",
      "end\n",
    ]);
    await runtime.remove(spec.id);
    await runtime.stop();
  });

  test("gives an exec its own directory and capabilities, and retains its last output for a late reader", async () => {
    const { runtime, exitOf } = await startWatched(makeRuntime(plan()));
    const outer = await workspace.spec({ image, argv: ["/bin/sleep", "1000"] });
    await runtime.launch(outer);
    const script = "pwd; grep CapEff /proc/self/status; head -c 250000 /dev/zero";
    const inner = await workspace.spec({ image, argv: ["/bin/sh", "-c", script], inside: outer.id });
    await runtime.launch({
      ...inner,
      workingFolder: "/bin",
      hasAllCapabilities: true,
      io: { terminal: null },
    });
    await exitOf(inner.id);
    const output = Buffer.concat((await runtime.streams?.(inner.id)?.stdout.toArray()) ?? []);
    for (const { id } of [inner, outer]) await runtime.remove(id);
    await runtime.stop();
    const all = /CapBnd:(.*)/.exec(await readFile("/proc/self/status", "utf8"))?.[1];
    expect(output.subarray(0, -250_000).toString()).toBe(`/bin\nCapEff:${all}\n`);
  });

  test("mounts the sandbox as working directory and hides the host's files", async () => {
    const watched = await startWatched(makeRuntime(plan()));
    const spec = await workspace.spec({
      image,
      argv: ["/bin/sh", "-c", "pwd; ls -d /work /home /boot; echo $$"],
    });
    await watched.runtime.launch(spec);
    await watched.exitOf(spec.id);
    expect(await readOutput(spec, "stdout")).toBe("/mnt/mesos/sandbox\n1\n");
    await watched.runtime.remove(spec.id);
    await watched.runtime.stop();
  });

  test("mounts volumes at absolute paths and read-only", async () => {
    const watched = await startWatched(makeRuntime(plan()));
    const source = join(workspace.directory, "volume");
    await mkdir(source);
    await writeFile(join(source, "file"), "data\n");
    const volume = { source, mounted: false, owned: false };
    const spec = await workspace.spec({
      image,
      argv: ["/bin/sh", "-c", "cat /srv/data/file; echo x >> /srv/data/file; echo y >> ro/file; cat ro/file"],
      volumes: [
        { ...volume, target: "/srv/data", readOnly: false },
        { ...volume, target: "ro", readOnly: true },
      ],
    });
    await watched.runtime.launch(spec);
    expect((await watched.exitOf(spec.id)).waitStatus).toBe(0);
    expect(await readOutput(spec, "stdout")).toBe("data\ndata\nx\n");
    expect(await readOutput(spec, "stderr")).toContain("Read-only file system");
    await watched.runtime.remove(spec.id);
    await watched.runtime.stop();
  });

  test("counts output that is dropped on a full disk and keeps the container running", async () => {
    const watched = await startWatched(makeRuntime(plan()));
    const script = "head -c 3000000 /dev/zero; echo more >&2; exit 5";
    const spec = await workspace.spec({ image, argv: ["/bin/sh", "-c", script] });
    await run("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", spec.sandbox]);
    try {
      await watched.runtime.launch(spec);
      expect((await watched.exitOf(spec.id)).waitStatus).toBe(5 * 256);
      const notice = /at least (\d+) bytes of output are missing here\]\n$/.exec(
        await readOutput(spec, "stdout"),
      );
      expect(Number(notice?.[1])).toBeGreaterThan(3_000_000 - 1024 * 1024 - OUTPUT_BLOCK_BYTES);
      await watched.runtime.remove(spec.id);
    } finally {
      await run("umount", [spec.sandbox]);
    }
    await watched.runtime.stop();
  });

  test("rejects a missing image or archive by name and leaks nothing", async () => {
    const watched = await startWatched(makeRuntime(plan()));
    const registry = createServer((_request, response) => void response.writeHead(404).end());
    await once(registry.listen(0, "127.0.0.1"), "listening");
    const reference = `127.0.0.1:${(registry.address() as AddressInfo).port}/no-such-image`;
    for (const [missing, advice] of [
      [reference, `${reference}:latest`],
      ["/no/such/image.tar", "/no/such/image.tar"],
    ] as const) {
      const spec = await workspace.spec({ image: missing, argv: ["true"] });
      await expect(watched.runtime.launch(spec)).rejects.toMatchObject({
        code: "image-not-found",
        message: expect.stringContaining(advice),
      });
      expect(await watched.runtime.list()).toEqual([]);
    }
    registry.close();
    await watched.runtime.stop();
  });

  test("rejects an invalid archive and names it", async () => {
    const watched = await startWatched(makeRuntime(plan()));
    const spec = await workspace.spec({ image: "/etc/passwd", argv: ["true"] });
    await expect(watched.runtime.launch(spec)).rejects.toMatchObject({
      code: "image-unusable",
      message: expect.stringContaining("/etc/passwd"),
    });
    await watched.runtime.stop();
  });

  test("lists containers that exceed the size of one message", async () => {
    const { address } = daemon;
    const stateDir = join(workspace.directory, "many");
    const registries = { hostsDir: "/none", dockerConfig: null };
    const place = { address, namespace: "tepui", snapshotter: undefined, directory: stateDir };
    const session = await openSession({ ...place, registries, isolation: {}, logger: silentLogger });
    const ids = ["a", "b", "c", "d", "e"];
    const spec = { typeUrl: "test", value: Buffer.alloc(MAX_MESSAGE_BYTES / 4) };
    const common = { labels: { "tepui.agent": session.agentKey }, runtime: { name: "none" }, spec };
    for (const id of ids) await session.connection.call(createContainer, { container: { id, ...common } });
    expect(await listAgentContainers(session)).toEqual(ids);
    for (const id of ids) await session.connection.call(deleteContainer, { id });
    session.connection.close();
  });

  test("suggests how to install containerd if it is unavailable", async () => {
    const runtime = createContainerdRuntime({ ...common, address: "/no/such/containerd.sock" });
    await expect(runtime.start(() => undefined)).rejects.toMatchObject({
      code: "unavailable",
      message: expect.stringContaining("apt-get install --no-remove containerd"),
    });
  });

  test("reuses a daemon that is already running in its directory", async () => {
    expect((await startContainerd(common)).pid).toBe(daemon.pid);
  });

  test("reports exits that happened while containerd was down", async () => {
    const watched = await startWatched(makeRuntime(plan()));
    const script = (code: number) => `while [ ! -e go ]; do sleep 0.05; done; exit ${code}`;
    const specs = await Promise.all(
      [3, 4, 5].map((code) => workspace.spec({ image, argv: ["/bin/sh", "-c", script(code)] })),
    );
    const [first, second, third] = specs as [ContainerSpec, ContainerSpec, ContainerSpec];
    const { pid } = await watched.runtime.launch(first);
    const shim = (await readStat(pid))?.parent ?? 0;
    await watched.runtime.launch(second);
    await watched.runtime.launch(third);
    await daemon.kill();
    for (const { sandbox } of [first, second]) await writeFile(join(sandbox, "go"), "");
    const stateFile = join(plan().directory, `${first.id}.json`);
    await eventually(async () => (await readFile(stateFile, "utf8")).includes("ended"));
    await deleteShim(first.id, shim);
    daemon = await startContainerd(common);
    for (const [code, spec] of [
      [3, first],
      [4, second],
    ] as const) {
      expect((await watched.exitOf(spec.id)).waitStatus).toBe(code * 256);
    }
    await writeFile(join(third.sandbox, "go"), "");
    expect((await watched.exitOf(third.id)).waitStatus).toBe(5 * 256);
    for (const { id } of specs) await watched.runtime.remove(id);
    expect(watched.exits).toHaveLength(3);
    await watched.runtime.stop();
  });

  test("reports an exit that happened while both containerd and the agent were down", async () => {
    const before = await startWatched(makeRuntime(plan()));
    const script = "while [ ! -e go ]; do sleep 0.05; done; exit 3";
    const spec = await workspace.spec({ image, argv: ["/bin/sh", "-c", script] });
    const { pid } = await before.runtime.launch(spec);
    const shim = (await readStat(pid))?.parent ?? 0;
    await before.runtime.stop();
    await daemon.kill();
    await writeFile(join(spec.sandbox, "go"), "");
    const stateFile = join(plan().directory, `${spec.id}.json`);
    await eventually(async () => (await readFile(stateFile, "utf8")).includes("ended"));
    await deleteShim(spec.id, shim);
    daemon = await startContainerd(common);
    const after = await startWatched(makeRuntime(plan()));
    await after.runtime.recover(spec.id);
    expect((await after.exitOf(spec.id)).waitStatus).toBe(3 * 256);
    await after.runtime.remove(spec.id);
    await after.runtime.stop();
  });
});

/** Launches the containers in an agent, and kills it when runc gets the command. Returns that command's barrier. */
async function killAgentDuring(command: string, specs: readonly ContainerSpec[]): Promise<string> {
  const file = `${barrier}-${command}`;
  await writeFile(file, "");
  const args = [plan(), specs].map((each) => JSON.stringify(each));
  const agent = spawn(process.execPath, [join(import.meta.dirname, "agent-child.ts"), ...args]);
  await eventually(async () => (await readFile(file, "utf8")) !== "");
  agent.kill("SIGKILL");
  await once(agent, "exit");
  return file;
}

/**
 * Emulates containerd 1.7 and later, which at startup deletes the shim of an exited container. That version cannot be
 * installed here.
 */
async function deleteShim(id: string, shim: number): Promise<void> {
  const bundle = join(common.directory, "state/io.containerd.runtime.v2.task/tepui", id);
  process.kill(shim, "SIGKILL");
  await run("umount", [join(bundle, "rootfs")]);
  await rm(bundle, { recursive: true });
}

/**
 * Emulates runc 1.2 and later, which ignores `kill --all` and cannot be installed here. The wrapper comes first in the
 * PATH of the daemon and its shims.
 */
async function standInForNewerRunc(dir: string): Promise<void> {
  const { stdout } = await run("/bin/sh", ["-c", "PATH=$PATH:/usr/sbin:/sbin command -v runc"]);
  const script = `#!/bin/sh
for word; do
  shift
  file="${barrier}-$word"
  [ ! -e "$file" ] || echo reached > "$file"
  while [ -s "$file" ]; do sleep 0.02; done
  [ ! -e "$file" ] || exit 1
  [ "$word" = --all ] || set -- "$@" "$word"
done
exec ${stdout.trim()} "$@"
`;
  await mkdir(dir);
  await writeFile(join(dir, "runc"), script, { mode: 0o755 });
  process.env.PATH = `${dir}:${process.env.PATH}`;
}
