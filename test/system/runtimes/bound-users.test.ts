// While root prepares a bound user's task, no symlink in the sandbox or in the image leads it elsewhere.
import { appendFile, chmod, mkdtemp, readdir, rename, stat, symlink } from "node:fs/promises";
import { join, relative } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import type { ContainerSpec, RuntimeName } from "../../../src/agents/runtime.ts";
import { type ContainerdDaemon, startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import type { Session } from "../../../src/agents/runtimes/containerd/session.ts";
import { prepareMounts } from "../../../src/agents/runtimes/containerd/spec/mounts.ts";
import { withStdio } from "../../../src/agents/runtimes/containerd/stdio.ts";
import { pinsDirOf, removePins } from "../../../src/agents/runtimes/containerd/volumes/pins.ts";
import { createHostSandboxes } from "../../../src/agents/sandboxes/host-sandboxes.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { tarOf } from "../../support/archives.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { makeRuntime } from "./make-runtime.ts";
import { createWorkspace, readOutput, realClock, startWatched } from "./support.ts";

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

async function outputOf(name: RuntimeName, spec: ContainerSpec): Promise<string> {
  const { runtime, exitOf } = await startWatched(
    makeRuntime({ name, directory: join(directory, name), address: daemon.address }),
  );
  onTestFinished(() => runtime.stop());
  await runtime.launch(spec);
  await exitOf(spec.id);
  await runtime.remove(spec.id);
  return (await readOutput(spec, "stdout")).trim();
}

async function replaceWithLink(path: string, target: string): Promise<void> {
  await rename(path, `${path}.old`);
  await symlink(target, path);
}

function sharedMount({ sandbox }: ContainerSpec) {
  return { kind: "sandbox", sandbox, path: "shared", target: "/shared", readOnly: false } as const;
}

test("a process gets its sandbox only when it starts", async () => {
  const spec = await boundSpec();
  expect((await stat(spec.sandbox)).uid).toBe(0);
  expect(await outputOf("process", spec)).toBe("65534:700");
});

test("a container's output does not follow a symlink that appears during the launch", async () => {
  const [spec, outside] = [await boundSpec(), await mkdtemp(join(directory, "outside"))];
  await appendFile(join(spec.sandbox, "stdout"), "");
  await withStdio(session, spec, async ({ stdout }) => {
    await replaceWithLink(join(spec.sandbox, "stdout"), join(outside, "file"));
    await appendFile(`${new URL(stdout).searchParams.get("script")}/stdout`, "output");
  });
  expect(await readdir(outside)).toEqual([]);
});

test("nor does a volume in the sandbox", async () => {
  const spec = await boundSpec();
  const [mount] = await prepareMounts(session, { ...spec, mounts: [sharedMount(spec)] }, NOBODY);
  await replaceWithLink(join(spec.sandbox, "shared"), directory);
  expect(await readdir(mount?.source ?? "")).toEqual([]);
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
