// The rule host-mounts, which covers every host path that a workload names.
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import type { Denial } from "./violation.ts";

/** A path with `..` is only within `/`, because its meaning depends on symlinks. */
export function isWithinAny(directories: readonly string[], path: string): boolean {
  const parts = components(path);
  return directories
    .map(components)
    .some(
      (prefix) =>
        prefix.length === 0 || (!parts.includes("..") && prefix.every((part, i) => part === parts[i])),
    );
}

/** @param use phrased to precede the path, such as "mounting the host path" */
export function checkHostPath({ hostMounts }: WorkloadPolicy, use: string, path: string): Denial | null {
  if (isWithinAny(hostMounts, path)) return null;
  const denial = { rule: "host-mounts", what: `${use} '${path}'` } as const;
  return components(path).includes("..")
    ? { ...denial, value: "/", remedy: "Write the path without '..'" }
    : { ...denial, value: path };
}

function components(path: string): readonly string[] {
  return path.split("/").filter((part) => part !== "" && part !== ".");
}
