// /v2/kubernetes: creates, lists, upgrades and deletes Kubernetes clusters, and issues kubeconfigs.
import type { UserRequest } from "../../../kernel/user-request.ts";
import { FrameworkError, type PlatformClock } from "../../sdk/index.ts";
import { errorReply, json, message, type Reply } from "../../shared/api/reply.ts";
import { type ApiRequest, bodyOf, queryFlag } from "../../shared/api/request.ts";
import { type MountedRoute, mount, type RequestScope } from "../../shared/api/route.ts";
import type { ClusterSpec } from "../model.ts";
import { checkAdministration, mayView, namespaceOfCluster, pathOfCluster } from "./authorization.ts";
import type { ApiFailure, ClusterView, KubernetesClusters } from "./types.ts";
import { InvalidField, parseCreateRequest, parseUpgradeRequest } from "./validate.ts";

interface Context extends RequestScope {
  readonly kubernetes: KubernetesClusters;
  readonly clock: PlatformClock;
}

const ALL = "/v2/kubernetes";
const ONE = "/v2/kubernetes/{name}";

export const KUBERNETES_ROUTES = [
  { method: "GET", path: ALL, permission: "view", handle: list },
  { method: "POST", path: ALL, permission: "change", handle: create, body: "json" },
  { method: "GET", path: ONE, permission: "view", handle: withCluster(show) },
  { method: "PUT", path: ONE, permission: "change", handle: withCluster(upgrade), body: "json" },
  { method: "DELETE", path: ONE, permission: "change", handle: withCluster(remove) },
  { method: "POST", path: `${ONE}/kubeconfig`, permission: "change", handle: withCluster(kubeconfig) },
] as const;

/** @param current returns the clusters while this process runs them */
export function mountKubernetesRoutes(
  current: () => KubernetesClusters | undefined,
  clock: PlatformClock,
): readonly MountedRoute[] {
  return mount("Kubernetes", current, KUBERNETES_ROUTES, async (kubernetes, route, request, scope) => {
    try {
      return await route.handle({ ...scope, kubernetes, clock }, request);
    } catch (error) {
      if (error instanceof InvalidField) return message(422, error.message);
      if (!(error instanceof FrameworkError)) throw error;
      return message(error.code === "refused" ? 409 : 503, error.message);
    }
  });
}

async function list(context: Context): Promise<Reply> {
  const visible = (await context.kubernetes.specs()).filter((spec) => mayView(spec, context.rights));
  return json({ clusters: visible.map((spec) => toView(context, spec)) });
}

async function create(context: Context, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return errorReply(body.error);
  const requested = parseCreateRequest(body.value, await context.kubernetes.specs(), context.clock.wallMs());
  const createdBy = context.rights?.principal ?? null;
  const spec = createdBy === null ? requested : { ...requested, createdBy };
  const denied = await checkAdministration(spec, context.rights, context.namespaces());
  if (denied !== undefined) return errorReply(denied);
  const maximum = context.namespaces().policies.get(spec.role)?.max?.kubernetes;
  const failure = await context.kubernetes.create(spec, audit(context, "created Kubernetes", spec), maximum);
  return toReply(failure) ?? json(toView(context, spec), 201);
}

function show(context: Context, _request: ApiRequest, spec: ClusterSpec): Reply {
  return json(toView(context, spec));
}

async function upgrade(context: Context, request: ApiRequest, current: ClusterSpec): Promise<Reply> {
  const denied = await checkAdministration(current, context.rights, context.namespaces());
  if (denied !== undefined) return errorReply(denied);
  const body = bodyOf(request);
  if (!body.ok) return errorReply(body.error);
  const spec = parseUpgradeRequest(body.value, current);
  const failure = await context.kubernetes.update(current, spec, audit(context, "upgraded Kubernetes", spec));
  return toReply(failure) ?? json(toView(context, spec));
}

async function remove(context: Context, request: ApiRequest, spec: ClusterSpec): Promise<Reply> {
  const denied = context.rights?.checkChange(pathOfCluster(spec));
  if (denied !== undefined) return errorReply(denied);
  const record = audit(context, "deleted Kubernetes", spec);
  const failure = await context.kubernetes.delete(spec.name, queryFlag(request, "volumes"), record);
  return toReply(failure) ?? json(toView(context, spec), 202);
}

async function kubeconfig(context: Context, request: ApiRequest, spec: ClusterSpec): Promise<Reply> {
  const denied = await checkAdministration(spec, context.rights, context.namespaces());
  if (denied !== undefined) return errorReply(denied);
  const issued = await context.kubernetes.kubeconfig(
    spec.name,
    { principal: context.rights?.principal ?? "admin", holder: context.rights?.holder },
    request.origin.replace(/^https?:\/\//, ""),
    audit(context, "got a kubeconfig for Kubernetes", spec),
  );
  return issued.ok ? json(issued.value) : message(issued.error.status, issued.error.message);
}

/** A cluster that the client may not view does not exist. */
function withCluster(
  handle: (context: Context, request: ApiRequest, spec: ClusterSpec) => Reply | Promise<Reply>,
) {
  return async (context: Context, request: ApiRequest): Promise<Reply> => {
    const name = (request.params.name ?? "").trim().toLowerCase();
    const spec = (await context.kubernetes.specs()).find((each) => each.name === name);
    return spec === undefined || !mayView(spec, context.rights)
      ? message(404, `Kubernetes '${name}' does not exist`)
      : await handle(context, request, spec);
  };
}

function toView({ kubernetes }: Context, { etcd, ...spec }: ClusterSpec): ClusterView {
  const status = kubernetes.statusOf(spec.name);
  return { ...spec, namespace: namespaceOfCluster(spec), etcdServers: etcd?.servers ?? [], status };
}

function toReply(failure: ApiFailure | undefined): Reply | undefined {
  return failure && message(failure.status, failure.message);
}

function audit({ rights }: Context, action: string, spec: ClusterSpec): readonly UserRequest[] {
  const principal = rights?.principal ?? null;
  const path = namespaceOfCluster(spec) === null ? spec.name : pathOfCluster(spec);
  return principal === null ? [] : [{ principal, action, about: [path] }];
}
