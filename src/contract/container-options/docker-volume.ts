// Parses Docker's `--volume` and `--tmpfs` options.

import type { OptionsDraft } from "./draft.ts";
import { addBindMount, addTmpfs } from "./setters.ts";
import type { HostMount } from "./types.ts";

/** Flags that have no effect here, such as SELinux labels and Docker Desktop's cache modes. */
const IGNORED_FLAGS: ReadonlySet<string> = new Set("rw z Z cached delegated consistent nocopy".split(" "));

const PROPAGATION: Readonly<Record<string, HostMount["propagation"]>> = {
  private: "private",
  rprivate: "private",
  shared: "shared",
  rshared: "shared",
  slave: "slave",
  rslave: "slave",
};

/**
 * `/host:/container`, optionally followed by flags such as `:ro`.
 * @param isMade whether a missing source is created
 */
export function parseVolumeOption(value: string, draft: OptionsDraft, isMade = true): string | undefined {
  const expected = '"/path/on/the/agent:/path/in/the/container", optionally with ":ro",';
  const [source = "", target = "", flagList = "", ...rest] = value.trim().split(":");
  const flags = splitOptions(flagList);
  const isKnown = (flag: string) => flag === "ro" || IGNORED_FLAGS.has(flag) || flag in PROPAGATION;
  if (rest.length > 0 || !flags.every(isKnown)) return expected;
  const propagation = flags.map((flag) => PROPAGATION[flag]).find((mode) => mode !== undefined);
  const mount = {
    source,
    target,
    readOnly: flags.includes("ro"),
    isMade,
    ...(propagation && { propagation }),
  };
  return addBindMount(mount, draft) && expected;
}

/** `/run`, `/run:size=64m,mode=755`. */
export function parseTmpfsOption(value: string, draft: OptionsDraft): string | undefined {
  const [path = "", flagList = ""] = value.trim().split(/:(.*)/s);
  return addTmpfs(path, splitOptions(flagList), draft);
}

export function splitOptions(list: string): readonly string[] {
  return list.split(",").filter((flag) => flag !== "");
}
