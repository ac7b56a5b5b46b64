// Adds and removes the GPUs of a running executor container as its tasks start and finish. The device cgroup allows all
// candidate GPUs from the start. Access is controlled by the device nodes in the container's /dev, which the container
// cannot create itself.
import { execFile } from "node:child_process";
import { chown, readdir, unlink } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { promisify } from "node:util";
import { capabilitiesOf } from "../../../../contract/container-options/capabilities.ts";
import type { LinuxOptions } from "../../../../contract/container-options/types.ts";
import type { ContainerEdits } from "../../../../contract/devices/cdi-specs.ts";
import { type ContainerSpec, RuntimeFailure } from "../../../runtime.ts";
import { assertEnoughGpus } from "../../validate-spec.ts";
import { openBelow } from "../../volumes.ts";
import { deviceRequests } from "../spec/isolation.ts";
import { editsByScope, editsFor } from "./cdi.ts";
import { devicesAt, type OciDevice } from "./host-devices.ts";

const run = promisify(execFile);
const MKNOD = "CAP_MKNOD";

/**
 * Devices that the cgroup allows but that have no node in the container yet.
 * @param dirs CDI spec directories
 */
export async function hiddenGpus(
  { gpus }: ContainerSpec,
  dirs: readonly string[],
): Promise<readonly OciDevice[]> {
  if (gpus?.possible === undefined) return [];
  const { own } = await editsByScope(gpus.possible, dirs);
  const visible = await pathsOf(gpus.devices, dirs);
  return (await nodesOf(own)).filter(({ path }) => !visible.has(path));
}

export function withoutMknod(linux: LinuxOptions): LinuxOptions {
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
export async function updateGpuNodes(
  spec: ContainerSpec,
  pid: number,
  dirs: readonly string[],
): Promise<void> {
  const { gpus } = spec;
  if (gpus?.possible === undefined) {
    throw new RuntimeFailure(
      "launch-failed",
      "cannot add GPUs to an executor that was started without support for them",
    );
  }
  assertEnoughGpus(spec);
  const visible = await pathsOf(gpus.devices, dirs);
  const { own } = await editsByScope(gpus.possible, dirs);
  for (const device of await nodesOf(own)) await setDeviceNode(pid, device, visible.has(device.path));
}

async function pathsOf(names: readonly string[], dirs: readonly string[]): Promise<ReadonlySet<string>> {
  return new Set((await nodesOf(await editsFor(names, dirs))).map(({ path }) => path));
}

async function nodesOf(edits: readonly ContainerEdits[]): Promise<readonly OciDevice[]> {
  return (await Promise.all(deviceRequests(edits).map(devicesAt))).flat();
}

/** Does not follow symlinks, which the container could have created. */
async function setDeviceNode(pid: number, device: OciDevice, isVisible: boolean): Promise<void> {
  const { path, type, major, minor, fileMode, uid, gid } = device;
  const parts = dirname(path).split("/").filter(Boolean);
  const dir = await openBelow(`/proc/${pid}/root`, parts, undefined);
  try {
    const dirPath = `/proc/${process.pid}/fd/${dir.fd}`;
    const file = `${dirPath}/${basename(path)}`;
    const exists = (await readdir(dirPath)).includes(basename(path));
    if (exists && !isVisible) await unlink(file);
    if (exists || !isVisible) return;
    await run("mknod", ["-m", fileMode.toString(8), file, type, `${major}`, `${minor}`]);
    await chown(file, uid, gid);
  } finally {
    await dir.close();
  }
}
