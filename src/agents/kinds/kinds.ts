// Maps each container kind to its lifecycle hooks.
import { type ContainerKind, type ContainerRecord, kindOf } from "../records.ts";
import { bareRules } from "./bare.ts";
import { commandRules } from "./command.ts";
import { executorRules } from "./executor.ts";
import { podRules } from "./pod.ts";
import type { KindRules } from "./rules.ts";

const rules: Readonly<Record<ContainerKind, KindRules>> = {
  command: commandRules,
  member: commandRules,
  executor: executorRules,
  pod: podRules,
  nested: bareRules,
  debug: bareRules,
  standalone: bareRules,
};

export function rulesOf(container: ContainerRecord): KindRules {
  return rules[kindOf(container)];
}
