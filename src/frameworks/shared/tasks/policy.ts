// Checks a definition against its namespace's workload policy, by building the tasks that it would launch.

import type { ExecutorInfo, TaskInfo } from "../../../contract/types.ts";
import { checkTaskPolicy } from "../../../contract/workload-policy/check-task.ts";
import { checkLocalNetworks } from "../../../contract/workload-policy/local-networks.ts";
import { type Namespaces, namespaceOf } from "../definitions/namespaces.ts";
import type { PathId, TaskDefinition } from "../definitions/types.ts";

const FRAMEWORK_USER = "root";

export interface FieldViolation {
  /** The field of the definition, such as `/container/docker/privileged`. */
  readonly path: string;
  readonly error: string;
}

const FIELDS: Readonly<Record<string, string>> = {
  root: "/user",
  privileged: "/container/docker/privileged",
  "host-mounts": "/container/volumes",
  "shared-storage": "/container/volumes",
  "docker-socket": "/container/docker/parameters",
  "host-network": "/networks",
  registries: "/container/docker/image",
};

/** What a definition would launch on any agent. */
export interface SampleLaunch {
  readonly tasks: readonly TaskInfo[];
  readonly executor?: ExecutorInfo | undefined;
}

/** Returns the first violation, with the index of its task. `sample` is called only in a namespace. */
export function findViolation(
  id: PathId,
  namespaces: Namespaces,
  sample: () => SampleLaunch,
): { readonly rule: string; readonly message: string; readonly at: number } | undefined {
  const name = namespaceOf(id, namespaces);
  const policy = namespaces.policies.get(name ?? "");
  if (name === undefined || policy === undefined) return undefined;
  const { tasks, executor } = sample();
  for (const [at, task] of tasks.entries()) {
    const violation =
      checkTaskPolicy({ name, policy }, task, executor, FRAMEWORK_USER) ??
      (namespaces.hasClusterNetwork
        ? checkLocalNetworks({ name, policy }, (executor ?? task).container, namespaces.localNetworks)
        : null);
    if (violation !== null) return { ...violation, at };
  }
  return undefined;
}

/** Checks the definition of a single task, and names the field that violates the policy. */
export function checkDefinitionPolicy<Definition extends TaskDefinition>(
  definition: Definition,
  namespaces: Namespaces,
  sample: (definition: Definition) => SampleLaunch,
): FieldViolation | undefined {
  const violationOf = (each: Definition) => findViolation(each.id, namespaces, () => sample(each));
  const violation = violationOf(definition);
  if (violation === undefined) return undefined;
  const { rule, message: error } = violation;
  const [cause] = withoutEachField(definition).find(([, each]) => violationOf(each)?.message !== error) ?? [];
  return { path: cause ?? FIELDS[rule] ?? "/container", error };
}

/** These fields can violate several rules. A field is the cause if the violation disappears without it. */
function withoutEachField<Definition extends TaskDefinition>(
  definition: Definition,
): readonly (readonly [string, Definition])[] {
  const { container } = definition;
  if (container?.docker === undefined) return [];
  const docker = { ...container.docker, parameters: [] };
  return [
    ["/container/docker/parameters", { ...definition, container: { ...container, docker } }],
    ["/container/linuxInfo", { ...definition, container: { ...container, linuxInfo: {} } }],
    ["/fetch", { ...definition, fetch: [] }],
  ];
}
