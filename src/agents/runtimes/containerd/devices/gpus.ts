// Adds and removes the GPUs of a running executor container as its tasks start and finish. The device cgroup allows all
// candidate GPUs from the start. Access is controlled by the device nodes in the container's /dev, which the container
// cannot create itself.
import { lchown, readdir, readFile, unlink } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { capabilitiesOf } from "../../../../contract/container-options/capabilities.ts";
import type { LinuxOptions } from "../../../../contract/container-options/types.ts";
import { readCdi } from "../../../../contract/devices/cdi-specs.ts";
import { describeGpus } from "../../../gpus/specs.ts";
import { run } from "../../../programs/run.ts";
import { type ContainerSpec, RuntimeFailure } from "../../../runtime.ts";
import { assertEnoughGpus } from "../../validate-spec.ts";
import { openBelow } from "../../volumes.ts";
import { type DeviceOwner, findGpus, nodesOf, usableDevices } from "./cdi.ts";
import type { OciDevice } from "./host-devices.ts";

const MKNOD = "CAP_MKNOD";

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
  const all = describeGpus(await readCdi(dirs));
  const edits = findGpus(all, gpus.devices, gpus.held).flatMap(({ device }) => [device.shared, device.own]);
  const visible = new Set(edits.flatMap(({ deviceNodes = [] }) => deviceNodes.map(({ path }) => path)));
  const possible = (await usableDevices(findGpus(all, gpus.possible, gpus.allowed))).map(({ own }) => own);
  for (const device of await nodesOf(possible, await userOf(pid)))
    await setDeviceNode(pid, device, visible.has(device.path));
}

async function userOf(pid: number): Promise<DeviceOwner> {
  const [, uid, gid] =
    /^Uid:\s+(\d+).*\nGid:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, "latin1")) ?? [];
  return { uid: Number(uid ?? 0), gid: Number(gid ?? 0) };
}

/** Does not follow symlinks, which the container could have created. */
async function setDeviceNode(pid: number, device: OciDevice, isVisible: boolean): Promise<void> {
  const { path, type, major, minor, fileMode, uid, gid } = device;
  const parts = dirname(path).split("/").filter(Boolean);
  await using dir = await openBelow(`/proc/${pid}/root`, parts, undefined);
  const dirPath = `/proc/${process.pid}/fd/${dir.fd}`;
  const file = `${dirPath}/${basename(path)}`;
  const exists = (await readdir(dirPath)).includes(basename(path));
  if (exists && !isVisible) await unlink(file);
  if (exists || !isVisible) return;
  // `mknod -m` sets the mode in a second step, which may follow a symlink.
  const script = `umask ${(~fileMode & 0o777).toString(8)} && exec mknod "$@"`;
  await run(["/bin/sh", "-c", script, "sh", file, type, `${major}`, `${minor}`]);
  await lchown(file, uid, gid);
}
