// Looks up the container edits of devices in Container Device Interface (CDI) specs.
import {
  type CdiDevice,
  type CdiRegistry,
  type ContainerEdits,
  readCdi,
} from "../../../../contract/devices/cdi-specs.ts";
import { isGpuDevice } from "../../../../kernel/agents/gpu-type.ts";
import { type GpuIdentity, isSameGpu } from "../../../gpus/model.ts";
import { findFaults } from "../../../gpus/scanner.ts";
import { type DescribedGpu, describeGpus } from "../../../gpus/specs.ts";
import { type ContainerSpec, RuntimeFailure } from "../../../runtime.ts";
import { devicesAt, type OciDevice } from "./host-devices.ts";

export type DeviceOwner = Pick<OciDevice, "uid" | "gid">;

/**
 * Returns the devices that a new container gets, and the GPUs that it may get later. GPUs are found by their identity,
 * because a spec can change between their assignment and the end of an image pull.
 * @throws RuntimeFailure if no CDI spec describes one of the devices
 */
export async function cdiDevicesOf(
  { gpus, linux }: ContainerSpec,
  dirs: readonly string[],
): Promise<{ readonly given: readonly CdiDevice[]; readonly possible: readonly CdiDevice[] }> {
  const { cdiDevices = [] } = linux ?? {};
  if (gpus === undefined && cdiDevices.length === 0) return { given: [], possible: [] };
  const registry = await readCdi(dirs);
  const all = describeGpus(registry);
  const assigned = findGpus(all, gpus?.devices, gpus?.held);
  if (assigned.length < (gpus?.devices.length ?? 0))
    throw new RuntimeFailure("gpu-unavailable", "no CDI spec describes the assigned GPU any longer");
  // The agent has assigned the GPUs that the container names.
  const others = cdiDevices.filter((name) => gpus === undefined || !isGpuDevice(name));
  return {
    given: [
      ...others.map((name) => deviceNamed(registry, name, dirs)),
      ...assigned.map(({ device }) => device),
    ],
    possible: await usableDevices(findGpus(all, gpus?.possible, gpus?.allowed)),
  };
}

/** @param identities undefined for a container of an older release, which recorded only the names */
export function findGpus(
  all: readonly DescribedGpu[],
  names: readonly string[] = [],
  identities?: readonly GpuIdentity[],
): readonly DescribedGpu[] {
  return all.filter((gpu) => identities?.some((each) => isSameGpu(each, gpu)) ?? names.includes(gpu.name));
}

export async function usableDevices(gpus: readonly DescribedGpu[]): Promise<readonly CdiDevice[]> {
  const faults = await findFaults(gpus);
  return gpus.filter((_, index) => faults[index] === undefined).map(({ device }) => device);
}

function deviceNamed({ devices, errors }: CdiRegistry, name: string, dirs: readonly string[]): CdiDevice {
  const found = devices.get(name);
  if (found !== undefined) return found;
  const others = errors.length === 0 ? "" : `; invalid files: ${errors.join("; ")}`;
  throw new RuntimeFailure(
    "launch-failed",
    `no CDI spec in ${dirs.join(", ")} describes the device "${name}"${others}`,
  );
}

/**
 * As in CDI's library, a node belongs to the container's user unless the spec names an owner.
 * @throws RuntimeFailure if a device does not exist
 */
export async function nodesOf(
  edits: readonly ContainerEdits[],
  user: DeviceOwner,
): Promise<readonly OciDevice[]> {
  const nodes = edits.flatMap(({ deviceNodes = [] }) => deviceNodes);
  const found = nodes.map(
    async ({ path, hostPath = path, permissions, fileMode, uid = user.uid, gid = user.gid }) => {
      const devices = await devicesAt({ source: hostPath, target: path, access: permissions || "rwm" });
      return devices.map((device) => ({
        ...device,
        uid,
        gid,
        fileMode: (fileMode ?? device.fileMode) & 0o777,
      }));
    },
  );
  return (await Promise.all(found)).flat();
}
