// Handlers that list and kill the tasks of apps.
import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { PathId } from "../../definitions/types.ts";
import type { Condition, Instance, ServicesState } from "../../model.ts";
import type { KillOptions } from "../../parts.ts";
import { type ApiContext, nowText } from "../context.ts";
import { treeOf } from "../group-tree.ts";
import { deployed, invalidJson, json, message, nothingThere, type Reply, refused, rows } from "../reply.ts";
import { type ApiRequest, bodyOf, flag, idIn } from "../request.ts";
import { instancesOf, servicePortsOf } from "../shown/specs.ts";
import { shownTasks, shownTasksOf } from "../shown/tasks.ts";
import { instanceOfTask } from "../task-ids.ts";
import { groupOfAll, unknownApp, unknownGroup } from "./apps.ts";
import { appOf } from "./changing.ts";

const CONDITIONS: Readonly<Record<string, Condition>> = { running: "Running", staging: "Staging" };

export function listTasks({ services }: ApiContext, { query }: ApiRequest): Reply {
  const named = [...query.getAll("status"), ...query.getAll("status[]")];
  const conditions = new Set(named.flatMap((name) => CONDITIONS[name.toLowerCase()] ?? []));
  return rows(tasksIn(services.state(), conditions), (task) => task, "tasks");
}

function* tasksIn(state: ServicesState, conditions: ReadonlySet<Condition>): Iterable<object> {
  for (const spec of state.wanted.specs.values()) {
    if (spec.kind !== "app") continue;
    const servicePorts = servicePortsOf(spec.definition);
    for (const instance of instancesOf(state, spec.definition.id)) {
      if (conditions.size > 0 && !conditions.has(instance.condition)) continue;
      for (const task of shownTasks(state, instance)) yield { ...task, servicePorts };
    }
  }
}

export function tasksOfApp({ services }: ApiContext, request: ApiRequest): Reply {
  const state = services.state();
  const group = groupOfAll(request);
  if (group === null) {
    const id = idIn(request);
    return appOf(state.wanted, id) === undefined ? unknownApp(id) : json({ tasks: shownTasksOf(state, id) });
  }
  if (!state.wanted.groups.has(group)) return unknownGroup(group);
  const apps = treeOf(state.wanted).appsWithin(group);
  return json({ tasks: apps.flatMap(({ id }) => shownTasksOf(state, id)) });
}

/** `host` restricts the kill to one host. */
export async function killTasksOfApp(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const options = killOptionsIn(request);
  if (!options.ok) return options.error;
  const state = context.services.state();
  const id = idIn(request);
  if (appOf(state.wanted, id) === undefined) return noAppFor(id, options.value);
  const host = request.query.get("host");
  const instances = instancesOf(state, id).filter(
    ({ place }) => host === null || host === "*" || place?.host === host,
  );
  return await kill(context, instances, options.value, (killed) => json({ tasks: killed }));
}

export async function killTaskOfApp(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const options = killOptionsIn(request);
  if (!options.ok) return options.error;
  const taskId = request.named.task ?? "";
  const instanceId = instanceOfTask(taskId);
  if (!instanceId.ok && instanceId.error.kind === "no-uuid") return message(500, instanceId.error.message);
  const state = context.services.state();
  const id = idIn(request);
  if (appOf(state.wanted, id) === undefined) return noAppFor(id, options.value);
  const instances = instancesOf(state, id).filter((each) => instanceId.ok && each.id === instanceId.value);
  return await kill(context, instances, options.value, ([task]) =>
    task === undefined ? unknownTask(taskId) : json({ task }),
  );
}

export async function killTasks(context: ApiContext, request: ApiRequest): Promise<Reply> {
  const options = killOptionsIn(request);
  if (!options.ok) return options.error;
  const ids = taskIdsIn(request);
  if (!ids.ok) return ids.error;
  const { instances, wanted } = context.services.state();
  const found = ids.value.flatMap((id) => instances.get(id) ?? []);
  const ofApps = found.filter(({ specId }) => appOf(wanted, specId) !== undefined);
  return await kill(context, ofApps, options.value, (tasks) => json({ tasks }));
}

/** Parses the task ids in the body and returns their instance ids. */
function taskIdsIn(request: ApiRequest): Result<readonly string[], Reply> {
  const body = bodyOf(request);
  if (!body.ok) return err(refused(body.error));
  const { ids } = Object(body.value) as { readonly ids?: unknown };
  if (ids === undefined)
    return err(invalidJson("", `'ids' is undefined on object: ${JSON.stringify(body.value)}`));
  if (!Array.isArray(ids)) return err(invalidJson("", "error.expected.jsarray"));
  const found: string[] = [];
  for (const [at, id] of (ids as readonly unknown[]).entries()) {
    if (typeof id !== "string") return err(invalidJson(`(${at})`, "error.expected.jsstring"));
    const instanceId = instanceOfTask(id);
    if (!instanceId.ok) return err(message(400, `Invalid task id '${id}'. [${instanceId.error.message}]`));
    found.push(instanceId.value);
  }
  return ok([...new Set(found)]);
}

function killOptionsIn(request: ApiRequest): Result<KillOptions, Reply> {
  const options = {
    scale: flag(request, "scale"),
    wipe: flag(request, "wipe"),
    force: flag(request, "force"),
  };
  return options.scale && options.wipe
    ? err(message(400, "You cannot use scale and wipe at the same time."))
    : ok(options);
}

/**
 * @param respond receives the tasks as they were before the kill; not called with `scale`, which responds with a
 * deployment
 */
async function kill(
  { services, clock }: ApiContext,
  instances: readonly Instance[],
  options: KillOptions,
  answer: (tasks: readonly object[]) => Reply,
): Promise<Reply> {
  const state = services.state();
  const killed = await services.kill(
    instances.map(({ id }) => id),
    options,
  );
  if (!killed.ok) return refused(killed.error);
  const { changed } = killed.value;
  if (options.scale === true) return deployed(changed ?? { version: nowText({ clock }) });
  return answer(killed.value.instances.flatMap((instance) => shownTasks(state, instance)));
}

function noAppFor(id: PathId, { scale }: KillOptions): Reply {
  return scale === true ? message(404, `Path '${id}' does not exist`) : unknownApp(id);
}

export function unknownTask(id: string): Reply {
  return nothingThere(`Task '${id}' does not exist`);
}
