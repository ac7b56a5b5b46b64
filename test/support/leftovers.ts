// Finds resources that an agent has leaked outside its sandboxes. None may remain after its containers have exited.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

/**
 * Returns a description of each leaked resource.
 * @param containerd address of the agent's containerd, or null
 */
export async function leftovers(workDir: string, containerd: string | null): Promise<readonly string[]> {
  const dirs = ["process", "containerd"].map((name) => join(workDir, "runtime", name));
  const found = await Promise.all([...dirs.map(runtimeFilesIn), ...dirs.map(cgroupsOf)]);
  return [...found.flat(), ...(containerd === null ? [] : await containerdLeftovers(containerd))];
}

/** Files that the containerd runtime keeps even when no container runs. */
const PERMANENT_FILES: ReadonlySet<string> = new Set(["output.sh", "agent", "inside"]);

async function runtimeFilesIn(dir: string): Promise<readonly string[]> {
  const [names, inside] = await Promise.all(
    [dir, join(dir, "inside")].map((path) => readdir(path).catch(() => [])),
  );
  return [...(names ?? []).filter((name) => !PERMANENT_FILES.has(name)), ...(inside ?? [])].map(
    (name) => `runtime file ${name}`,
  );
}

async function cgroupsOf(dir: string): Promise<readonly string[]> {
  const found = (await cgroupDirs(dir)).map(async (path) => {
    const entries = await readdir(path, { withFileTypes: true }).catch(() => []);
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => `cgroup ${path}/${name}`);
  });
  return (await Promise.all(found)).flat();
}

/** Returns the parent cgroups of the runtime with this directory, at most one per hierarchy. */
export async function cgroupDirs(dir: string): Promise<readonly string[]> {
  const key = createHash("sha256").update(dir).digest("hex").slice(0, 12);
  const mounts = (await readFile("/proc/self/mountinfo", "utf8"))
    .split("\n")
    .filter((line) => / - cgroup2? /.test(line))
    .map((line) => line.split(" ")[4] ?? "");
  // On cgroup v2 with systemd, an agent that was started from a shell uses a scope.
  const bases = mounts.flatMap((mount) => [mount, join(mount, "system.slice", `tepui-${key}.scope`)]);
  return bases.map((base) => join(base, "tepui", key)).filter((path) => existsSync(path));
}

async function containerdLeftovers(address: string): Promise<readonly string[]> {
  const lines = async (...args: readonly string[]) => {
    const { stdout } = await run("ctr", ["--address", address, "--namespace", "tepui", ...args]);
    return stdout.split("\n").filter((line) => line !== "");
  };
  // Snapshots of images that are being unpacked have leases, which expire.
  const snapshots = (await lines("snapshots", "ls"))
    .map((line) => line.trim())
    .filter((line) => line.endsWith("Active") && !line.startsWith("tepui-unpack"));
  const tasks = await lines("tasks", "ls", "--quiet");
  const containers = await lines("containers", "ls", "--quiet");
  const mounts = await readFile("/proc/self/mountinfo", "utf8");
  const dir = join(address, "..");
  return [
    ...snapshots.map((line) => `snapshot ${line}`),
    ...tasks.map((id) => `task ${id}`),
    ...containers.map((id) => `container ${id}`),
    ...(await shimsOf(address)),
    ...mounts.split("\n").filter((line) => line.includes(`${dir}/`)),
  ];
}

async function shimsOf(address: string): Promise<readonly string[]> {
  const ids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name));
  const lines = await Promise.all(ids.map((id) => readFile(`/proc/${id}/cmdline`, "utf8").catch(() => "")));
  const shims = lines.filter((line) => line.includes("containerd-shim") && line.includes(address));
  return shims.map((line) => `shim ${line.replaceAll("\0", " ")}`);
}
