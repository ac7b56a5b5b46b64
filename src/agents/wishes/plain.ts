// What plain processes, which see the machine as it is, can do of all that: folders as links, limits, and what is so anyway.

import { pushAll, replaceAll } from "../../kernel/lists.ts";
import type { Draft } from "./draft.ts";
import type { LinuxWishes, Mount } from "./types.ts";

const WHY = "(a task without image runs as a plain process)";

/** Names of wishes that need a container. */
const NEEDS_IMAGE: Readonly<Partial<Record<keyof LinuxWishes, string>>> = {
  hostname: "a hostname",
  capabilities: "capabilities",
  seccomp: "a seccomp profile",
  shmBytes: "a size of /dev/shm",
  devices: "devices",
  cdiDevices: "devices",
};

export function forPlainProcess(draft: Draft): Draft {
  const { linux } = draft;
  // A process without container is neither confined nor apart from the others.
  if (linux.seccomp === "unconfined") delete linux.seccomp;
  const wished = Object.entries(NEEDS_IMAGE).filter(([key]) => linux[key as keyof LinuxWishes] !== undefined);
  pushAll(
    draft.faults,
    wished.map(([, name]) => `${name} ${WHY}`),
  );
  const mounts = draft.mounts.filter((mount) => !isThere(mount));
  replaceAll(draft.mounts, mounts);
  for (const mount of mounts) {
    const fault = faultOf(mount);
    if (fault !== null) draft.faults.push(`${fault} ${WHY}`);
  }
  return draft;
}

/** It sees the machine's files where they are. */
function isThere(mount: Mount): boolean {
  return mount.kind === "host" && mount.source === mount.target && !mount.readOnly;
}

/** A link can neither lie outside of the sandbox nor keep anybody from writing. */
function faultOf({ kind, target, ...mount }: Mount): string | null {
  if (kind !== "host" && kind !== "sandbox") return `the ${kind} volume at "${target}"`;
  if (target.startsWith("/")) return `the absolute container_path "${target}"`;
  return "readOnly" in mount && mount.readOnly ? `the read-only volume at "${target}"` : null;
}
