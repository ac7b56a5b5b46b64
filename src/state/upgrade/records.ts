// The events that accompany a rise of the log format. They record what the older format left to be inferred.

import type { Event } from "../events.ts";
import { BUILT_IN_PRINCIPAL_SINCE } from "../format.ts";
import type { ClusterState } from "../model.ts";
import { inferBuiltInPrincipal } from "./built-in-principal.ts";
import { moveSecretsOnUpgrade } from "./secrets.ts";
import { recordFormerPrincipals } from "./token-principals.ts";

export function recordsOnUpgrade(state: ClusterState, format: number): readonly Event[] {
  if (state.format >= BUILT_IN_PRINCIPAL_SINCE || format < BUILT_IN_PRINCIPAL_SINCE) return [];
  const principal = inferBuiltInPrincipal(state);
  return [
    ...(principal === undefined ? [] : [{ kind: "BuiltInPrincipalRecorded", principal } as const]),
    ...(principal === undefined ? [] : moveSecretsOnUpgrade(state, principal)),
    ...recordFormerPrincipals(state),
  ];
}
