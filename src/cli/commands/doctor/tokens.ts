// Reports the tokens of namespaces that an earlier release gave a principal that others have too.
import type { ItemOf } from "../../../contract/calls/route-request.ts";
import { type Finding, finding, listNames } from "../../../host/doctor/finding.ts";
import { namespacePrincipal, namespacesOfOwner } from "../../../kernel/namespaced-names.ts";
import type { Result } from "../../../kernel/result.ts";
import { BUILT_IN } from "../../../migrations/state/token-principals.ts";

type ListedToken = ItemOf<"GET /tepui/v1/tokens", "tokens">;

/** @param listing of /tepui/v1/tokens, which has the collisions only for the cluster's admins */
export function checkTokenPrincipals(listing: Result<string, string>): readonly Finding[] {
  const { tokens = [] } = (listing.ok ? JSON.parse(listing.value) : {}) as {
    tokens?: readonly ListedToken[];
  };
  const colliding = tokens.filter(({ collidesWith }) => collidesWith !== undefined);
  return [
    ...Map.groupBy(colliding, ({ namespace, principal }) => `${namespace} ${principal}`).values(),
  ].flatMap((group) => group.slice(0, 1).map((first) => collisionFinding(first, group)));
}

function collisionFinding(
  { principal, namespace = "", collidesWith = [] }: ListedToken,
  all: readonly ListedToken[],
): Finding {
  const own = namespacePrincipal(namespace, principal);
  const consequence = collidesWith.includes(BUILT_IN)
    ? `is named like the principal of the built-in frameworks, so it acts as ${own}; it could read their stores before the upgrade`
    : `shares its principal and its stores with ${listNames(collidesWith.map(describeOther))}`;
  return finding("auth", "warning", `the token ${principal} of namespace ${namespace} ${consequence}`, {
    fix: `Replace it with a token for ${own}, and copy the stores that it needs.`,
    commands: [
      `tepui tokens create ${own} --namespace ${namespace}`,
      `tepui tokens revoke ${all.map(({ id }) => id).join(" ")}`,
    ],
  });
}

function describeOther(other: string): string {
  const [namespace] = namespacesOfOwner(other);
  return namespace === undefined ? "a user of the whole cluster" : `a token of namespace ${namespace}`;
}
