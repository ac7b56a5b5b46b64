// Handlers that create, update, restart and delete apps under `/v2/apps`.
import { err, ok } from "../../../../kernel/result.ts";
import {
  type ChangeAppOptions,
  changeApp,
  changeApps,
  createApp,
  remove,
  showApp,
} from "../../definitions/index.ts";
import { type ApiContext, publish } from "../context.ts";
import { pastOf } from "../past.ts";
import { deployed, deploymentHeader, deploymentIdOf, json, message, type Reply, refused } from "../reply.ts";
import { type ApiRequest, bodyOf, flag, idIn, locationOf } from "../request.ts";
import { appOf, change, deleteOptions } from "./changing.ts";

const NOTHING_RUNS = { tasksStaged: 0, tasksRunning: 0, tasksHealthy: 0, tasksUnhealthy: 0 };

export async function postApp(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const edit = createApp(body.value, context.settings);
  return await change(context, edit, { force: flag(request, "force") }, (kept) => {
    const app = appOf(kept.asked, kept.id);
    const shown = app === undefined ? {} : { ...showApp(app, { isNew: true }), version: kept.version };
    tellOf(context, request, shown);
    const id = deploymentIdOf(kept);
    const headers = { ...locationOf(request, kept.id), ...deploymentHeader(id) };
    return json({ ...shown, ...NOTHING_RUNS, deployments: [{ id }] }, 201, headers);
  });
}

/** Handles PUT and PATCH. PUT creates a missing app. */
export async function updateApp(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const options = optionsIn(request);
  const past = pastOf(context.services.state());
  const edit = changeApp(idIn(request), body.value, options, past, context.settings);
  return await change(context, edit, options, (kept) => {
    const app = appOf(kept.wanted, kept.id);
    if (app !== undefined) tellOf(context, request, showApp(app));
    return kept.isNew ? deployed(kept, 201, locationOf(request, kept.id)) : deployed(kept);
  });
}

/** Updates all listed apps atomically. */
export async function updateApps(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const options = optionsIn(request);
  const edit = changeApps(body.value, options, pastOf(context.services.state()), context.settings);
  return await change(context, edit, options, (kept) => deployed(kept));
}

function optionsIn(request: ApiRequest): ChangeAppOptions {
  const isPut = request.method === "PUT";
  return {
    partial: !isPut || flag(request, "partialUpdate", true),
    create: isPut,
    force: flag(request, "force"),
  };
}

export async function restartApp(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const id = idIn(request);
  const unknown = message(404, `App '${id}' does not exist`);
  const changed = await context.services.change(
    (wanted) => (appOf(wanted, id) === undefined ? err({ kind: "unknown" as const }) : ok(wanted)),
    { force: flag(request, "force"), restart: [id] },
  );
  if (changed.ok) return deployed(changed.value);
  return changed.error.kind === "unknown" ? unknown : refused(changed.error);
}

/** `force` defaults to true. */
export async function deleteApp(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const edit = ok(remove("app", idIn(request)));
  return await change(context, edit, deleteOptions(request, true), (kept) => deployed(kept));
}

function tellOf(context: ApiContext, { clientIp, path }: ApiRequest, appDefinition: object): void {
  publish(context, "api_post_event", { clientIp, uri: path, appDefinition });
}
