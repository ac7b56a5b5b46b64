// Records the principal of the built-in frameworks, and marks the frameworks of other principals that have their names.

import { isBuiltIn, SERVICES_FRAMEWORK, SETUP_PRINCIPAL } from "../../kernel/built-in/frameworks.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import type { Event } from "../events.ts";
import type { ClusterState, FrameworkSpec } from "../model.ts";
import { SECRET_STORE } from "../secrets/store.ts";
import { type StoreName, storeIdOf } from "../stores.ts";
import { hasPrincipal } from "./principal.ts";

export const BUILT_IN_EVENTS = {
  BuiltInPrincipalRecorded: {
    since: 12,
    evolve(state, { principal }) {
      state.builtInPrincipal = principal;
      for (const framework of state.frameworks.values()) framework.spec = markNamesake(state, framework.spec);
    },
    preserve(cow) {
      for (const framework of cow.state.frameworks.values()) cow.framework(framework);
    },
    // A watch is routed when it starts, so one of the secrets that is older than this event follows the services' store.
    effects: ({ principal }) =>
      [...new Set([principal, ""])].map((owner) => ({
        to: "watchers",
        storeId: storeIdOf({ owner, name: SERVICES_FRAMEWORK }),
        change: null,
      })),
    text: ({ principal }) => principal || "anonymous clients",
  },
} satisfies Partial<EventKinds>;

/**
 * The first services process makes its principal the built-in one with its first write. Another principal follows only if it
 * adopts that store, if it is the one from `tepui setup`, or if the store and all secrets were removed.
 * @param written the store as it is named after the write
 */
export function recordOnWrite(state: ClusterState, { owner, name }: StoreName): readonly Event[] {
  const { builtInPrincipal: current, stores } = state;
  if (name !== SERVICES_FRAMEWORK || owner === current) return [];
  const exists = (store: StoreName) => stores.all.has(storeIdOf(store));
  const isTaken = current !== undefined && (exists({ owner: current, name }) || exists(SECRET_STORE));
  const adopts = current === "" && !exists({ owner, name });
  return isTaken && !adopts && owner !== SETUP_PRINCIPAL
    ? []
    : [{ kind: "BuiltInPrincipalRecorded", principal: owner }];
}

export function markNamesake({ builtInPrincipal }: ClusterState, spec: FrameworkSpec): FrameworkSpec {
  if (builtInPrincipal === undefined || !isBuiltIn({ name: spec.name })) return spec;
  const { isNamesake: _, ...unmarked } = spec;
  return hasPrincipal(spec, builtInPrincipal) ? unmarked : { ...unmarked, isNamesake: true };
}
