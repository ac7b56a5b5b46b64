// Handlers that read apps under `/v2/apps`.

import { errorReply, json, jsonList, notFound, type Reply } from "../../../shared/api/reply.ts";
import { type ApiRequest, idParam, queryFlag } from "../../../shared/api/request.ts";
import { absolutePath } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { appFilter } from "../../definitions/index.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import { routedApps } from "../../discovery/routed-version.ts";
import type { ApiContext } from "../context.ts";
import { treeOf } from "../group-tree.ts";
import { type AppPart, AppRenderer, appParts } from "../render/apps.ts";
import { ingressReply } from "../render/ingress-apps.ts";
import { appOf } from "./apply-edit.ts";

const LIST_EMBEDS: readonly AppPart[] = ["counts", "deployments"];
const DETAIL_EMBEDS: readonly AppPart[] = ["counts", "tasks", "lastTaskFailure", "deployments"];

export function listApps(context: ApiContext, request: ApiRequest): Reply {
  const { query } = request;
  const [id, cmd, label] = ["id", "cmd", "label"].map((name) => query.get(name) ?? undefined);
  const filter = appFilter({ id, cmd, label });
  if (!filter.ok) return errorReply(filter.error);
  const state = context.services.state();
  const desired = treeOf(state.desired).appsWithin("/");
  const apps = queryFlag(request, "routed")
    ? routedApps(state, desired, context.services.unrestrictedState?.())
    : desired;
  const digest = query.get("ingressDigest");
  if (digest !== null)
    return ingressReply(context.services.unrestrictedState?.() ?? state, apps.filter(filter.value), digest);
  return appListReply(
    context,
    apps.filter(filter.value),
    appParts(query.getAll("embed"), LIST_EMBEDS),
    "apps",
  );
}

/** `/v2/apps/group/*` lists all apps in the group. */
export function getAppOrApps(context: ApiContext, request: ApiRequest): Reply {
  const { desired } = context.services.state();
  const parts = appParts(request.query.getAll("embed"), DETAIL_EMBEDS);
  const group = wildcardGroupOf(request);
  if (group !== null) {
    if (!desired.groups.has(group)) return unknownGroup(group);
    return appListReply(context, treeOf(desired).appsWithin(group), parts, "*");
  }
  const app = appOf(desired, idParam(request));
  return app === undefined
    ? unknownApp(idParam(request))
    : json({ app: appRendererOf(context).render(app, parts) });
}

export function appListReply(
  context: ApiContext,
  apps: readonly AppDefinition[],
  parts: ReadonlySet<AppPart>,
  name?: string,
): Reply {
  const renderer = appRendererOf(context);
  return jsonList(apps, (app) => renderer.render(app, parts), name);
}

/** Returns the group of a `group/*` path, or null for an app id. */
export function wildcardGroupOf({ params }: ApiRequest): PathId | null {
  const group = /^((?:.+\/)?)\*$/.exec(params.id ?? "");
  return group === null ? null : absolutePath(`/${group[1]}`);
}

export function appRendererOf({ services, clock }: ApiContext): AppRenderer {
  return new AppRenderer(services.state(), clock.wallMs());
}

export function unknownApp(id: PathId): Reply<never> {
  return notFound(`App '${id}' does not exist`);
}

export function unknownGroup(id: PathId): Reply {
  return notFound(`Group '${id}' does not exist`);
}
