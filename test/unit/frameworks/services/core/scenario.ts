// Setup steps and queries that the tests of the services core share.
import type { TaskState, TaskStatus } from "../../../../../src/contract/types.ts";
import type {
  AppDefinition,
  PodDefinition,
} from "../../../../../src/frameworks/services/definitions/types.ts";
import type {
  ChangeResult,
  DeploymentConflict,
  MarathonEvent,
} from "../../../../../src/frameworks/services/interfaces.ts";
import type { Instance, RunSpec } from "../../../../../src/frameworks/services/model.ts";
import type { Result } from "../../../../../src/kernel/result.ts";
import { app, pod } from "../placement/samples.ts";
import { World } from "./world.ts";

export const SECOND = 1_000;

type Specs = Readonly<Record<string, RunSpec>>;

export function web(overrides: Partial<AppDefinition> = {}): Specs {
  return { "/web": app({ id: "/web", ...overrides }) };
}

export function webPod(overrides: Partial<PodDefinition> = {}): Specs {
  return { "/web": pod({ id: "/web", ...overrides }) };
}

export async function deployed(specs: Specs, world = new World()): Promise<World> {
  await world.change(specs);
  await world.settle();
  return world;
}

export function running(overrides: Partial<AppDefinition> = {}, world = new World()): Promise<World> {
  return deployed(web(overrides), world);
}

export function instancesOf(world: World): readonly Instance[] {
  return [...world.services.state().instances.values()];
}

export function idOf(changed: Result<ChangeResult, DeploymentConflict>): string {
  const id = changed.ok ? changed.value.deploymentId : undefined;
  if (id === undefined) throw new Error("there is no deployment");
  return id;
}

export function definitionOf(world: World, id = "/web"): AppDefinition {
  const spec = world.services.state().desired.specs.get(id);
  if (spec?.kind !== "app") throw new Error(`there is no app ${id}`);
  return spec.definition;
}

export function taskIdsOf(world: World, id = "/web"): readonly string[] {
  return world.tasksOf(id).map(({ info }) => info.task_id.value);
}

export function commandsOf(world: World, id = "/web"): readonly (string | undefined)[] {
  return world.tasksOf(id).map(({ info }) => info.command?.value);
}

export function eventsOf(world: World, type: string): readonly MarathonEvent[] {
  return world.events.filter(({ eventType }) => eventType === type);
}

/** Delivers a status update without changing the task in the cluster. */
export function sendStatus(
  world: World,
  taskId: string,
  state: TaskState,
  overrides: Partial<TaskStatus> = {},
): Promise<void> {
  return world.runUntilSettled(
    world.services.handle({ kind: "status", status: { task_id: { value: taskId }, state, ...overrides } }),
  );
}

export function failOver(world: World): void {
  world.kill();
  world.start();
}

/** The reasons in the store, latest first. */
export function skipsOf(world: World): readonly string[] {
  const entry = world.store.get("skips//web");
  return entry?.kind === "skips" ? (entry.value?.skips.map(({ reason }) => reason) ?? []) : [];
}
