// Parses `--allowed-devices` in Mesos' format:
// `{"allowed_devices":[{"device":{"path":"/dev/fuse"},"access":{"read":true}}]}`.
import type { DeviceMapping } from "../../../../contract/container-options/types.ts";

interface AllowedDeviceEntry {
  readonly device?: { readonly path?: unknown };
  readonly access?: { readonly read?: unknown; readonly write?: unknown; readonly mknod?: unknown };
}

/** @throws Error if the value is invalid */
export function parseAllowedDevices(text: string): readonly DeviceMapping[] {
  const { allowed_devices: entries } = (JSON.parse(text) ?? {}) as { readonly allowed_devices?: unknown };
  if (!Array.isArray(entries)) throw new Error('expected an object with the list "allowed_devices"');
  return entries.map((entry: AllowedDeviceEntry) => {
    const path = entry.device?.path;
    if (typeof path !== "string" || !path.startsWith("/")) {
      throw new Error('each entry in "allowed_devices" needs a "device" with an absolute "path"');
    }
    const { read, write, mknod } = entry.access ?? {};
    const access = `${read === true ? "r" : ""}${write === true ? "w" : ""}${mknod === true ? "m" : ""}`;
    if (access === "")
      throw new Error(`${path} needs an "access" with "read", "write" or "mknod" set to true`);
    return { source: path, target: path, access };
  });
}
