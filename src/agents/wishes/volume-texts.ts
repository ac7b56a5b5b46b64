// Parses Docker's `--volume` and `--tmpfs` options.
import { normalTarget } from "../volume-places.ts";
import type { Draft } from "./draft.ts";
import { readBytes } from "./sizes.ts";
import type { HostMount } from "./types.ts";

/** Flags that have no effect here, such as SELinux labels and Docker Desktop's cache modes. */
const IDLE_WORDS: ReadonlySet<string> = new Set(
  "rw z Z cached delegated consistent nocopy private rprivate".split(" "),
);

const PROPAGATION: Readonly<Record<string, HostMount["propagation"]>> = {
  shared: "shared",
  rshared: "shared",
  slave: "slave",
  rslave: "slave",
};

/** `/host:/container`, optionally followed by flags such as `:ro`. */
export function readVolume(value: string, { mounts }: Draft): string | undefined {
  const [source = "", path = "", words = ""] = value.trim().split(":");
  const target = normalTarget(path);
  const given = words.split(",").filter((word) => word !== "");
  const strange = given.find((word) => word !== "ro" && !IDLE_WORDS.has(word) && !(word in PROPAGATION));
  if (!source.startsWith("/") || target === null || strange !== undefined || value.split(":").length > 3) {
    return '"/path/on/the/agent:/path/in/the/container", optionally with ":ro",';
  }
  const propagation = given.map((word) => PROPAGATION[word]).find((each) => each !== undefined);
  mounts.push({
    kind: "host",
    source,
    target,
    readOnly: given.includes("ro"),
    isMade: true,
    ...(propagation === undefined ? {} : { propagation }),
  });
  return undefined;
}

/** Docker's default tmpfs options. */
export const TEMPORARY_OPTIONS: readonly string[] = ["nosuid", "nodev", "noexec"];

/** `/run`, `/run:size=64m,mode=755`. */
export function readTemporary(value: string, { mounts }: Draft): string | undefined {
  const [path = "", words = ""] = value.trim().split(/:(.*)/s);
  const target = path.startsWith("/") ? normalTarget(path) : null;
  const given = words.split(",").filter((word) => word !== "");
  if (target === null || !given.every(isTemporaryOption)) return 'a path such as "/run:size=64m,mode=755"';
  const lifted = new Set(given.flatMap((word) => LIFTED[word] ?? []));
  const options = TEMPORARY_OPTIONS.filter((option) => !lifted.has(option));
  mounts.push({ kind: "tmpfs", target, options: [...options, ...given] });
  return undefined;
}

const LIFTED: Readonly<Record<string, string>> = { exec: "noexec", suid: "nosuid", dev: "nodev" };
const FLAGS: ReadonlySet<string> = new Set(
  "exec noexec suid nosuid dev nodev ro rw sync async atime noatime relatime strictatime".split(" "),
);

function isTemporaryOption(word: string): boolean {
  const [name = "", value = ""] = word.split("=");
  if (name === "size") return value.endsWith("%") || readBytes(value) !== undefined;
  return FLAGS.has(word) || (/^(mode|uid|gid|nr_inodes|nr_blocks)$/.test(name) && /^\d+[kmg]?$/.test(value));
}
