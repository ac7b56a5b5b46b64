// Volumes in real containers: owners, nested mounts, subpaths and shared storage. test/vm/nfs.ts covers NFS.
// Guards: data and access.
import { execFileSync } from "node:child_process";
import { renameSync, symlinkSync } from "node:fs";
import { chown, mkdtemp, open, readdir, readFile, stat, symlink } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import type { ContainerSpec, VolumeMount, WithoutSlot } from "../../../src/agents/runtime.ts";
import { createContainerdRuntime } from "../../../src/agents/runtimes/containerd/containerd-runtime.ts";
import { type ContainerdDaemon, startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import { STORAGE_TIMEOUT_MS } from "../../../src/agents/runtimes/limits.ts";
import type { Mount, Storage, StorageMount } from "../../../src/contract/container-options/types.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { type Clock, silentLogger } from "../../../src/kernel/ports.ts";
import { ensurePrograms } from "../../support/programs.ts";
import {
  createWorkspace,
  eventually,
  readOutput,
  realClock,
  startWatched,
  type WatchedRuntime,
} from "./support.ts";

const workspace = await createWorkspace();
const { directory } = workspace;
const image = join(directory, "app.tar");
let daemon: ContainerdDaemon;
let watched: WatchedRuntime;

/** The timeouts of shared storage that are running. They expire only when a test says so. */
const timeouts = new Set<() => void>();
const clock: Clock = {
  ...realClock,
  after(delayMs, action) {
    if (delayMs !== STORAGE_TIMEOUT_MS) return realClock.after(delayMs, action);
    timeouts.add(action);
    return { cancel: () => void timeouts.delete(action) };
  },
};

const LAYER = `mkdir -p db empty html/sub; echo page > html/index; echo deep > html/sub/file; ln -s index html/link
chown -R 999:999 db html; chmod 700 db; tar -c --numeric-owner db empty html`;

beforeAll(async () => {
  await ensurePrograms(["containerd", "runc", "busybox"]);
  const layer = execFileSync("sh", ["-ec", LAYER], { cwd: await newDirectory() });
  await buildBusyboxArchive(image, {}, [layer]);
  daemon = await startContainerd({
    directory: join(directory, "daemon"),
    logger: silentLogger,
    clock: realClock,
  });
  const options = {
    directory: join(directory, "state"),
    address: daemon.address,
    logger: silentLogger,
    clock,
  };
  watched = await startWatched(createContainerdRuntime(options));
});

afterEach(async () => {
  expect(await readFile("/proc/self/mountinfo", "utf8")).not.toContain(`${directory}/state/`);
});

afterAll(async () => {
  await watched.runtime.stop();
  await daemon.stop();
  await workspace.remove();
});

function newDirectory(): Promise<string> {
  return mkdtemp(join(directory, "dir-"));
}

async function newVolume() {
  const source = join(await newDirectory(), "data");
  const named = { name: "v", initialized: false, noCopy: false };
  const at = (target: string, more: Partial<VolumeMount> = {}): VolumeMount => ({
    source,
    target,
    named,
    mounted: false,
    readOnly: false,
    owned: false,
    ...more,
  });
  return { source, at };
}

function shared(storage: Partial<Storage>, target: string, more: Partial<StorageMount> = {}): Mount {
  const complete = { type: "bind", device: "tmpfs", options: [], ...storage };
  return { kind: "storage", name: "s", target, storage: complete, readOnly: false, noCopy: false, ...more };
}

async function start(
  script: string,
  more: Partial<ContainerSpec>,
  withoutSlot?: WithoutSlot,
): Promise<ContainerSpec> {
  const spec = await workspace.spec({ argv: ["sh", "-c", `exec 2>&1; ${script}`], image, ...more });
  await watched.runtime.launch(spec, withoutSlot);
  return spec;
}

async function finish(spec: ContainerSpec): Promise<string> {
  await watched.exitOf(spec.id);
  await watched.runtime.remove(spec.id);
  return (await readOutput(spec, "stdout")).trim().replaceAll("\n", " ");
}

const run = async (script: string, more: Partial<ContainerSpec>) => await finish(await start(script, more));

/** Runs the action when the agent has checked all paths, and serializes the container's options for runc. */
function beforeRuncMounts(action: () => void): Pick<ContainerSpec, "linux"> {
  const toJSON = () => void action();
  return { linux: { sysctls: Object.defineProperty({}, "toJSON", { value: toJSON }) } };
}

test("a proxy that is already running sees the files of the app's image", async () => {
  const { at } = await newVolume();
  const wait = "until test -e /www/index -a -e /sub/file; do sleep 0.05; done; cat /www/link /sub/file";
  const proxy = await start(wait, {
    volumes: [at("/www", { readOnly: true }), at("/sub", { subpath: "sub" })],
  });
  expect(await run("stat -c %u /html /html/sub", { volumes: [at("/html")] })).toBe("999 999");
  expect(await finish(proxy)).toBe("page deep");
});

test("an empty volume goes to the database, whatever ran before it, and a job's chown lasts", async () => {
  const owner = (user: string, volume: VolumeMount) =>
    run(`stat -c %u:%a ${volume.target}`, { user, volumes: [volume] });
  const [first, second] = [await newVolume(), await newVolume()];
  expect(await owner("0", first.at("/backup", { readOnly: true }))).toBe("0:755");
  expect(await owner("999", first.at("/db"))).toBe("999:700");
  expect(await owner("0", first.at("/empty"))).toBe("999:700");
  await chown(first.source, 1000, 1000);
  expect(await owner("1000", first.at("/db"))).toBe("1000:700");

  expect(await owner("65534", second.at("/backup", { readOnly: true }))).toBe("0:755");
  expect(await owner("999", second.at("/missing"))).toBe("999:755");
});

test("mounts nest, also in a read-only volume and through a symlink within it", async () => {
  const [html, conf] = [await newVolume(), await newVolume()];
  const volumes = [conf.at("/html/config"), html.at("/html", { readOnly: true })];
  const secret = { kind: "secret", target: "/html/config/a/key", data: btoa("key\n") } as const;
  const script = "cat /html/index /html/config/a/key; echo x > /html/config/own; touch /html/other";
  expect(await run(script, { volumes, mounts: [secret] })).toMatch(/^page key touch.*Read-only/);
  expect([await readdir(conf.source), await readdir(join(html.source, "config"))]).toEqual([
    ["a", "own"],
    [],
  ]);

  await symlink("/html/sub", join(html.source, "current"));
  expect(
    await run("cat /html/sub/new/own", { volumes: [html.at("/html"), conf.at("/html/current/new")] }),
  ).toBe("x");
  await symlink("/etc", join(html.source, "out"));
  await expect(run("true", { volumes: [html.at("/html"), conf.at("/html/out")] })).rejects.toThrow(
    'a symbolic link leads "out" out of the volume',
  );
});

test("a symlink that appears after the check moves neither a subpath nor a mount point", async () => {
  const [html, conf, outside] = [await newVolume(), await newVolume(), await newDirectory()];
  const swap = (name: string, target: string) =>
    beforeRuncMounts(() => {
      renameSync(join(html.source, name), join(html.source, `${name}.old`));
      symlinkSync(target, join(html.source, name));
    });
  expect(
    await run("cat /file", { volumes: [html.at("/html"), html.at("/file", { subpath: "index" })] }),
  ).toBe("page");
  expect(await run("ls /m", { volumes: [html.at("/m", { subpath: "sub" })], ...swap("sub", outside) })).toBe(
    "file",
  );
  const volumes = [html.at("/html"), conf.at("/html/config")];
  await expect(run("true", { volumes, ...swap("config", "/empty") })).rejects.toThrow("/html/config changed");
});

test("containers share a tmpfs volume while one of them runs", async () => {
  const tmpfs = { type: "tmpfs", options: ["size=2m"] };
  const mounts = [shared(tmpfs, "/html")];
  const first = await start("until test -e /html/done; do sleep 0.05; done", { mounts });
  const other = [shared(tmpfs, "/m", { owner: "other" })];
  expect(await run("ls /m", { mounts: other })).toBe("");
  const script = "cat /m/link /m/sub/file; stat -c %u /m/sub/file; df -k /m | grep -c 2048; touch /m/done";
  expect(await run(script, { mounts: [shared(tmpfs, "/m")] })).toBe("page deep 999 1");
  await finish(first);
  expect(await run("ls /m", { mounts: [shared(tmpfs, "/m")] })).toBe("");
});

test("a host directory is filled, takes subpaths and nested mounts, and keeps its data", async () => {
  const [device, conf] = [await newDirectory(), await newVolume()];
  const more = { mounts: [shared({ device }, "/html")], volumes: [conf.at("/html/config")] };
  expect(await Promise.all([1, 2].map(() => run("cat /html/sub/file", more)))).toEqual(["deep", "deep"]);
  expect(await run("ls /m", { mounts: [shared({ device }, "/m", { subpath: "sub" })] })).toBe("file");
  expect((await readdir(device)).sort()).toEqual(["config", "index", "link", "sub"]);
  expect((await stat(device)).uid).toBe(999);
});

test("a policy without root keeps the image's files out of a host directory, and a new subpath is the user's", async () => {
  const device = await newDirectory();
  const namespace = {
    name: "shop",
    policy: { ...DEFAULT_WORKLOAD_POLICY, root: "none", hostMounts: [device] },
  } as const;
  const policy = { namespace, violation: null, hostPaths: [], clusterRanges: [] };
  const mounts = [shared({ device }, "/html", { subpath: "new" })];
  expect(await run("touch /html/own; ls /html", { user: "1000", policy, mounts })).toBe("own");
});

test("storage that cannot be mounted fails the launch with the reason, and without the password", async () => {
  const [allowed, outside] = [await newDirectory(), await newDirectory()];
  const failure = (storage: Partial<Storage>, more: Partial<ContainerSpec> = {}) =>
    run("true", { mounts: [shared(storage, "/html")], ...more }).catch((error: Error) => error.message);
  expect(await failure({ device: join(allowed, "none") })).toMatch(/^volume "s" \(bind .*no such directory$/);
  expect(await failure({ type: "nofs", device: "a b", password: "hunter2" })).toBe(
    `volume "s" (nofs a b) cannot be mounted: unknown filesystem type 'nofs'`,
  );
  await symlink(outside, join(allowed, "link"));
  const namespace = { name: "shop", policy: { ...DEFAULT_WORKLOAD_POLICY, hostMounts: [allowed] } };
  const policy = { namespace, violation: null, hostPaths: [], clusterRanges: [] };
  expect(await failure({ device: join(allowed, "link") }, { policy })).toContain("rule host-mounts");
  expect(await readdir(outside)).toEqual([]);
});

test("a file system that never responds blocks only its own launches, until the timeout", async () => {
  const [device, fuse] = [await newDirectory(), await open("/dev/fuse", "r+")];
  const flags = ["-i", "-t", "fuse", "-o", "fd=3,rootmode=40000,user_id=0,group_id=0", "hung", device];
  execFileSync("mount", flags, { stdio: ["ignore", "ignore", "inherit", fuse.fd] });
  try {
    let waiting = 0;
    const withoutSlot: WithoutSlot = (work) => {
      waiting++;
      return work();
    };
    // As many as Node has threads for file system calls.
    const hung = [1, 2, 3, 4].map(() =>
      start("true", { mounts: [shared({ device }, "/m")] }, withoutSlot).catch(
        (error: Error) => error.message,
      ),
    );
    await eventually(() => timeouts.size === hung.length);
    expect(waiting).toBeGreaterThanOrEqual(hung.length);
    expect(await run("cat /html/index", { volumes: [(await newVolume()).at("/html")] })).toBe("page");
    for (const expire of [...timeouts]) expire();
    expect(await Promise.all(hung)).toEqual(
      hung.map(() => expect.stringContaining("no response within 30 s")),
    );
  } finally {
    await fuse.close();
    execFileSync("umount", ["-cl", device]);
  }
});
