// Handlers that read apps under `/v2/apps`.
import { absolutePath, appFilter } from "../../definitions/index.ts";
import type { AppDefinition, PathId } from "../../definitions/types.ts";
import type { ApiContext } from "../context.ts";
import { treeOf } from "../group-tree.ts";
import { json, nothingThere, type Reply, refused, rows } from "../reply.ts";
import { type ApiRequest, idIn } from "../request.ts";
import { type AppPart, AppViewer, appParts } from "../shown/apps.ts";
import { appOf } from "./changing.ts";

const LISTED: readonly AppPart[] = ["counts", "deployments"];
const SHOWN: readonly AppPart[] = ["counts", "tasks", "lastTaskFailure", "deployments"];

export function listApps(context: ApiContext, { query }: ApiRequest): Reply {
  const [id, cmd, label] = ["id", "cmd", "label"].map((name) => query.get(name) ?? undefined);
  const isMeant = appFilter({ id, cmd, label });
  if (!isMeant.ok) return refused(isMeant.error);
  const apps = treeOf(context.services.state().wanted).appsWithin("/").filter(isMeant.value);
  return shownApps(context, apps, appParts(query.getAll("embed"), LISTED), "apps");
}

/** `/v2/apps/group/*` lists all apps in the group. */
export function showAppOrApps(context: ApiContext, request: ApiRequest): Reply {
  const { wanted } = context.services.state();
  const parts = appParts(request.query.getAll("embed"), SHOWN);
  const group = groupOfAll(request);
  if (group !== null) {
    if (!wanted.groups.has(group)) return unknownGroup(group);
    return shownApps(context, treeOf(wanted).appsWithin(group), parts, "*");
  }
  const app = appOf(wanted, idIn(request));
  return app === undefined ? unknownApp(idIn(request)) : json({ app: viewerOf(context).show(app, parts) });
}

export function shownApps(
  context: ApiContext,
  apps: readonly AppDefinition[],
  parts: ReadonlySet<AppPart>,
  name?: string,
): Reply {
  const viewer = viewerOf(context);
  return rows(apps, (app) => viewer.show(app, parts), name);
}

/** Returns the group of a `group/*` path, or null for an app id. */
export function groupOfAll({ named }: ApiRequest): PathId | null {
  const group = /^((?:.+\/)?)\*$/.exec(named.id ?? "");
  return group === null ? null : absolutePath(`/${group[1]}`);
}

export function viewerOf({ services, clock }: ApiContext): AppViewer {
  return new AppViewer(services.state(), clock.wallMs());
}

export function unknownApp(id: PathId): Reply {
  return nothingThere(`App '${id}' does not exist`);
}

export function unknownGroup(id: PathId): Reply {
  return nothingThere(`Group '${id}' does not exist`);
}
