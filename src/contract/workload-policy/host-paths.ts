// The rule host-mounts, which covers every host path that a workload names.
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import type { Denial } from "./violation.ts";

/**
 * Returns the deepest allowed directory that contains the path. A path with `..` is allowed only by `/`, because its
 * meaning depends on symlinks.
 */
export function allowedDirectory(directories: readonly string[], path: string): string | undefined {
  const parts = components(path);
  const contains = (directory: string) => {
    const prefix = components(directory);
    return prefix.length === 0 || (!parts.includes("..") && prefix.every((part, i) => part === parts[i]));
  };
  return directories.filter(contains).sort((a, b) => components(b).length - components(a).length)[0];
}

/** @param use phrased to precede the path, such as "mounting the host path" */
export function checkHostPath({ hostMounts }: WorkloadPolicy, use: string, path: string): Denial | null {
  if (allowedDirectory(hostMounts, path) !== undefined) return null;
  const denial = { rule: "host-mounts", what: `${use} '${path}'` } as const;
  return components(path).includes("..")
    ? { ...denial, value: "/", remedy: "Write the path without '..'" }
    : { ...denial, value: path };
}

function components(path: string): readonly string[] {
  return path.split("/").filter((part) => part !== "" && part !== ".");
}
