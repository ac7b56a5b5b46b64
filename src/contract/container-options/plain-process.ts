// Restricts the options to what a plain process supports: directories as symlinks, limits, and options that already
// hold on the host.

import { pushAll, replaceAll } from "../../kernel/lists.ts";
import type { OptionsDraft } from "./draft.ts";
import type { LinuxOptions, Mount } from "./types.ts";

const REASON = "(a task without image runs as a plain process)";

/** The options that require an image, with their descriptions. */
const NEEDS_IMAGE: Readonly<Partial<Record<keyof LinuxOptions, string>>> = {
  hostname: "a hostname",
  capabilities: "capabilities",
  seccomp: "a seccomp profile",
  shmBytes: "a /dev/shm size",
  devices: "devices",
  cdiDevices: "devices",
};

export function forPlainProcess(draft: OptionsDraft): OptionsDraft {
  const { linux } = draft;
  // A plain process is already unconfined.
  if (linux.seccomp === "unconfined") delete linux.seccomp;
  const requested = Object.entries(NEEDS_IMAGE).filter(
    ([key]) => linux[key as keyof LinuxOptions] !== undefined,
  );
  pushAll(
    draft.unsupported,
    requested.map(([, name]) => `${name} ${REASON}`),
  );
  const mounts = draft.mounts.filter((mount) => !isIdentityMount(mount));
  replaceAll(draft.mounts, mounts);
  for (const mount of mounts) {
    const feature = unsupportedMount(mount);
    if (feature !== null) draft.unsupported.push(`${feature} ${REASON}`);
  }
  return draft;
}

/** A writable host path that is mounted at the same path needs no mount. */
function isIdentityMount(mount: Mount): boolean {
  return mount.kind === "host" && mount.source === mount.target && !mount.readOnly;
}

/** A symlink must be inside the sandbox and cannot be read-only. */
function unsupportedMount({ kind, target, ...mount }: Mount): string | null {
  if ("uid" in mount) return `a config file with an owner at "${target}"`;
  if ("configMode" in mount)
    return target.startsWith("/") ? `a config file at the absolute path "${target}"` : null;
  if (kind === "storage") return `shared storage at "${target}"`;
  if (kind !== "host" && kind !== "sandbox") return `the ${kind} volume at "${target}"`;
  if (target.startsWith("/")) return `the absolute container_path "${target}"`;
  return "readOnly" in mount && mount.readOnly ? `the read-only volume at "${target}"` : null;
}
