// Checks new frameworks, tokens and declared virtual addresses against the limits of their namespaces.

import { limitMessage } from "../../access/maxima.ts";
import type { Millis } from "../../kernel/ids.ts";
import { isBuiltInFramework } from "../built-in/principal.ts";
import type { AccessToken, ClusterState, FrameworkSpec } from "../model.ts";
import { topLevelRole } from "./held.ts";
import { ADDRESSES_REMEDY } from "./launch-limits.ts";
import { addressesUsedBy, frameworksOf, hasRoleIn, namespaceOfToken, tokensOf } from "./used.ts";

/** @param before a framework that is in a namespace may stay there, even above the limit */
export function checkFrameworkLimit(
  state: ClusterState,
  spec: FrameworkSpec,
  before: FrameworkSpec | undefined,
): string | null {
  for (const name of new Set(spec.roles.map(topLevelRole))) {
    const maximum = state.namespaces.get(name)?.policy.max?.frameworks;
    if (maximum === undefined || (before !== undefined && hasRoleIn(before, name))) continue;
    if (!isBuiltInFramework(state, spec) && frameworksOf(state, name) >= maximum)
      return limitMessage(name, "frameworks", maximum, "Tear down unused frameworks");
  }
  return null;
}

export function checkTokenLimit(
  state: ClusterState,
  token: Pick<AccessToken, "claims">,
  now: Millis,
): string | null {
  const name = namespaceOfToken(token) ?? "";
  const maximum = state.namespaces.get(name)?.policy.max?.tokens;
  return maximum === undefined || tokensOf(state, name, now) < maximum
    ? null
    : limitMessage(name, "tokens", maximum, "Revoke unused tokens");
}

export function checkAddressLimit(state: ClusterState, name = ""): string | null {
  const maximum = state.namespaces.get(name)?.policy.max?.addresses;
  return maximum === undefined || addressesUsedBy(state, name) < maximum
    ? null
    : limitMessage(name, "addresses", maximum, ADDRESSES_REMEDY);
}
