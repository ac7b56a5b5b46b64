// The HTTP API of a user's framework. A workload is authorized like the service with the same path.

import { errorReply, json, jsonList, message, type Reply } from "../shared/api/reply.ts";
import { type ApiRequest, bodyOf } from "../shared/api/request.ts";
import { type MountedRoute, mount, type RequestScope, type RouteSpec } from "../shared/api/route.ts";
import { runningAs } from "../shared/auth/launch-requirements.ts";
import { visibleDefinition } from "../shared/auth/redaction.ts";
import type { Rights } from "../shared/auth/rights.ts";
import type { AnyWorkload, Workloads } from "./framework.ts";
import type { AnyCore } from "./model.ts";
import { parseSpec } from "./requests.ts";
import { usesOf } from "./uses.ts";

interface Context extends RequestScope {
  readonly core: AnyCore;
  readonly workloads: Workloads;
  readonly request: ApiRequest;
  readonly path: string;
}

const ONE = "/v1/workloads/{path+}";
const ROUTES: readonly (RouteSpec & { handle(context: Context): Promise<Reply> })[] = [
  { method: "GET", path: "/v1/workloads", permission: "view", handle: list },
  { method: "GET", path: ONE, permission: "view", handle: get },
  { method: "PUT", path: ONE, permission: "change", body: "json", handle: put },
  { method: "DELETE", path: ONE, permission: "change", handle: remove },
];

/** @param current returns undefined unless the framework is active in this process */
export function mountWorkloadRoutes(
  core: AnyCore,
  current: () => Workloads | undefined,
): readonly MountedRoute[] {
  return mount(core.name, current, ROUTES, (workloads, route, request, scope) =>
    route.handle({ ...scope, core, workloads, request, path: `/${request.params.path ?? ""}` }),
  );
}

async function list({ workloads, rights }: Context): Promise<Reply> {
  const visible = await workloads.list((path) => rights?.mayView(path) ?? true);
  return jsonList(visible, (workload) => render(workload, rights), "workloads");
}

async function get({ core, workloads, rights, path }: Context): Promise<Reply> {
  const rejection = rights?.checkView(path);
  if (rejection !== undefined) return errorReply(rejection);
  workloads.checkReadable(path);
  const [workload] = await workloads.list((other) => other === path);
  return workload === undefined ? notFound(core, path) : json(render(workload, rights));
}

async function put({ core, workloads, rights, request, path }: Context): Promise<Reply> {
  const forbidden = rights?.checkChange(path);
  if (forbidden !== undefined) return errorReply(forbidden);
  const body = bodyOf(request);
  const spec = body.ok ? parseSpec(core, path, body.value) : body;
  if (!spec.ok) return errorReply(spec.error);
  const requirements = { ...runningAs(path, [spec.value.user || "root"]), ...usesOf(core, path, spec.value) };
  await rights?.loadUserVerdicts(requirements);
  const rejection = rights?.checkLaunch(requirements);
  if (rejection !== undefined) return errorReply(rejection);
  const version = await workloads.put(path, spec.value, auditOf(rights, `changed ${core.kind}`, path));
  return version.ok ? json({ path, version: version.value }) : errorReply(version.error);
}

async function remove({ core, workloads, rights, path }: Context): Promise<Reply> {
  const rejection = rights?.checkChange(path);
  if (rejection !== undefined) return errorReply(rejection);
  const existed = await workloads.remove(path, auditOf(rights, `deleted ${core.kind}`, path));
  return existed ? { status: 204 } : notFound(core, path);
}

function render(workload: AnyWorkload, rights: Rights | undefined): AnyWorkload {
  return rights === undefined ? workload : visibleDefinition(workload, workload.path, rights);
}

function auditOf(rights: Rights | undefined, action: string, path: string) {
  const principal = rights?.principal ?? null;
  return principal === null ? undefined : { principal, action, about: [path] };
}

function notFound({ kind }: AnyCore, path: string): Reply {
  return message(404, `The ${kind} ${path} does not exist`);
}
