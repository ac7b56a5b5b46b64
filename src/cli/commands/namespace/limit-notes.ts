// What an operator should know about the limits of namespaces that were accepted.
import type { NamespaceInfo } from "../../../contract/namespace-listing.ts";
import { STORE_OWNER_CHARACTERS_MAX } from "../../../state/limits.ts";

const STORE_MB = STORE_OWNER_CHARACTERS_MAX / (1024 * 1024);

/** Undefined unless the namespaces can fill the store of the built-in frameworks without reaching their limits. */
export function storeOvercommitment(
  namespaces: readonly Pick<NamespaceInfo, "policy">[],
): string | undefined {
  const total = namespaces.reduce((sum, { policy }) => sum + (policy.max?.store ?? 0), 0);
  return total <= STORE_MB
    ? undefined
    : `the store limits of all namespaces add up to ${total} MB, but they share ${STORE_MB} MB (STORE_OWNER_CHARACTERS_MAX). ` +
        "If that fills up, no namespace can deploy. Lower some with: tepui namespace update NAME --max store=MB";
}

export function unboundedQuotaNote(name: string, share: number | undefined): string {
  const amount =
    share === undefined
      ? "all free CPUs and memory"
      : `${share}% of a cluster that has other namespaces (limit share)`;
  return (
    `Note: '${name}' has no quota limit, so it can use ${amount}. ` +
    `Set one with: tepui namespace update ${name} --limit "cpus:N;mem:MB"`
  );
}
