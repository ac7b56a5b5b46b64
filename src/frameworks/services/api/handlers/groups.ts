// Handlers that read and change the group tree under `/v2/groups`.
import { ok } from "../../../../kernel/result.ts";
import { stepsBetween } from "../../core/dry-run.ts";
import { changeGroup, createGroup, type Edit, patchGroup, remove } from "../../definitions/index.ts";
import type { Wanted } from "../../model.ts";
import { type ApiContext, nowText } from "../context.ts";
import { treeOf } from "../group-tree.ts";
import { pastOf, versionsOf } from "../past.ts";
import { deployed, inPieces, json, type Reply, refused } from "../reply.ts";
import { type ApiRequest, bodyOf, flag, idIn, locationOf } from "../request.ts";
import { appParts } from "../shown/apps.ts";
import { shownSteps } from "../shown/deployments.ts";
import { type GroupView, groupParts, shownGroup } from "../shown/groups.ts";
import { withSameVolumes } from "../volume-guard.ts";
import { shownApps, unknownGroup, viewerOf } from "./apps.ts";
import { change, deleteOptions } from "./changing.ts";
import { noTimestamp, versionIn } from "./versions.ts";

export function showGroup(context: ApiContext, request: ApiRequest): Reply {
  return groupIn(context, request, context.services.state().wanted);
}

export function groupVersions({ services }: ApiContext, request: ApiRequest): Reply {
  const state = services.state();
  const id = idIn(request);
  return state.wanted.groups.has(id) ? json(versionsOf(state, id)) : unknownGroup(id);
}

export function groupVersion(context: ApiContext, request: ApiRequest): Reply {
  const version = versionIn(request);
  if (version === null) return noTimestamp(request);
  const wanted = pastOf(context.services.state()).wanted(version);
  return wanted === undefined ? unknownGroup(idIn(request)) : groupIn(context, request, wanted);
}

function groupIn(context: ApiContext, request: ApiRequest, wanted: Wanted): Reply {
  const id = idIn(request);
  if (!wanted.groups.has(id)) return unknownGroup(id);
  const view: GroupView = {
    wanted,
    apps: viewerOf(context),
    pods: { state: context.services.state(), nowMs: context.clock.wallMs() },
    ...groupParts(request.query.getAll("embed")),
  };
  return inPieces(shownGroup(view, id));
}

export function appsOfGroup(context: ApiContext, request: ApiRequest): Reply {
  const apps = treeOf(context.services.state().wanted).appsWithin(idIn(request));
  return shownApps(context, apps, appParts(request.query.getAll("embed")));
}

export async function postGroup(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const edit = createGroup(idIn(request), body.value, pastOf(context.services.state()), context.settings);
  return await change(context, edit, { force: flag(request, "force") }, (kept) =>
    deployed(kept, 201, locationOf(request, kept.id)),
  );
}

/** With `dryRun`, returns the deployment steps and changes nothing. */
export async function putGroup(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const state = context.services.state();
  const edit = changeGroup(idIn(request), body.value, pastOf(state), context.settings);
  if (flag(request, "dryRun")) return edit.ok ? dryRun(context, edit.value) : refused(edit.error);
  return await change(context, edit, { force: flag(request, "force") }, (kept) => deployed(kept));
}

function dryRun(context: ApiContext, edit: Edit): Reply {
  const { wanted } = context.services.state();
  const version = nowText(context);
  const next = withSameVolumes(wanted, edit.change(wanted, version), context.services.state());
  return next.ok
    ? json({ steps: shownSteps(stepsBetween(wanted, next.value, version)) })
    : refused(next.error);
}

/** Changes the group's own settings, not its contents. */
export async function patchOneGroup(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const edit = patchGroup(idIn(request), body.value, context.settings);
  return await change(context, edit, {}, () => ({ status: 200 }));
}

export async function deleteGroup(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const edit = ok(remove("group", idIn(request)));
  return await change(context, edit, deleteOptions(request), (kept) => deployed(kept));
}
