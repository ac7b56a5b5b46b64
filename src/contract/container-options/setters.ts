// Validates one container option and adds it to the draft. Docker's flags and RunOptions share these functions, so the
// workload policy and the agent see the same options for both. Each returns what it expects if the value is invalid.

import { pushAll } from "../../kernel/lists.ts";
import { parseCapability } from "./capabilities.ts";
import { parseBytes } from "./docker-values.ts";
import type { OptionsDraft } from "./draft.ts";
import { normalizeTarget } from "./paths.ts";
import { EXPECTED_ULIMIT, parseRlimit } from "./rlimits.ts";
import type { DeviceMapping, HostMount } from "./types.ts";

export type Expected = string | undefined;

const DEVICE = 'a device such as "/dev/fuse" or "vendor.com/class=name"';

export function addBindMount(mount: Omit<HostMount, "kind">, { mounts }: OptionsDraft): Expected {
  const target = normalizeTarget(mount.target);
  if (!mount.source.startsWith("/") || target === null)
    return "an absolute source and a path in the container";
  mounts.push({ kind: "host", ...mount, target });
  return undefined;
}

/** Docker's default tmpfs options. */
const DEFAULT_TMPFS_OPTIONS: readonly string[] = ["nosuid", "nodev", "noexec"];
const TMPFS_OVERRIDES: Readonly<Record<string, string>> = { exec: "noexec", suid: "nosuid", dev: "nodev" };
const TMPFS_FLAGS: ReadonlySet<string> = new Set(
  "exec noexec suid nosuid dev nodev ro rw sync async atime noatime relatime strictatime".split(" "),
);

export function addTmpfs(path: string, flags: readonly string[], { mounts }: OptionsDraft): Expected {
  const target = path.startsWith("/") ? normalizeTarget(path) : null;
  if (target === null || !flags.every(isTmpfsOption)) return 'a path such as "/run:size=64m,mode=755"';
  const overridden = new Set(flags.flatMap((flag) => TMPFS_OVERRIDES[flag] ?? []));
  const options = DEFAULT_TMPFS_OPTIONS.filter((option) => !overridden.has(option));
  mounts.push({ kind: "tmpfs", target, options: [...options, ...flags] });
  return undefined;
}

/** The kernel would read a comma as the start of another option. */
function isTmpfsOption(flag: string): boolean {
  if (flag.includes(",")) return false;
  const [name = "", value = ""] = flag.split("=");
  if (name === "size") return value.endsWith("%") || parseBytes(value) !== undefined;
  return (
    TMPFS_FLAGS.has(flag) || (/^(mode|uid|gid|nr_inodes|nr_blocks)$/.test(name) && /^\d+[kmg]?$/.test(value))
  );
}

export function addDockerSocket(path: string, { mounts }: OptionsDraft): Expected {
  const target = normalizeTarget(path);
  if (!target?.startsWith("/")) return "an absolute path";
  mounts.push({ kind: "docker-socket", target });
  return undefined;
}

export function setWorkingDir(path: string, draft: OptionsDraft): Expected {
  if (!path.startsWith("/")) return "an absolute path";
  draft.workingDir = path;
  return undefined;
}

export function addCapabilities(given: readonly string[], list: string[]): Expected {
  const names = given.flatMap((name) => parseCapability(name) ?? []);
  if (names.length < given.length) return 'a capability such as "NET_ADMIN"';
  pushAll(list, names);
  return undefined;
}

export function addGroup(value: string, { linux }: OptionsDraft): Expected {
  if (!/^[\w.-]+$/.test(value.trim())) return "a group name or id";
  linux.groups = [...(linux.groups ?? []), value.trim()];
  return undefined;
}

export function addDns(
  keyword: "nameserver" | "search" | "options",
  value: string,
  draft: OptionsDraft,
): Expected {
  if (!/^[\w.:%-]+$/.test(value.trim())) return "one name or address";
  draft.linux.dns = [...(draft.linux.dns ?? []), `${keyword} ${value.trim()}`];
  return undefined;
}

export function addHost(name: string, address: string, { linux }: OptionsDraft): Expected {
  if (!/^[\w.-]+$/.test(name) || !/^[\da-fA-F:.]+$/.test(address)) return "name:address";
  linux.hosts = [...(linux.hosts ?? []), [address, name]];
  return undefined;
}

export function setSysctl(name: string, value: string, { linux }: OptionsDraft): Expected {
  if (!/^[\w./-]+$/.test(name)) return "name=value";
  linux.sysctls = { ...linux.sysctls, [name]: value };
  return undefined;
}

/** 0 means no limit. */
export function setPidsLimit(count: number, { limits }: OptionsDraft): Expected {
  if (!(Number.isInteger(count) && count >= 0 && count < 1e9)) return "an integer";
  limits.pids = count;
  return undefined;
}

export function setUlimit(name: string, soft: string, hard: string, { linux }: OptionsDraft): Expected {
  const limit = parseRlimit(name, soft, hard);
  if (limit === undefined) return EXPECTED_ULIMIT;
  linux.rlimits = [...(linux.rlimits ?? []).filter(({ type }) => type !== limit.type), limit];
  return undefined;
}

export function addDevice({ source, target, access }: DeviceMapping, { linux }: OptionsDraft): Expected {
  if (!source.startsWith("/") || !target.startsWith("/") || !/^[rwm]{1,3}$/.test(access)) return DEVICE;
  linux.devices = [...(linux.devices ?? []), { source, target, access }];
  return undefined;
}

export function addCdiDevice(name: string, { linux }: OptionsDraft): Expected {
  if (!/^[\w.-]+\/[\w.-]+=[\w.:-]+$/.test(name)) return DEVICE;
  linux.cdiDevices = [...(linux.cdiDevices ?? []), name];
  return undefined;
}

/** The name of a file in the agent's directory of profiles, or "unconfined". */
export function setSeccompProfile(name: string, { linux }: OptionsDraft): Expected {
  if (name === "" || name.includes("/")) return SECURITY_OPTION;
  linux.seccomp = name;
  return undefined;
}

export const SECURITY_OPTION = '"no-new-privileges", "seccomp=unconfined" or a profile of the agent';
