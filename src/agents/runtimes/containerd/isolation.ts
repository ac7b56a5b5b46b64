// Combines the agent's device and seccomp settings with a container's Linux options.
import { readFile } from "node:fs/promises";
import { arch } from "node:os";
import { join } from "node:path";
import { RuntimeFailure } from "../../runtime.ts";
import { capabilitiesOf } from "../../wishes/capabilities.ts";
import type { DeviceWish, LinuxWishes } from "../../wishes/types.ts";
import type { ContainerEdits } from "./cdi.ts";
import { allDevices, devicesAt, type OciDevice } from "./devices.ts";
import { commonFilter, type SeccompFilter } from "./seccomp.ts";
import { filterOfProfile } from "./seccomp-profile.ts";

export interface Isolation {
  /** Directory of seccomp profiles in Docker's format. The file name is the profile name. */
  readonly seccompFolder?: string;
  /** The profile for containers that do not select one. Defaults to the built-in filter. */
  readonly seccompProfile?: string;
  /** Devices added to every container. */
  readonly allowedDevices?: readonly DeviceWish[];
  /** CDI spec directories. Defaults to DEFAULT_CDI_DIRS. */
  readonly cdiFolders?: readonly string[];
}

/** @throws RuntimeFailure if a device does not exist */
export async function devicesOf(
  isolation: Isolation,
  linux: LinuxWishes,
  edits: readonly ContainerEdits[],
): Promise<readonly OciDevice[]> {
  const wished = [...(isolation.allowedDevices ?? []), ...(linux.devices ?? []), ...deviceWishes(edits)];
  const found = (await Promise.all(wished.map(devicesAt))).flat();
  const all = linux.privileged === true ? await allDevices() : [];
  // For duplicate paths, the last entry wins.
  return [...new Map([...all, ...found].map((device) => [device.path, device])).values()];
}

export function deviceWishes(edits: readonly ContainerEdits[]): readonly DeviceWish[] {
  const nodes = edits.flatMap(({ deviceNodes = [] }) => deviceNodes);
  return nodes.map(({ path, hostPath = path, permissions = "rwm" }) => ({
    source: hostPath,
    target: path,
    access: permissions,
  }));
}

/**
 * Returns undefined for an unconfined container.
 * @throws RuntimeFailure if the profile is missing or invalid
 */
export async function filterFor(
  { seccompFolder, seccompProfile }: Isolation,
  linux: LinuxWishes,
): Promise<SeccompFilter | undefined> {
  const wish = linux.seccomp ?? (linux.privileged === true ? "unconfined" : seccompProfile);
  if (wish === "unconfined" || !(await canFilter())) return undefined;
  const capabilities = capabilitiesOf(linux);
  if (wish === undefined) return commonFilter(capabilities, arch());
  if (seccompFolder === undefined || !/^[\w][\w.-]*$/.test(wish)) {
    const why = seccompFolder === undefined ? ": --seccomp-config-dir is not set" : "";
    throw new RuntimeFailure("launch-failed", `this agent has no seccomp profile "${wish}"${why}`);
  }
  try {
    return filterOfProfile(
      JSON.parse(await readFile(join(seccompFolder, wish), "utf8")),
      capabilities,
      arch(),
    );
  } catch (error) {
    const text = `the seccomp profile "${wish}" of this agent cannot be used: ${(error as Error).message}`;
    throw new RuntimeFailure("launch-failed", text, { cause: error });
  }
}

/** Kernels without seccomp omit these fields from /proc/self/status. */
async function canFilter(): Promise<boolean> {
  return /^Seccomp_filters:|^Seccomp:/m.test(await readFile("/proc/self/status", "latin1"));
}
