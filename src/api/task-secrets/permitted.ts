// Whether the client behind an ACCEPT may use the secrets that a task refers to.
import type { Caller, Need } from "../../contract/permissions.ts";
import type { SecretReference } from "../../contract/types.ts";
import { mapSecrets } from "../../contract/without-secrets.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { referenced } from "./references.ts";

/**
 * @param launched TaskInfos and ExecutorInfos
 * @returns the reason for the denial, or null if the client is authorized
 */
export function deniesSecrets(
  launched: readonly unknown[],
  of: { readonly caller: Caller | null; readonly framework: FrameworkSpec; readonly state: ClusterState },
  denies: (needs: readonly Need[]) => string | null,
): string | null {
  const { caller, framework, state } = of;
  const references: SecretReference[] = [];
  mapSecrets(launched, (secret) => {
    if (secret.reference !== undefined) references.push(secret.reference);
    return secret;
  });
  if (references.length === 0) return null;
  const principal = framework.principal ?? "";
  // Without authentication, FrameworkInfo.principal is only a claim.
  const isOwned = (reference: SecretReference) =>
    referenced(reference, framework, state).store?.owner === principal;
  if (caller === null && principal !== "" && references.some(isOwned))
    return `Only a framework that authenticates as '${principal}' may use the secrets of that principal`;
  return denies([{ permission: "use_stores", subject: { principal } }]);
}
