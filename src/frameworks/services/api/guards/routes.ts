// Refuses a change that would take a site down: one with invalid routes, or one that a proxy would not learn of.
import { err, type Result } from "../../../../kernel/result.ts";
import { type Namespaces, NO_NAMESPACES } from "../../../shared/definitions/namespaces.ts";
import { createRejection, type Rejection } from "../../../shared/definitions/rejection.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { isSameConfig } from "../../core/run-spec.ts";
import { changedKeys } from "../../definitions/edits/overlay-map.ts";
import { isForOtherProvider, routeErrors } from "../../discovery/route-errors.ts";
import { isRouteLabel, MAINTENANCE_LABEL, REDIRECT_LABEL } from "../../discovery/site-labels.ts";
import { routesOfApp } from "../../discovery/traefik-app.ts";
import { ingressSettingsOf, isOwnTraefik } from "../../ingress/http/proxy-spec.ts";
import type { RunningProxy } from "../../ingress/http/proxy-tracker.ts";
import { staleProxyText } from "../../ingress/http/status.ts";
import type { DesiredState, RunSpec } from "../../model.ts";
import { checkIngressPorts } from "./ingress-ports.ts";

/** @param next the result of a change to `desired` */
export function checkRoutes(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
  namespaces: Namespaces,
): Result<DesiredState, Rejection> {
  return checkHttpRoutes(desired, checkIngressPorts(desired, next, namespaces), namespaces);
}

/** An error that the stored version already has passes, so that the service can still be scaled and updated. */
function checkHttpRoutes(
  desired: DesiredState,
  next: Result<DesiredState, Rejection>,
  namespaces: Namespaces,
): Result<DesiredState, Rejection> {
  if (!next.ok) return next;
  const { specs } = next.value;
  const changed = [...changedKeys(desired.specs, specs)]
    .flatMap((id) => specs.get(id) ?? [])
    .filter(hasRouteLabels);
  if (changed.length === 0) return next;
  const proxies = {
    hasIngress: ingressSettingsOf(next.value) !== undefined,
    hasOwn: specs.values().some(isOwnTraefik),
  };
  const details = changed.flatMap((spec) => {
    if (isForOtherProvider(spec.definition, proxies)) return [];
    const old = desired.specs.get(spec.definition.id);
    const stored = old === undefined ? [] : routeErrors(old, namespaces, proxies);
    const prefix = changed.length > 1 ? `${spec.definition.id}: ` : "";
    return routeErrors(spec, namespaces, proxies)
      .filter(
        ({ label, message }) => !stored.some((each) => each.label === label && each.message === message),
      )
      .map(({ label, message }) => ({ path: "/labels", errors: [`${prefix}${label} ${message}`] }));
  });
  return details.length === 0 ? next : err(createRejection(422, "Object is not valid", details));
}

export const SITE_LABELS_REFUSAL = createRejection(
  409,
  `${REDIRECT_LABEL} and ${MAINTENANCE_LABEL} need the upgrade to be finalized; run tepui upgrade finalize`,
);

/** Until the finalization, a services process that ignores these labels can become the leader. */
export function addsSiteLabels(desired: DesiredState, next: DesiredState): boolean {
  const has = ({ specs }: DesiredState, id: PathId, label: string) =>
    specs.get(id)?.definition.labels?.[label] !== undefined;
  return [...changedKeys(desired.specs, next.specs)].some((id) =>
    [REDIRECT_LABEL, MAINTENANCE_LABEL].some((label) => has(next, id, label) && !has(desired, id, label)),
  );
}

function hasRouteLabels({ definition }: RunSpec): boolean {
  return Object.keys(definition.labels ?? {}).some(isRouteLabel);
}

/** A proxy with outdated routes would send every request to the instances that the change stops. */
export function checkProxies(
  desired: DesiredState,
  next: DesiredState,
  misrouting: readonly RunningProxy[],
  restart: readonly PathId[] = [],
): Rejection | undefined {
  const [proxy] = misrouting;
  if (proxy === undefined) return undefined;
  const replaced = [...changedKeys(desired.specs, next.specs), ...restart].find((id) => {
    const [old, spec] = [desired.specs.get(id), next.specs.get(id)];
    if (old?.kind !== "app" || spec === undefined || isOwnTraefik(old)) return false;
    const isReplaced = restart.includes(id) || !isSameConfig(old, spec);
    return isReplaced && routesOfApp(old.definition, NO_NAMESPACES)?.ok === true;
  });
  if (replaced === undefined) return undefined;
  return createRejection(
    422,
    `Nothing was changed, because the visitors of ${replaced} would get errors: ${staleProxyText(proxy)}. To deploy anyway, use --force`,
  );
}
