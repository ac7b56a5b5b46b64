// Which version of a service decides its routes and its ports on the ingress. A version that has not proved itself must not take
// the site down.

import type { PathId } from "../../shared/definitions/types.ts";
import { instancesOf, specOf } from "../api/render/specs.ts";
import { isServing } from "../core/instances/serving.ts";
import { configVersionOf, versionOf } from "../core/run-spec.ts";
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

function servingPredecessorOf(state: ServicesState, spec: RunSpec): RunSpec | undefined {
  let newest: RunSpec | undefined;
  for (const instance of instancesOf(state, spec.definition.id)) {
    const own = specOf(state, instance);
    if (own === undefined || !isServing(own, instance)) continue;
    if (configVersionOf(own) === configVersionOf(spec)) return undefined;
    if (newest === undefined || isPreferred(own, newest)) newest = own;
  }
  return newest;
}

/** An instance of an abandoned canary may still serve. */
function isPreferred(a: RunSpec, b: RunSpec): boolean {
  return a.wasHealthy === b.wasHealthy ? versionOf(a) > versionOf(b) : a.wasHealthy === true;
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
