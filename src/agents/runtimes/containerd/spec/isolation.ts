// Combines the agent's device and seccomp settings with a container's Linux options.
import { readFile } from "node:fs/promises";
import { arch } from "node:os";
import { join } from "node:path";
import { capabilitiesOf } from "../../../../contract/container-options/capabilities.ts";
import {
  type DeviceMapping,
  type LinuxOptions,
  USER_NAMESPACES_PROFILE,
} from "../../../../contract/container-options/types.ts";
import { RuntimeFailure } from "../../../runtime.ts";
import { allDevices, devicesAt, type OciDevice } from "../devices/host-devices.ts";
import { defaultFilter, type SeccompFilter } from "./seccomp.ts";
import { filterOfProfile } from "./seccomp-profile.ts";
import { NAMESPACE_SYSCALLS } from "./seccomp-syscalls.ts";

export interface Isolation {
  /** Directory of seccomp profiles in Docker's format. The file name is the profile name. */
  readonly seccompDir?: string;
  /** The profile for containers that do not select one. Defaults to the built-in filter. */
  readonly seccompProfile?: string;
  /** Devices added to every container. */
  readonly allowedDevices?: readonly DeviceMapping[];
  /** CDI spec directories. Defaults to DEFAULT_CDI_DIRS. */
  readonly cdiDirs?: readonly string[];
}

/** @throws RuntimeFailure if a device does not exist */
export async function devicesOf(
  isolation: Isolation,
  linux: LinuxOptions,
  cdiNodes: readonly OciDevice[],
): Promise<readonly OciDevice[]> {
  const requested = [...(isolation.allowedDevices ?? []), ...(linux.devices ?? [])];
  const found = (await Promise.all(requested.map(devicesAt))).flat();
  const all = linux.privileged === true ? await allDevices() : [];
  // For duplicate paths, the last entry wins.
  return [...new Map([...all, ...found, ...cdiNodes].map((device) => [device.path, device])).values()];
}

/**
 * Returns undefined for an unconfined container.
 * @throws RuntimeFailure if the profile is missing or invalid
 */
export async function seccompFilterFor(
  { seccompDir, seccompProfile }: Isolation,
  linux: LinuxOptions,
): Promise<SeccompFilter | undefined> {
  const profile = linux.seccomp ?? (linux.privileged === true ? "unconfined" : seccompProfile);
  if (profile === "unconfined" || !(await supportsSeccomp())) return undefined;
  const capabilities = capabilitiesOf(linux);
  if (profile === undefined) return defaultFilter(capabilities, arch());
  if (profile === USER_NAMESPACES_PROFILE) return defaultFilter(capabilities, arch(), NAMESPACE_SYSCALLS);
  if (seccompDir === undefined || !/^[\w][\w.-]*$/.test(profile)) {
    const hint = seccompDir === undefined ? ": --seccomp-config-dir is not set" : "";
    throw new RuntimeFailure("launch-failed", `this agent has no seccomp profile "${profile}"${hint}`);
  }
  try {
    return filterOfProfile(
      JSON.parse(await readFile(join(seccompDir, profile), "utf8")),
      capabilities,
      arch(),
    );
  } catch (error) {
    const text = `the seccomp profile "${profile}" of this agent cannot be used: ${(error as Error).message}`;
    throw new RuntimeFailure("launch-failed", text, { cause: error });
  }
}

/** Kernels without seccomp omit these fields from /proc/self/status. */
async function supportsSeccomp(): Promise<boolean> {
  return /^Seccomp_filters:|^Seccomp:/m.test(await readFile("/proc/self/status", "latin1"));
}
