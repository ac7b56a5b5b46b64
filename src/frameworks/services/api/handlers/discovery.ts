// Handlers under `/v2/discovery`, which Marathon does not have: service discovery for Traefik and Prometheus.

import { ANY_HOST_NAME, isHostName, parsePorts } from "../../../../kernel/declarations/claims.ts";
import { isObject } from "../../../../kernel/is-object.ts";
import type { WorkloadClaims } from "../../../runtime/claim-registry.ts";
import { errorReply, json, message, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, bodyOf } from "../../../shared/api/request.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import { labelErrors } from "../../discovery/label-errors.ts";
import { targetGroups } from "../../discovery/prometheus.ts";
import { routedApps } from "../../discovery/routed-version.ts";
import { ruleConflicts, traefikConfiguration } from "../../discovery/traefik.ts";
import { withCheckFallbacks } from "../../discovery/traefik-failover.ts";
import type { ServicesState } from "../../model.ts";
import type { ApiContext } from "../context.ts";
import { treeOf } from "../group-tree.ts";
import type { ReplyTo } from "../responses.ts";

export function getTraefikConfiguration(
  { services, settings, ingress }: ApiContext,
  request: ApiRequest,
): Reply {
  ingress?.recordPoll(request.forwardedFor ?? request.clientIp);
  const state = services.state();
  const apps = routedApps(state, appsOf(state), services.unrestrictedState?.());
  const { http } = traefikConfiguration(state, apps, settings.namespaces);
  return json(http === undefined ? {} : { http: withCheckFallbacks(http) });
}

export function listPrometheusTargets({ services }: ApiContext): Reply {
  const state = services.state();
  return json(targetGroups(state, routedApps(state, appsOf(state), services.unrestrictedState?.())));
}

/** A rule can conflict with that of an app that the client may not view. */
export function listLabelErrors(
  { services, settings: { namespaces } }: ApiContext,
  { query }: ApiRequest,
): ReplyTo<"GET /v2/discovery/errors"> {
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

/** For `--dry-run`, which previews the rest of a change on the client. */
export async function checkClaims(
  { services, rights }: ApiContext,
  request: ApiRequest,
): Promise<ReplyTo<"POST /v2/discovery/claims">> {
  const body = bodyOf(request);
  if (!body.ok) return errorReply(body.error);
  const claims = body.value;
  if (!Array.isArray(claims) || !claims.every(isClaims))
    return message(400, 'Expecting a list such as [{"path": "/shop/web", "ports": ["80"], "hostNames": []}]');
  const denial = claims.map(({ path }) => rights?.checkChange(path)).find((each) => each !== undefined);
  return denial === undefined
    ? json({ refusal: (await services.claims?.check(claims))?.message })
    : errorReply(denial);
}

function isClaims(value: unknown): value is WorkloadClaims {
  const isList = (list: unknown, isValid: (item: string) => unknown) =>
    Array.isArray(list) && list.every((item) => typeof item === "string" && isValid(item));
  return (
    isObject(value) &&
    isList([value.path], (path) => path.startsWith("/")) &&
    isList(value.ports, parsePorts) &&
    isList(value.hostNames, (name) => name === ANY_HOST_NAME || isHostName(name))
  );
}

function appsOf({ desired }: ServicesState): readonly AppDefinition[] {
  return treeOf(desired).appsWithin("/");
}
