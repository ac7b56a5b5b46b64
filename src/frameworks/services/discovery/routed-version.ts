// Which version of a service decides its routes and its ports on the ingress. A version that has not proved itself must not take
// the site down.

import type { PathId } from "../../shared/definitions/types.ts";
import { servingPredecessorOf } from "../core/instances/serving.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { RunSpec, ServicesState } from "../model.ts";

/**
 * The services that do not follow their desired version yet. They follow the stable version until its canaries are promoted, and
 * otherwise the newest version that serves, until a new instance does.
 */
export function routedVersions(state: ServicesState): ReadonlyMap<PathId, RunSpec> {
  const routed = new Map<PathId, RunSpec>();
  for (const { after, canaries } of state.deployments.values()) {
    for (const [id, spec] of after) {
      const stable = state.versions.get(id)?.get(canaries?.[id]?.stableVersion ?? "");
      const old = stable ?? (spec && servingPredecessorOf(state, spec));
      if (old !== undefined) routed.set(id, old);
    }
  }
  return routed;
}

/** @param all the unrestricted state, because a client may see an app without seeing its deployment */
export function routedApps(
  visible: ServicesState,
  apps: readonly AppDefinition[],
  all = visible,
): readonly AppDefinition[] {
  const routed = routedVersions(all);
  return apps.map((app) => {
    const spec = visible.versions.get(app.id)?.get(routed.get(app.id)?.definition.version ?? "");
    return spec?.kind === "app" ? spec.definition : app;
  });
}
