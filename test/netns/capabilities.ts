// Probes which kinds of fault this machine supports, and why the others are unavailable.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { tryRun } from "./commands.ts";
import { ext4Disk, memoryDisk } from "./disks.ts";
import { createNetwork, rulesText } from "./network.ts";

export const LAB_PROGRAMS = ["ip", "nft", "fsfreeze", "mkfs.ext4", "mount"] as const;

export interface Capabilities {
  /** Why network namespaces are unavailable, or null if they work. */
  readonly network: string | null;
  /** Why a disk cannot be filled. */
  readonly fullDisk: string | null;
  /** Why a disk cannot be frozen. */
  readonly hangingDisk: string | null;
  /** Why the kernel cannot delay packets. No fault needs this yet. */
  readonly delay: string | null;
}

export async function detectCapabilities(): Promise<Capabilities> {
  if (process.platform !== "linux")
    return none(`network namespaces need Linux, but this is ${process.platform}`);
  if (process.getuid?.() !== 0) return none("network namespaces and mounts need root");
  const lab = `tepui-try-${process.pid}`;
  const dir = await mkdtemp(join(tmpdir(), "tepui-try-"));
  try {
    return {
      network: await networkProblem(lab),
      fullDisk: await thrown(async () => (await memoryDisk(join(dir, "memory"), 1)).unmount()),
      hangingDisk: await thrown(() => tryFreezing(join(dir, "ext4"))),
      delay: await delayProblem(lab),
    };
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

function none(reason: string): Capabilities {
  return { network: reason, fullDisk: reason, hangingDisk: reason, delay: reason };
}

async function networkProblem(lab: string): Promise<string | null> {
  let problem: string | null = null;
  const failed = await thrown(async () => {
    const network = await createNetwork(lab, ["one"]);
    const rules = rulesText("numgen random mod 100 < 50 counter drop");
    problem = await tryRun("ip", ["netns", "exec", `${lab}-one`, "nft", "--check", "-f", "-"], rules);
    await network.destroy();
  });
  for (const host of failed === null ? [] : ["one", "bridge"])
    await tryRun("ip", ["netns", "del", `${lab}-${host}`]);
  return failed ?? problem;
}

async function tryFreezing(path: string): Promise<void> {
  const disk = await ext4Disk(path, 8);
  try {
    await disk.freeze();
  } finally {
    await disk.unmount();
  }
}

async function delayProblem(lab: string): Promise<string | null> {
  const namespace = `${lab}-delay`;
  const made = await tryRun("ip", ["netns", "add", namespace]);
  if (made !== null) return made;
  const args = ["qdisc", "add", "dev", "lo", "root", "netem", "delay", "10ms"];
  const problem = await tryRun("tc", ["-netns", namespace, ...args]);
  await tryRun("ip", ["netns", "del", namespace]);
  return problem;
}

async function thrown(action: () => Promise<void>): Promise<string | null> {
  try {
    await action();
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
