// Checks whether the client that sent an ACCEPT may use the secrets that a task refers to.
import { isMember } from "../../access/workloads.ts";
import type { Principal, RequiredPermission } from "../../contract/auth/permissions.ts";
import { mapSecrets } from "../../contract/redact-secrets.ts";
import type { SecretReference } from "../../contract/types.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { locateSecret, namespaceSecretOf } from "./references.ts";

/**
 * @param launched TaskInfos and ExecutorInfos
 * @returns the reason for the denial, or null if the client is authorized
 */
export function authorizeSecrets(
  launched: readonly unknown[],
  options: {
    readonly principal: Principal | null;
    readonly framework: FrameworkSpec;
    readonly state: ClusterState;
  },
  authorize: (requests: readonly RequiredPermission[]) => string | null,
): string | null {
  const { principal, framework, state } = options;
  const references: SecretReference[] = [];
  mapSecrets(launched, (secret) => {
    if (secret.reference !== undefined) references.push(secret.reference);
    return secret;
  });
  if (references.length === 0) return null;
  const owner = framework.principal ?? "";
  // Without authentication, FrameworkInfo.principal is only a claim.
  const isOwned = (reference: SecretReference) => locateSecret(reference, framework, state).owner === owner;
  if (principal === null && owner !== "" && references.some(isOwned))
    return `Only a framework that authenticates as '${owner}' may use the secrets of that principal`;
  const isOwnerless = (reference: SecretReference) => locateSecret(reference, framework, state).owner === "";
  if (isMember(principal) && references.some(isOwnerless))
    return "A member of a namespace may not use the secrets of a store that has no owner";
  const names = references.flatMap((reference) => namespaceSecretOf(reference) ?? []);
  const isOfServices = (reference: SecretReference) =>
    namespaceSecretOf(reference) !== undefined && Boolean(locateSecret(reference, framework, state).owner);
  if (principal === null && references.some(isOfServices))
    return "Only an authenticated framework may use the secrets of a namespace";
  return authorize([
    { permission: "use_stores", object: { principal: owner } },
    ...names.map((name) => ({ permission: "change_services", object: { path: `/${name}` } }) as const),
  ]);
}
