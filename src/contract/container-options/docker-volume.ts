// Parses Docker's `--volume` and `--tmpfs` options.

import { parseBytes } from "./docker-values.ts";
import type { OptionsDraft } from "./draft.ts";
import { normalizeTarget } from "./paths.ts";
import type { HostMount } from "./types.ts";

/** Flags that have no effect here, such as SELinux labels and Docker Desktop's cache modes. */
const IGNORED_FLAGS: ReadonlySet<string> = new Set(
  "rw z Z cached delegated consistent nocopy private rprivate".split(" "),
);

const PROPAGATION: Readonly<Record<string, HostMount["propagation"]>> = {
  shared: "shared",
  rshared: "shared",
  slave: "slave",
  rslave: "slave",
};

/**
 * `/host:/container`, optionally followed by flags such as `:ro`.
 * @param isMade whether a missing source is created
 */
export function parseVolumeOption(
  value: string,
  { mounts }: OptionsDraft,
  isMade = true,
): string | undefined {
  const [source = "", path = "", flagList = ""] = value.trim().split(":");
  const target = normalizeTarget(path);
  const flags = flagList.split(",").filter((flag) => flag !== "");
  const unknownFlag = flags.find(
    (flag) => flag !== "ro" && !IGNORED_FLAGS.has(flag) && !(flag in PROPAGATION),
  );
  if (
    !source.startsWith("/") ||
    target === null ||
    unknownFlag !== undefined ||
    value.split(":").length > 3
  ) {
    return '"/path/on/the/agent:/path/in/the/container", optionally with ":ro",';
  }
  const propagation = flags.map((flag) => PROPAGATION[flag]).find((mode) => mode !== undefined);
  mounts.push({
    kind: "host",
    source,
    target,
    readOnly: flags.includes("ro"),
    isMade,
    ...(propagation === undefined ? {} : { propagation }),
  });
  return undefined;
}

/** Docker's default tmpfs options. */
export const DEFAULT_TMPFS_OPTIONS: readonly string[] = ["nosuid", "nodev", "noexec"];

/** `/run`, `/run:size=64m,mode=755`. */
export function parseTmpfsOption(value: string, { mounts }: OptionsDraft): string | undefined {
  const [path = "", flagList = ""] = value.trim().split(/:(.*)/s);
  const target = path.startsWith("/") ? normalizeTarget(path) : null;
  const flags = flagList.split(",").filter((flag) => flag !== "");
  if (target === null || !flags.every(isTmpfsOption)) return 'a path such as "/run:size=64m,mode=755"';
  const overridden = new Set(flags.flatMap((flag) => OVERRIDES[flag] ?? []));
  const options = DEFAULT_TMPFS_OPTIONS.filter((option) => !overridden.has(option));
  mounts.push({ kind: "tmpfs", target, options: [...options, ...flags] });
  return undefined;
}

const OVERRIDES: Readonly<Record<string, string>> = { exec: "noexec", suid: "nosuid", dev: "nodev" };
const FLAGS: ReadonlySet<string> = new Set(
  "exec noexec suid nosuid dev nodev ro rw sync async atime noatime relatime strictatime".split(" "),
);

function isTmpfsOption(flag: string): boolean {
  const [name = "", value = ""] = flag.split("=");
  if (name === "size") return value.endsWith("%") || parseBytes(value) !== undefined;
  return FLAGS.has(flag) || (/^(mode|uid|gid|nr_inodes|nr_blocks)$/.test(name) && /^\d+[kmg]?$/.test(value));
}
