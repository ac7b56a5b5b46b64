// Lets a new leader leave out the workload policies that a resuming agent already has.
import { createHash } from "node:crypto";
import type { NamespacePolicy } from "./violation.ts";

/** Equal policies may have different digests if their fields are in another order. They are then sent again. */
export function policiesDigest(policies: readonly NamespacePolicy[]): string {
  const rows = policies.map(({ name, policy, since }) => JSON.stringify([name, policy, since]));
  return createHash("sha256").update(rows.sort().join()).digest("base64");
}
