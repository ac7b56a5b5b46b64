// Adds and removes the GPUs of a running executor container as its tasks start and finish. The device cgroup allows all
// candidate GPUs from the start. Access is controlled by the device nodes in the container's /dev, which the container
// cannot create itself.
import { execFile } from "node:child_process";
import { chown, readdir, unlink } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { promisify } from "node:util";
import { type ContainerSpec, RuntimeFailure } from "../../runtime.ts";
import { capabilitiesOf } from "../../wishes/capabilities.ts";
import type { LinuxWishes } from "../../wishes/types.ts";
import { checkGpus } from "../check-spec.ts";
import { openBelow } from "../volumes.ts";
import { type ContainerEdits, editsFor, partsOf } from "./cdi.ts";
import { devicesAt, type OciDevice } from "./devices.ts";
import { deviceWishes } from "./isolation.ts";

const run = promisify(execFile);
const MKNOD = "CAP_MKNOD";

/**
 * Devices that the cgroup allows but that have no node in the container yet.
 * @param dirs CDI spec directories
 */
export async function hiddenGpus(
  { gpus }: ContainerSpec,
  folders: readonly string[],
): Promise<readonly OciDevice[]> {
  if (gpus?.possible === undefined) return [];
  const { own } = await partsOf(gpus.possible, folders);
  const seen = await pathsOf(gpus.devices, folders);
  return (await nodesOf(own)).filter(({ path }) => !seen.has(path));
}

export function withoutMknod(linux: LinuxWishes): LinuxWishes {
  if (linux.privileged === true) return linux;
  const without = (names: readonly string[]) => names.filter((name) => name !== MKNOD);
  const { effective } = linux.capabilities ?? {};
  const capabilities = {
    bounding: without(capabilitiesOf(linux)),
    ...(effective === undefined ? {} : { effective: without(effective) }),
  };
  return { ...linux, capabilities };
}

/** @param pid the PID of the container's init process */
export async function showGpus(spec: ContainerSpec, pid: number, folders: readonly string[]): Promise<void> {
  const { gpus } = spec;
  if (gpus?.possible === undefined) {
    throw new RuntimeFailure(
      "launch-failed",
      "cannot add GPUs to an executor that was started without support for them",
    );
  }
  checkGpus(spec);
  const seen = await pathsOf(gpus.devices, folders);
  const { own } = await partsOf(gpus.possible, folders);
  for (const device of await nodesOf(own)) await show(pid, device, seen.has(device.path));
}

async function pathsOf(names: readonly string[], folders: readonly string[]): Promise<ReadonlySet<string>> {
  return new Set((await nodesOf(await editsFor(names, folders))).map(({ path }) => path));
}

async function nodesOf(edits: readonly ContainerEdits[]): Promise<readonly OciDevice[]> {
  return (await Promise.all(deviceWishes(edits).map(devicesAt))).flat();
}

/** Does not follow symlinks, which the container could have created. */
async function show(pid: number, device: OciDevice, isSeen: boolean): Promise<void> {
  const { path, type, major, minor, fileMode, uid, gid } = device;
  const parts = dirname(path).split("/").filter(Boolean);
  const folder = await openBelow(`/proc/${pid}/root`, parts, undefined);
  try {
    const place = `/proc/${process.pid}/fd/${folder.fd}`;
    const file = `${place}/${basename(path)}`;
    const isThere = (await readdir(place)).includes(basename(path));
    if (isThere && !isSeen) await unlink(file);
    if (isThere || !isSeen) return;
    await run("mknod", ["-m", fileMode.toString(8), file, type, `${major}`, `${minor}`]);
    await chown(file, uid, gid);
  } finally {
    await folder.close();
  }
}
