// Derives from the services' state all that the proxies and the status need at one point in time.

import { createHash } from "node:crypto";
import { readLabel } from "../../../../contract/labels.ts";
import type { Namespaces } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { instancesOf } from "../../api/render/specs.ts";
import type { ServicesState } from "../../model.ts";
import { thumbprintOf } from "./acme.ts";
import { type CertificatePlan, type PlanSources, planCertificates } from "./certificate-plan.ts";
import type { ProxyRoutes } from "./protocol.ts";
import { CERTIFICATE_LABEL, HTTP_INGRESS_ID, type IngressSettings, ingressSettingsOf } from "./proxy-spec.ts";
import { isSameList, type Routing, routingOf } from "./routing.ts";
import type { Site } from "./sites.ts";

export interface Snapshot {
  readonly sources: PlanSources;
  readonly routing: Routing;
  readonly sites: readonly Site[];
  /** The services that run Traefik. */
  readonly proxyIds: readonly PathId[];
  /** Undefined unless the HTTP ingress is deployed. */
  readonly ingress:
    | {
        readonly settings: IngressSettings;
        readonly plan: CertificatePlan;
        readonly routes: ProxyRoutes;
        readonly revision: string;
        /** What the routes are made of. */
        readonly inputs: readonly unknown[];
      }
    | undefined;
}

/** @param last what has not changed since is reused */
export function takeSnapshot(
  state: ServicesState,
  namespaces: Namespaces,
  sources: PlanSources,
  last?: Snapshot,
): Snapshot {
  const routing = routingOf(state, namespaces, last?.routing);
  const { sites, ownProxyIds } = routing;
  const settings = ingressSettingsOf(state.desired);
  if (settings === undefined || routing.routes === undefined)
    return { sources, routing, sites, proxyIds: ownProxyIds, ingress: undefined };
  const secret = readLabel(state.desired.specs.get(HTTP_INGRESS_ID)?.definition.labels, CERTIFICATE_LABEL);
  const plan = planCertificates(sites, secret, sources);
  const certificates = [...new Set([...plan.hosts.values()].flatMap(({ certificate }) => certificate ?? []))];
  const accountKey = settings.acme === undefined ? undefined : sources.records.all("account").get("");
  const inputs = [routing.digest, accountKey, ...certificates.map(({ chain }) => chain)];
  const proxyIds = [HTTP_INGRESS_ID, ...ownProxyIds];
  if (last?.ingress !== undefined && isSameList(last.ingress.inputs, inputs))
    return { sources, routing, sites, proxyIds, ingress: { ...last.ingress, settings, plan } };
  const routes: ProxyRoutes = {
    ...routing.routes,
    certificates: certificates.map(({ chain, key }) => ({ certFile: chain, keyFile: key })),
    ...(accountKey !== undefined && { thumbprint: thumbprintOf(accountKey) }),
  };
  const revision = createHash("sha256").update(inputs.join()).digest("hex");
  return { sources, routing, sites, proxyIds, ingress: { settings, plan, routes, revision, inputs } };
}

/** The agents on which a service has a host port that a proxy needs. */
export function agentsWithWebPorts(state: ServicesState): ReadonlySet<string | undefined> {
  const instances = [...state.desired.specs.keys()].flatMap((id) => instancesOf(state, id));
  return new Set(
    instances
      .filter(({ condition }) => condition === "Running")
      .filter(({ tasks }) =>
        Object.values(tasks).some(({ hostPorts }) => hostPorts.includes(80) || hostPorts.includes(443)),
      )
      .map(({ place }) => place?.agentId),
  );
}
