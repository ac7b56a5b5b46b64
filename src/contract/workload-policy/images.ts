// The rule registries.
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import { isArchivePath, normalizeReference } from "../container-options/image-reference.ts";
import { checkHostPath } from "./host-paths.ts";
import type { Denial } from "./violation.ts";

/** An OCI archive is a file on the host, so host-mounts applies to it instead. */
export function checkImage(policy: WorkloadPolicy, image: string): Denial | null {
  if (isArchivePath(image)) return checkHostPath(policy, "the image archive", image);
  if (policy.registries.includes("*")) return null;
  const [, registry = "", repository = ""] = /^([^/]*)\/([^:@]*)/.exec(normalizeReference(image)) ?? [];
  const name = `${registry.toLowerCase()}/${repository}/`;
  if (policy.registries.some((prefix) => name.startsWith(normalizePrefix(prefix)))) return null;
  const allowed = policy.registries.join(", ");
  return {
    rule: "registries",
    what: `the image '${image}'`,
    value: registry,
    ...(allowed === "" ? {} : { remedy: `Use an image from ${allowed}` }),
  };
}

/** The trailing slash makes a prefix match whole components only. */
function normalizePrefix(prefix: string): string {
  return `${prefix.toLowerCase()}/`.replace(/\/+$/, "/").replace(/^index\.docker\.io\//, "docker.io/");
}
