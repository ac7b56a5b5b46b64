// Maps each container kind to its lifecycle hooks.
import { type ContainerKind, type ContainerRecord, kindOf } from "../records.ts";
import { tasklessHooks } from "./bare.ts";
import { commandHooks } from "./command.ts";
import { executorHooks } from "./executor.ts";
import { podHooks } from "./pod.ts";
import type { LifecycleHooks } from "./rules.ts";

const hooks: Readonly<Record<ContainerKind, LifecycleHooks>> = {
  command: commandHooks,
  member: commandHooks,
  executor: executorHooks,
  pod: podHooks,
  nested: tasklessHooks,
  debug: tasklessHooks,
  standalone: tasklessHooks,
};

export function hooksFor(container: ContainerRecord): LifecycleHooks {
  return hooks[kindOf(container)];
}
