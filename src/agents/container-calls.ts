// Launches, waits for, signals and removes containers on behalf of executors, operators, sessions and checks. As in the
// agent API, a container is addressed by the names of its ancestors and itself, starting at the root.
import { uuidFrom } from "../kernel/random.ts";
import { bareSpec, insideSpec } from "./bare-spec.ts";
import { answerLaunch, keepWaiting } from "./callers.ts";
import type { ContainerCall, ContainerOrder, ContainerPath } from "./container-orders.ts";
import { sandboxAround } from "./container-spec.ts";
import {
  addContainer,
  asContainerId,
  type Core,
  childrenIn,
  forgetContainerIfDone,
  perform,
} from "./core.ts";
import type { ExecutorReply } from "./effects.ts";
import { end } from "./ending.ts";
import { launchWithFiles } from "./fetcher/files-first.ts";
import { gpusOf } from "./gpus.ts";
import { KILL_GRACE_MS, NESTED_DEPTH_MAX } from "./limits.ts";
import { filesOf } from "./new-records.ts";
import { type ContainerRecord, kindOf } from "./records.ts";
import { faultOfCommand } from "./runtimes/check-spec.ts";
import { nestedSandboxPath, standaloneSandboxPath } from "./sandbox-layout.ts";
import { unsupportedBy } from "./unsupported.ts";

/** @returns the response, or null if it is sent later */
export function containerCall(core: Core, call: ContainerCall, requestId: number): ExecutorReply | null {
  if (call.do === "launch") return launch(core, call.order, requestId);
  const container = findContainer(core, call.path);
  if (container === undefined)
    return { status: 404, text: `Container '${call.path.join(".")}' cannot be found` };
  switch (call.do) {
    case "wait":
      return wait(core, container, requestId);
    case "signal":
      return signal(core, container, call);
    case "remove":
      return remove(core, container, call.forced === true);
  }
}

export function findContainer(
  core: Core,
  [first = "", ...others]: ContainerPath,
): ContainerRecord | undefined {
  let found = core.containers.get(asContainerId(first)) ?? standaloneCalled(core, first);
  if (found?.parent !== undefined) return undefined;
  for (const name of others) {
    if (found === undefined) return undefined;
    found = childrenIn(core, found.containerId).find((child) => (child.name ?? child.containerId) === name);
  }
  return found;
}

function standaloneCalled(core: Core, name: string): ContainerRecord | undefined {
  return [...core.containers.values()].find((each) => each.parent === undefined && each.name === name);
}

function launch(core: Core, order: ContainerOrder, requestId: number): ExecutorReply | null {
  if (core.leaving !== null) return { status: 503, text: "The agent is shutting down" };
  if (findContainer(core, order.path) !== undefined) return { status: 202, text: "" };
  const around = order.path.slice(0, -1);
  const parent = around.length === 0 ? null : (findContainer(core, around) ?? null);
  const fault = faultOf(order, parent);
  if (fault !== null) return { status: 400, text: fault };
  const record = newRecord(core, order, parent);
  const wrong = faultOfCommand(record.spec);
  if (wrong !== null) return { status: 400, text: `The container cannot be started: ${wrong}` };
  const unsupported = record.spec.inside === undefined ? unsupportedOf(core, order, parent) : [];
  if (unsupported.length > 0) {
    return { status: 400, text: `This agent does not support: ${unsupported.join("; ")}` };
  }
  addContainer(core, record);
  keepWaiting(core, record.containerId, { requestId, until: "running" });
  launchWithFiles(core, record);
  return null;
}

function faultOf({ path, kind }: ContainerOrder, parent: ContainerRecord | null): string | null {
  if (path.length > NESTED_DEPTH_MAX)
    return `Containers cannot be nested more than ${NESTED_DEPTH_MAX} levels deep (NESTED_DEPTH_MAX)`;
  if (kind === "standalone") return path.length === 1 ? null : "A standalone container cannot have a parent";
  if (parent === null) return `Container '${path.slice(0, -1).join(".")}' cannot be found`;
  if (parent.phase !== "running" || parent.ending !== null) {
    return `Container '${path.slice(0, -1).join(".")}' is not running`;
  }
  return kindOf(parent) === "pod" && kind === "debug"
    ? "A pod has no process of its own: specify one of its containers"
    : null;
}

