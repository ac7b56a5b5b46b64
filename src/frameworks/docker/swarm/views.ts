// Services and tasks as the Engine API shows them.
import type { Caller } from "../http/caller.ts";
import { redactMount } from "../volumes/model.ts";
import { isDeploying, needsRollback, readyInstancesOf, updateFailureOf } from "./app-state.ts";
import { timeOf } from "./find.ts";
import type { Service } from "./model.ts";
import type { ServiceSpec } from "./spec/types.ts";
import { type SwarmTask, tasksOf } from "./tasks.ts";

function visibleSpec({ isRedacted }: Caller, spec: ServiceSpec): ServiceSpec {
  const { ContainerSpec } = spec.TaskTemplate;
  if (!isRedacted) return spec;
  const { Env, Mounts } = ContainerSpec;
  const redacted = {
    ...(Env && { Env: Env.map((entry) => entry.replace(/=.*/s, "=(redacted)")) }),
    ...(Mounts && { Mounts: Mounts.map(redactMount) }),
  };
  return {
    ...spec,
    TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...ContainerSpec, ...redacted } },
  };
}

export function serviceView(caller: Caller, service: Service): object {
  const { spec, previous, ports } = service;
  const Ports = spec.EndpointSpec?.Ports?.map((port, at) => ({
    ...port,
    PublishedPort: ports[at]?.hostPort,
  }));
  return {
    ID: service.id,
    Version: { Index: service.index },
    CreatedAt: timeOf(service.createdAt),
    UpdatedAt: timeOf(service.updatedAt),
    Spec: visibleSpec(caller, spec),
    PreviousSpec: previous && visibleSpec(caller, previous.spec),
    Endpoint: { Spec: spec.EndpointSpec, Ports },
    UpdateStatus: updateStatusOf(service),
  };
}

export function serviceStatusOf(service: Service): object {
  const wanted = () => tasksOf(service).filter(({ desiredState }) => desiredState === "running").length;
  return {
    RunningTasks: readyInstancesOf(service).length,
    DesiredTasks: service.spec.Mode.Replicated?.Replicas ?? wanted(),
    CompletedTasks: 0,
  };
}

function updateStatusOf(service: Service): object | undefined {
  const { update } = service;
  if (update === undefined) return undefined;
  const { startedAt, completedAt, rollback } = update;
  const [kind, prefix] = rollback === undefined ? ["update", ""] : ["rollback", "rollback_"];
  const status = (State: string, Message: string) => ({ State, Message, StartedAt: timeOf(startedAt) });
  if (needsRollback(service)) return status("updating", "update in progress");
  if (completedAt !== undefined || !isDeploying(service))
    return {
      ...status(`${prefix}completed`, `${kind} completed`),
      CompletedAt: completedAt && timeOf(completedAt),
    };
  const failure = updateFailureOf(service);
  if (failure !== undefined)
    return status(`${prefix}paused`, `${kind} paused because a task failed: ${failure.message}`);
  return rollback === undefined
    ? status("updating", "update in progress")
    : status("rollback_started", rollback);
}

export function taskView(caller: Caller, task: SwarmTask): object {
  const time = timeOf(task.since);
  return {
    ID: task.id,
    Version: { Index: 1 },
    CreatedAt: time,
    UpdatedAt: time,
    Labels: {},
    Spec: visibleSpec(caller, task.spec).TaskTemplate,
    ServiceID: task.service.id,
    Slot: task.slot,
    NodeID: task.agentId,
    DesiredState: task.desiredState,
    Status: {
      Timestamp: time,
      State: task.state,
      Message: task.state,
      Err: task.error,
      ContainerStatus: task.containerId && { ContainerID: task.containerId },
      PortStatus: {},
    },
  };
}
