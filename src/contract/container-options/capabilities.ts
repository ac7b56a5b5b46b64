// Linux capability names, and the default set for containers.
import type { Capabilities, LinuxOptions } from "./types.ts";

export const DEFAULT_CAPABILITIES: readonly string[] = [
  "CAP_AUDIT_WRITE",
  "CAP_CHOWN",
  "CAP_DAC_OVERRIDE",
  "CAP_FOWNER",
  "CAP_FSETID",
  "CAP_KILL",
  "CAP_MKNOD",
  "CAP_NET_BIND_SERVICE",
  "CAP_NET_RAW",
  "CAP_SETFCAP",
  "CAP_SETGID",
  "CAP_SETPCAP",
  "CAP_SETUID",
  "CAP_SYS_CHROOT",
];

/** Indexed by capability number. */
export const ALL_CAPABILITIES: readonly string[] = [
  "CAP_CHOWN",
  "CAP_DAC_OVERRIDE",
  "CAP_DAC_READ_SEARCH",
  "CAP_FOWNER",
  "CAP_FSETID",
  "CAP_KILL",
  "CAP_SETGID",
  "CAP_SETUID",
  "CAP_SETPCAP",
  "CAP_LINUX_IMMUTABLE",
  "CAP_NET_BIND_SERVICE",
  "CAP_NET_BROADCAST",
  "CAP_NET_ADMIN",
  "CAP_NET_RAW",
  "CAP_IPC_LOCK",
  "CAP_IPC_OWNER",
  "CAP_SYS_MODULE",
  "CAP_SYS_RAWIO",
  "CAP_SYS_CHROOT",
  "CAP_SYS_PTRACE",
  "CAP_SYS_PACCT",
  "CAP_SYS_ADMIN",
  "CAP_SYS_BOOT",
  "CAP_SYS_NICE",
  "CAP_SYS_RESOURCE",
  "CAP_SYS_TIME",
  "CAP_SYS_TTY_CONFIG",
  "CAP_MKNOD",
  "CAP_LEASE",
  "CAP_AUDIT_WRITE",
  "CAP_AUDIT_CONTROL",
  "CAP_SETFCAP",
  "CAP_MAC_OVERRIDE",
  "CAP_MAC_ADMIN",
  "CAP_SYSLOG",
  "CAP_WAKE_ALARM",
  "CAP_BLOCK_SUSPEND",
  "CAP_AUDIT_READ",
  "CAP_PERFMON",
  "CAP_BPF",
  "CAP_CHECKPOINT_RESTORE",
];

const ALL = "ALL";

/** Accepts forms such as `net_admin`, `CAP_NET_ADMIN` and `all`. Returns undefined for an unknown name. */
export function parseCapability(text: string): string | undefined {
  const name = text.trim().toUpperCase();
  if (name === ALL) return ALL;
  const full = name.startsWith("CAP_") ? name : `CAP_${name}`;
  return ALL_CAPABILITIES.includes(full) ? full : undefined;
}

/** Applies Docker's `cap-add` and `cap-drop` to the default set. Adding takes precedence over dropping. */
export function applyCapabilityChanges(
  added: readonly string[],
  dropped: readonly string[],
): Capabilities | undefined {
  if (added.length === 0 && dropped.length === 0) return undefined;
  const start = added.includes(ALL) ? ALL_CAPABILITIES : dropped.includes(ALL) ? [] : DEFAULT_CAPABILITIES;
  const remaining = start.filter((name) => !dropped.includes(name));
  const bounding = [...new Set([...remaining, ...added.filter((name) => name !== ALL)])];
  return { bounding, ...(added.includes(ALL) ? { isAll: true } : {}) };
}

/** Returns the capabilities that root has in the container. */
export function capabilitiesOf({ capabilities }: LinuxOptions): readonly string[] {
  return capabilities?.bounding ?? DEFAULT_CAPABILITIES;
}

/**
 * Expands "all capabilities" to the agent's own bounding set, because the agent cannot grant more.
 * @param status the contents of /proc/self/status
 */
export function withAllCapabilities(linux: LinuxOptions, status: string): LinuxOptions {
  const { privileged, capabilities } = linux;
  if (privileged !== true && capabilities?.isAll !== true) return linux;
  const mask = BigInt(`0x${/^CapBnd:\s*([\da-f]+)$/m.exec(status)?.[1] ?? "0"}`);
  const agentCapabilities = ALL_CAPABILITIES.filter((_, number) => ((mask >> BigInt(number)) & 1n) === 1n);
  const requested = privileged === true ? ALL_CAPABILITIES : (capabilities?.bounding ?? []);
  return {
    ...linux,
    capabilities: { bounding: agentCapabilities.filter((name) => requested.includes(name)) },
  };
}
