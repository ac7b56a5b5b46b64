// The routes that start, stop and remove containers.

import { parseSignal } from "../../../contract/container-options/signals.ts";
import { waitReasonOf } from "../containers/status.ts";
import { SIGKILL } from "../core/transitions.ts";
import type { StopOptions } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { booleanParam, integerParam, textParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import type { Container } from "../model.ts";
import { findContainerOrTask, findPlainContainer, isTask, notForTasks } from "../swarm/containers/lookup.ts";
import { killTask, stopTask } from "../swarm/containers/signals.ts";
import { parseContainerName } from "./names.ts";
import { pruneContainers } from "./prune.ts";
import { waitForContainer } from "./wait.ts";

const DONE = { status: 204 };
const NOT_MODIFIED = { status: 304 };

type Handler = (call: Call, container: Container) => Promise<Reply | undefined>;

function onContainer(action: string, handler: Handler, method: Route["method"] = "POST"): Route {
  const appliesToTasks = ["/stop", "/kill", ""].includes(action);
  return {
    method,
    path: `/containers/:id${action}`,
    access: action === "/wait" ? "view" : "change",
    handle: async (call) =>
      handler(call, await (appliesToTasks ? findContainerOrTask(call, "change") : findPlainContainer(call))),
  };
}

export const lifecycleRoutes: readonly Route[] = [
  onContainer("/start", start),
  onContainer("/stop", stop),
  onContainer("/restart", restart),
  onContainer("/kill", kill),
  onContainer("/pause", (call, container) => setPaused(call, container, true)),
  onContainer("/unpause", (call, container) => setPaused(call, container, false)),
  onContainer("/wait", waitForContainer),
  onContainer("/rename", rename),
  onContainer("", remove, "DELETE"),
  { method: "POST", path: "/containers/prune", access: "change", handle: pruneContainers },
];

async function start(call: Call, { id }: Container): Promise<Reply> {
  const { engine, caller, query } = call;
  if (textParam(query, "checkpoint") !== undefined) throw invalid("checkpoints are not supported");
  if (Object.keys(await call.json()).length > 0)
    throw invalid("a start request takes no body; pass HostConfig when creating the container");
  // Otherwise the container would start hours after its client has given up.
  const cancel = (): void => {
    if (call.signal.aborted && waitReasonOf(engine.containers.get(id)) !== undefined)
      engine.containers.cancelQueuedStart(id).catch(() => undefined);
  };
  call.signal.addEventListener("abort", cancel);
  const unwatch = engine.containers.watch((_before, after) => after?.id === id && cancel());
  try {
    return (await engine.containers.start(caller, id)) ? DONE : NOT_MODIFIED;
  } finally {
    call.signal.removeEventListener("abort", cancel);
    unwatch();
  }
}

async function stop(call: Call, container: Container): Promise<Reply> {
  const options = stopOptionsOf(call.query);
  const stopping = isTask(container)
    ? stopTask(call, container, options)
    : call.engine.containers.stop(call.caller, container.id, options);
  return (await stopping) ? DONE : NOT_MODIFIED;
}

async function restart({ engine, caller, query }: Call, { id }: Container): Promise<Reply> {
  await engine.containers.restart(caller, id, stopOptionsOf(query));
  return DONE;
}

function stopOptionsOf(query: URLSearchParams): StopOptions {
  const signal = textParam(query, "signal");
  const seconds = integerParam(query, "t");
  return { ...(signal === undefined ? {} : { signal }), ...(seconds === undefined ? {} : { seconds }) };
}

async function kill(call: Call, container: Container): Promise<Reply> {
  const { engine, caller, query, params } = call;
  const text = textParam(query, "signal");
  const signal = text === undefined ? SIGKILL : parseSignal(text);
  try {
    if (signal === undefined) throw invalid(`invalid signal: ${text}`);
    await (isTask(container)
      ? killTask(call, container, signal)
      : engine.containers.kill(caller, container.id, signal));
    return DONE;
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
    throw new EngineError(error.status, `cannot kill container: ${params.id}: ${error.message}`);
  }
}

async function setPaused({ engine, caller }: Call, { id }: Container, isPaused: boolean): Promise<Reply> {
  await engine.containers.setPaused(caller, id, isPaused);
  return DONE;
}

async function rename({ engine, query }: Call, container: Container): Promise<Reply> {
  const text = textParam(query, "name");
  if (text === undefined) throw invalid("Neither old nor new names may be empty");
  const name = parseContainerName(text.replace(/^\/?/, "/"), "Error when allocating new name: ");
  if (name === container.name) throw invalid("Renaming a container with the same name as its current name");
  await engine.containers.update(container.id, { name });
  await engine.networks.apply(container.id);
  return DONE;
}

async function remove(call: Call, container: Container): Promise<Reply> {
  const { engine, caller, query } = call;
  if (isTask(container)) {
    if (container.status !== "running" || !booleanParam(query, "force")) throw notForTasks(container);
    return await kill(call, container);
  }
  if (booleanParam(query, "link")) throw invalid("removing a link is not supported");
  await engine.containers.remove(caller, container.id, {
    force: booleanParam(query, "force"),
    volumes: booleanParam(query, "v"),
  });
  return DONE;
}