function unsupportedOf(
  { settings }: Core,
  { command, container = { type: "MESOS" }, resources = [] }: ContainerOrder,
  parent: ContainerRecord | null,
): readonly string[] {
  const around = parent === null ? undefined : sandboxAround(settings, parent);
  const gpus = gpusOf(resources) > 0 ? ["gpus for a container without a task"] : [];
  const others = resources.filter(({ name }) => name !== "gpus");
  return [...gpus, ...unsupportedBy({ command, container, resources: others }, settings.runtime, around)];
}

function newRecord(core: Core, order: ContainerOrder, parent: ContainerRecord | null): ContainerRecord {
  const { path, kind, command } = order;
  const containerId = asContainerId(uuidFrom(core.random));
  const sandbox =
    parent === null ? standaloneSandboxPath(containerId) : nestedSandboxPath(parent.sandbox, containerId);
  const isInside = parent !== null && (kind === "debug" || parent.spec.image !== undefined);
  const hasImage = order.container?.mesos?.image !== undefined || order.container?.docker !== undefined;
  const spec =
    isInside && !hasImage
      ? insideSpec(containerId, parent, order)
      : bareSpec({ settings: core.settings, containerId, sandbox, parent }, order);
  return {
    containerId,
    kind,
    name: path.at(-1) ?? containerId,
    ...(parent === null ? {} : { parent: parent.containerId }),
    frameworkId: parent?.frameworkId ?? "",
    executorId: parent?.executorId ?? "",
    executor: null,
    sandbox: spec.inside === undefined ? sandbox : (parent?.sandbox ?? sandbox),
    spec,
    ...filesOf(command),
    graceMs: KILL_GRACE_MS,
    phase: "launching",
    pid: 0,
    subscribed: false,
    ending: null,
    completeByMs: null,
    ...(order.isPassing === true ? { isForgotten: true, isPassing: true } : {}),
  };
}

function wait(core: Core, container: ContainerRecord, requestId: number): ExecutorReply | null {
  if (container.phase === "ended") {
    return { status: 200, text: "", ...(container.exit === undefined ? {} : { exit: container.exit }) };
  }
  keepWaiting(core, container.containerId, { requestId, until: "ended" });
  return null;
}

/** Signaling a task's container acts like a KILL call, so the framework receives TASK_KILLED. */
function signal(
  core: Core,
  container: ContainerRecord,
  { signal: name, by }: Extract<ContainerCall, { readonly do: "signal" }>,
): ExecutorReply {
  if (!isBare(container)) {
    end(core, container, "kill", name === "SIGKILL" ? 0 : container.graceMs, by);
    return { status: 200, text: "" };
  }
  if (container.phase === "launching") end(core, container, "kill", 0);
  else if (container.phase === "running")
    perform(core, { do: "signal", id: container.containerId, signal: name });
  return { status: 200, text: "" };
}

function isBare(container: ContainerRecord): boolean {
  return ["nested", "debug", "standalone"].includes(kindOf(container));
}

function remove(core: Core, container: ContainerRecord, isForced: boolean): ExecutorReply {
  const { containerId: id } = container;
  if (!isBare(container))
    return { status: 400, text: `Container '${id}' belongs to a task or an executor and cannot be removed` };
  if (container.phase !== "ended") {
    if (!isForced) return { status: 400, text: `Container '${container.name ?? id}' is still running` };
    container.isForgotten = true;
    answerLaunch(core, id, { status: 400, text: "The container was removed" });
    end(core, container, "kill", 0);
    return { status: 200, text: "" };
  }
  delete container.exit;
  if (container.spec.inside === undefined) perform(core, { do: "remove-sandbox", path: container.sandbox });
  forgetContainerIfDone(core, id);
  return { status: 200, text: "" };
}
