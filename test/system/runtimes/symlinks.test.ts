// While root prepares a task, no symlink in the sandbox, in a host path or in the image leads it elsewhere.
// Guards: access.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:fs";
import { appendFile, chmod, mkdir, mkdtemp, readdir, rename, stat, symlink } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import { fileSource } from "../../../src/agents/fetcher/file-source.ts";
import { sandboxFileSource } from "../../../src/agents/http/sandbox-files.ts";
import { openOutput } from "../../../src/agents/logs/output-file.ts";
import type { ContainerSpec, RuntimeName } from "../../../src/agents/runtime.ts";
import { type ContainerdDaemon, startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import type { Session } from "../../../src/agents/runtimes/containerd/session.ts";
import { pinSandbox, prepareMounts } from "../../../src/agents/runtimes/containerd/spec/mounts.ts";
import { withStdio } from "../../../src/agents/runtimes/containerd/stdio.ts";
import { pinsDirOf, removePins } from "../../../src/agents/runtimes/containerd/volumes/pins.ts";
import { ShimLauncher } from "../../../src/agents/runtimes/process/shim-launcher.ts";
import { linkMounts } from "../../../src/agents/runtimes/volumes.ts";
import { createHostSandboxes } from "../../../src/agents/sandboxes/host-sandboxes.ts";
import { nestedSandboxPath, sandboxPath } from "../../../src/agents/sandboxes/layout.ts";
import { openPlainFile } from "../../../src/agents/volumes/moves/block-digests.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { tarOf } from "../../support/archives.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { makeRuntime } from "./make-runtime.ts";
import { createWorkspace, newContainerId, readOutput, realClock, startWatched } from "./support.ts";

const NOBODY = { uid: 65_534, gid: 65_534, groups: [] };
const workspace = await createWorkspace();
const { directory } = workspace;
const image = join(directory, "image.tar");
const session = { directory, outputScript: "script" } as Session;
let daemon: ContainerdDaemon;

beforeAll(async () => {
  await ensurePrograms(["containerd", "runc", "busybox"]);
  await chmod(directory, 0o755);
  await buildBusyboxArchive(image, {}, [
    tarOf([{ path: "etc/hosts", type: "SymbolicLink", linkpath: "/home/created" }]),
  ]);
  daemon = await startContainerd({
    directory: join(directory, "daemon"),
    logger: silentLogger,
    clock: realClock,
  });
});

afterAll(async () => {
  await daemon.stop();
  await workspace.remove();
});

async function boundSpec(changes: Partial<ContainerSpec> = {}): Promise<ContainerSpec> {
  const namespace = { name: "lab", policy: DEFAULT_WORKLOAD_POLICY };
  const spec = await workspace.spec({
    argv: ["/bin/sh", "-c", "touch file && stat -c %u:%a ."],
    user: "nobody",
    policy: { namespace, boundUser: "nobody", violation: null, hostPaths: [], clusterRanges: [] },
    ...changes,
  });
  await createHostSandboxes(directory).create(relative(directory, spec.sandbox), "nobody", true);
  onTestFinished(() => removePins(pinsDirOf(session, spec.id)));
  return spec;
}

/** A task of a pod, in no namespace. */
async function nestedSpec(changes: Partial<ContainerSpec> = {}): Promise<ContainerSpec> {
  const [sandboxes, id] = [createHostSandboxes(directory), newContainerId()];
  const pod = sandboxPath("S", "F", "E", newContainerId());
  await sandboxes.create(pod, "nobody");
  const sandbox = await sandboxes.create(nestedSandboxPath(pod, id), "nobody");
  onTestFinished(() => removePins(pinsDirOf(session, id)));
  const argv = ["/bin/sh", "-c", "touch file && stat -c %u:%a ."];
  return await workspace.spec({ id, sandbox, argv, user: "65534:65534", ...changes });
}

async function outputOf(name: RuntimeName, spec: ContainerSpec): Promise<string> {
  const { runtime, exitOf } = await startWatched(
    makeRuntime({ name, directory: join(directory, name), address: daemon.address }),
  );
  try {
    await runtime.launch(spec);
    await exitOf(spec.id);
    await runtime.remove(spec.id);
  } finally {
    await runtime.stop();
  }
  return (await readOutput(spec, "stdout")).trim();
}

async function replaceWithLink(path: string, target: string): Promise<void> {
  await rename(path, `${path}.old`);
  await symlink(target, path);
}

function sharedMount({ sandbox }: ContainerSpec) {
  return { kind: "sandbox", sandbox, path: "shared", target: "/shared", readOnly: false } as const;
}

test("a bound user's process gets its sandbox only when it starts", async () => {
  const spec = await boundSpec();
  expect((await stat(spec.sandbox)).uid).toBe(0);
  expect(await outputOf("process", spec)).toBe("65534:700");
});

test("a container's output does not follow a symlink that appears during the launch", async () => {
  const [spec, outside] = [await nestedSpec(), await mkdtemp(join(directory, "outside"))];
  await appendFile(join(spec.sandbox, "stdout"), "");
  await withStdio(session, spec, async ({ stdout }) => {
    await replaceWithLink(join(spec.sandbox, "stdout"), join(outside, "file"));
    await appendFile(`${new URL(stdout).searchParams.get("script")}/stdout`, "output");
  });
  expect(await readdir(outside)).toEqual([]);
});

test("nor does a plain process's output", async () => {
  const [spec, outside] = [await nestedSpec(), await mkdtemp(join(directory, "outside"))];
  const spy = vi.spyOn(ShimLauncher.prototype, "launch");
  spy.mockImplementation(async function (this: ShimLauncher, launch) {
    spy.mockRestore();
    await replaceWithLink(join(spec.sandbox, "stderr"), join(outside, "file"));
    await this.launch(launch);
  });
  expect(await outputOf("process", spec)).toBe("65534:755");
  expect(await readdir(spec.sandbox)).toContain("stderr.old");
  expect(await readdir(outside)).toEqual([]);
});

test("nor does a volume in the sandbox", async () => {
  const spec = await nestedSpec();
  const [mount] = await prepareMounts(session, { ...spec, mounts: [sharedMount(spec)] }, NOBODY);
  await replaceWithLink(join(spec.sandbox, "shared"), directory);
  expect(await readdir(mount?.source ?? "")).toEqual([]);
});

test("nor does a nested sandbox", async () => {
  const spec = await nestedSpec();
  const source = await pinSandbox(session, spec);
  await replaceWithLink(spec.sandbox, directory);
  expect(await readdir(source)).toEqual([]);
});

test("nor does a host mount, and the mounts below it stay on the host", async () => {
  const allowed = await mkdtemp(join(directory, "allowed"));
  const source = join(allowed, "data");
  execFileSync("mount", ["-t", "tmpfs", "--make-shared", "tmpfs", allowed]);
  onTestFinished(() => void execFileSync("umount", ["--lazy", allowed]));
  await mkdir(join(source, "disk"), { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "tmpfs", join(source, "disk")]);
  await appendFile(join(source, "disk/file"), "");
  const namespace = { name: "lab", policy: { ...DEFAULT_WORKLOAD_POLICY, hostMounts: [directory] } };
  const spec = await nestedSpec({
    image,
    argv: ["/bin/ls", "/data/disk"],
    policy: { namespace, violation: null, hostPaths: [source, image], clusterRanges: [] },
    mounts: [{ kind: "host", source, target: "/data", readOnly: false, isMade: true }],
  });
  expect(await outputOf("containerd", spec)).toBe("file");
  const [mount] = await prepareMounts(session, spec, NOBODY);
  await replaceWithLink(source, directory);
  expect(await readdir(`${mount?.source}/disk`)).toEqual(["file"]);
  await removePins(pinsDirOf(session, spec.id));
  expect(await readdir(`${source}.old/disk`)).toEqual(["file"]);
});

test.each([
  ["process", {}],
  ["containerd", { image }],
] as const)("the %s runtime uses a nested sandbox only inside its parent's", async (name, changes) => {
  expect(await outputOf(name, await nestedSpec(changes))).toBe("65534:755");
  const [spec, outside] = [await nestedSpec(changes), await mkdtemp(join(directory, "outside"))];
  await mkdir(join(outside, spec.id));
  await replaceWithLink(dirname(spec.sandbox), outside);
  await expect(outputOf(name, spec)).rejects.toThrow("out of the parent container's sandbox");
  expect(await readdir(join(outside, spec.id))).toEqual([]);
});

test("a file that has a sandbox's path in another mount namespace is not served, moved or rotated", async () => {
  const [{ id, sandbox }, outside] = [await nestedSpec(), await mkdtemp(join(directory, "outside"))];
  const [pod, stdout] = [join(sandbox, "../.."), join(sandbox, "stdout")];
  await mkdir(join(outside, "containers", id), { recursive: true });
  await appendFile(join(outside, "containers", id, "stdout"), "private");
  const other = spawn("unshare", [
    "--mount",
    "sh",
    "-c",
    'mount --bind "$0" "$1" && echo && read -r _',
    outside,
    pod,
  ]);
  onTestFinished(() => void other.stdin.end());
  await once(other.stdout, "data");
  await replaceWithLink(sandbox, `/proc/${other.pid}/root${sandbox}`);
  expect.soft(await sandboxFileSource(directory).open(stdout)).toMatchObject({ ok: false });
  const path = `containers/${id}/stdout`;
  const original = await openPlainFile(outside, path, constants.O_RDONLY);
  expect(await original?.readFile("utf8").finally(() => original.close())).toBe("private");
  expect.soft(await openPlainFile(pod, path, constants.O_RDONLY)).toBeUndefined();
  expect(() => openOutput(stdout, constants.O_RDONLY)).toThrow("is a link");
});

test("a container with a terminal has its output, and its volume in the sandbox is private", async () => {
  const spec = await boundSpec({ image, terminal: { rows: 24, columns: 80 }, workingFolder: "/shared" });
  expect(await outputOf("containerd", { ...spec, mounts: [sharedMount(spec)] })).toBe("65534:700");
});

test("an image's symlink creates no mount point in a host mount", async () => {
  const source = await mkdtemp(join(directory, "homes"));
  const spec = await boundSpec({
    image,
    mounts: [{ kind: "host", source, target: "/home", readOnly: false, isMade: false }],
  });
  expect(await outputOf("containerd", spec)).toBe("65534:700");
  expect(await readdir(source)).toEqual([]);
});

function withoutRoot(hostMounts: readonly string[]) {
  const namespace = {
    name: "lab",
    policy: { ...DEFAULT_WORKLOAD_POLICY, root: "none", hostMounts },
  } as const;
  return { namespace, violation: null, hostPaths: hostMounts, clusterRanges: [] };
}

test("nor does a container that may not be root get a file there", async () => {
  const source = await mkdtemp(join(directory, "homes"));
  const home = { kind: "host", source, target: "/home", readOnly: false, isMade: false } as const;
  const run = async (inner: Required<ContainerSpec>["mounts"][number]) =>
    await outputOf(
      "containerd",
      await nestedSpec({ image, policy: withoutRoot([source, image]), mounts: [home, inner] }),
    );
  expect(await run({ ...home, target: "/home/directory" })).toBe("65534:755");
  expect(await readdir(source)).toEqual(["directory"]);
  await expect(run({ ...home, source: image, target: "/home/file" })).rejects.toThrow(
    "inside a writable host mount",
  );
  const mounts = [
    { ...home, readOnly: true },
    { ...home, source: image, target: "/home/directory/file" },
  ];
  execFileSync("mount", ["-t", "tmpfs", "tmpfs", join(source, "directory")]);
  onTestFinished(() => void execFileSync("umount", ["--lazy", join(source, "directory")]));
  const spec = await nestedSpec({ image, policy: withoutRoot([source, image]), mounts });
  await expect(outputOf("containerd", spec)).rejects.toThrow("inside a writable host mount");
});

test("a user's fetch checks the file that it has opened", async () => {
  const allowed = join(directory, "fetched");
  await mkdir(allowed);
  for (const file of [`${allowed}/file`, `${allowed}-not`]) await appendFile(file, "content");
  await symlink("file", `${allowed}/link`);
  const { signal } = new AbortController();
  const read = async () =>
    await text((await fileSource(`${allowed}/link`, "nobody", withoutRoot([allowed]), signal)).content);
  expect(await read()).toBe("content");
  await replaceWithLink(`${allowed}/link`, `${allowed}-not`);
  await expect(read()).rejects.toThrow("out of the allowed directories");
});

test("a resize reaches a plain process's terminal, whatever its stdin has become", async () => {
  const { runtime, exitOf } = await startWatched(
    makeRuntime({ name: "process", directory: join(directory, "process"), address: daemon.address }),
  );
  onTestFinished(() => runtime.stop());
  const argv = ["/bin/sh", "-c", "exec </dev/null; echo ready; head -n 1 /dev/tty; stty -F /dev/tty size"];
  const spec = await nestedSpec({ argv, terminal: { rows: 24, columns: 80 } });
  const { pid } = await runtime.launch(spec);
  await expect.poll(() => readOutput(spec, "stdout"), { timeout: 20_000 }).toContain("ready");
  const input = runtime.terminalInput?.(spec.id, pid);
  await input?.resize({ rows: 44, columns: 102 });
  input?.stdin.end("\r");
  await exitOf(spec.id);
  await runtime.remove(spec.id);
  expect(await readOutput(spec, "stdout")).toContain("44 102");
});

test.each([
  ["process", {}],
  ["containerd", { image }],
] as const)(
  "the %s runtime uses a nested sandbox in a pod's volume at `containers`",
  async (name, changes) => {
    const [sandboxes, path] = [createHostSandboxes(directory), sandboxPath("S", "F", name, newContainerId())];
    const [source, spec] = [await mkdtemp(join(directory, "volume")), await nestedSpec(changes)];
    const mounts = [{ kind: "host", source, target: "containers", readOnly: false, isMade: false }] as const;
    const pod = { ...spec, sandbox: await sandboxes.create(path, null), mounts };
    await linkMounts(pod, undefined);
    await sandboxes.trustPodVolume?.(pod);
    const create = () => sandboxes.create(nestedSandboxPath(path, spec.id), "nobody");
    expect(await outputOf(name, { ...spec, sandbox: await create() })).toBe("65534:755");
    await replaceWithLink(join(source, spec.id), directory);
    await expect(create()).rejects.toThrow("out of the parent container's sandbox");
    await sandboxes.remove(path);
    await expect(readdir(dirname(pod.sandbox))).rejects.toThrow("ENOENT");
    expect(await readdir(join(source, `${spec.id}.old`))).toContain("file");
  },
);
