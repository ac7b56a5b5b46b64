// Handlers under `/v2/discovery`, which Marathon does not have: service discovery for Traefik and Prometheus.

import { json, type Reply } from "../../../shared/api/reply.ts";
import type { ApiRequest } from "../../../shared/api/request.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import { labelErrors } from "../../discovery/label-errors.ts";
import { targetGroups } from "../../discovery/prometheus.ts";
import { ruleConflicts, traefikConfiguration } from "../../discovery/traefik.ts";
import type { ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { treeOf } from "../group-tree.ts";

export function getTraefikConfiguration({ services, settings }: ApiContext): Reply {
  const state = services.state();
  return json(traefikConfiguration(state, appsOf(state), settings.namespaces));
}

export function listPrometheusTargets({ services }: ApiContext): Reply {
  const state = services.state();
  return json(targetGroups(state, appsOf(state)));
}

/** A rule can conflict with that of an app that the client may not view. */
export function listLabelErrors(
  { services, settings: { namespaces } }: ApiContext,
  { query }: ApiRequest,
): Reply {
  const wanted = query.get("id");
  const apps = appsOf(services.state()).filter(({ id }) => wanted === null || id === wanted);
  const ids = new Set(apps.map(({ id }) => id));
  const all = services.unrestrictedState?.() ?? services.state();
  const invalid = apps.flatMap((app) =>
    labelErrors(app, namespaces).map((error) => ({ id: app.id, ...error })),
  );
  return json({
    errors: [...invalid, ...ruleConflicts(all, appsOf(all), namespaces).filter(({ id }) => ids.has(id))],
  });
}

function appsOf({ desired }: ServicesState): readonly AppDefinition[] {
  return treeOf(desired).appsWithin("/");
}
