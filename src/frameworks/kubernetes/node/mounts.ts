// Sets up the node's mount namespace, so that its programs write to the executor's directories instead of the host's.
import { mkdir, readlink, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { NODE_VOLUMES, SANDBOX_VOLUMES } from "../storage/claims.ts";
import { CNI_CACHE, CONTAINERD_ROOT, CONTAINERD_STATE, KUBELET_ROOT } from "./paths.ts";
import { run } from "./run.ts";

/** The directories that must exist on the host. */
export const MOUNT_POINTS = [CONTAINERD_STATE, KUBELET_ROOT, CNI_CACHE];

/** The kubelet sets these for the whole machine, or with `protectKernelDefaults` refuses to start without them. */
const KUBELET_SYSCTLS = {
  "vm/overcommit_memory": 1,
  "vm/panic_on_oom": 0,
  "kernel/panic": 10,
  "kernel/panic_on_oops": 1,
  "kernel/keys/root_maxkeys": 1_000_000,
  "kernel/keys/root_maxbytes": 25_000_000,
};

export async function prepareMounts(
  sandbox: string,
  privateDir: string,
  cniCacheDir?: string,
): Promise<void> {
  if ((await readlink("/proc/self/ns/mnt")) === (await readlink(`/proc/${process.ppid}/ns/mnt`)))
    throw new Error("A node executor must start in a mount namespace of its own");
  // For the mount propagation of pods' volumes. The mounts remain slaves of the host's.
  await mount("--make-rshared", "/");
  for (const path of [CONTAINERD_STATE, CNI_CACHE])
    await mount("--types=tmpfs", "--options=mode=711", "tmpfs", path);
  if (cniCacheDir !== undefined) await mount("--bind", cniCacheDir, CNI_CACHE);
  await mkdir(CONTAINERD_ROOT);
  await bindNewDirectory(join(privateDir, "containerd"), CONTAINERD_ROOT);
  await bindNewDirectory(join(privateDir, "kubelet"), KUBELET_ROOT);
  // The kubelet's /var/log/containers cannot be configured.
  await bindNewDirectory(join(sandbox, "log"), "/var/log");
  await symlink(join(sandbox, SANDBOX_VOLUMES), NODE_VOLUMES);
  await maskSysctls(join(privateDir, "sysctls"));
}

/** Shows the kubelet the values that it wants in plain files, and makes the real settings read-only. */
async function maskSysctls(directory: string): Promise<void> {
  for (const path of ["/proc/sys/vm", "/proc/sys/kernel"]) await mount("--rbind", "--read-only", path, path);
  await mkdir(directory);
  for (const [name, value] of Object.entries(KUBELET_SYSCTLS)) {
    const file = join(directory, name.replaceAll("/", "."));
    await writeFile(file, `${value}\n`);
    await mount("--bind", "--read-only", file, join("/proc/sys", name));
  }
}

async function bindNewDirectory(directory: string, target: string): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o711 });
  await mount("--bind", directory, target);
}

function mount(...args: readonly string[]): Promise<void> {
  return run("mount", "--no-mtab", ...args);
}
