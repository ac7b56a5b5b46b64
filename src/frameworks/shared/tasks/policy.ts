// Checks a definition against its namespace's workload policy, by building the tasks that it would launch.

import type { ExecutorInfo, TaskInfo } from "../../../contract/types.ts";
import { checkTaskPolicy } from "../../../contract/workload-policy/check-task.ts";
import { checkLocalNetworks } from "../../../contract/workload-policy/local-networks.ts";
import {
  type Denial,
  grantRequest,
  mergeViolations,
  type PolicyViolation,
  withoutImplied,
} from "../../../contract/workload-policy/violation.ts";
import { type Namespaces, namespaceOf } from "../definitions/namespaces.ts";
import type { PathId, TaskDefinition } from "../definitions/types.ts";

const FRAMEWORK_USER = "root";

export interface FieldViolation {
  /** The field of the definition, such as `/container/docker/privileged`. */
  readonly path: string;
  readonly error: string;
  readonly namespace: string;
  readonly denials: readonly Denial[];
}

const FIELDS: Readonly<Record<string, string>> = {
  root: "/user",
  priority: "/priority",
  "time-limit": "/timeLimitSeconds",
  "unix-users": "/user",
  privileged: "/container/docker/privileged",
  "host-mounts": "/container/volumes",
  "shared-storage": "/container/volumes",
  "docker-socket": "/container/docker/parameters",
  "log-opt-out": "/labels",
  "host-network": "/networks",
  registries: "/container/docker/image",
};

/** What a definition would launch on any agent. */
export interface SampleLaunch {
  readonly tasks: readonly TaskInfo[];
  readonly executor?: ExecutorInfo | undefined;
}

/** Returns the violation of all tasks, with the index of the first that has one. `sample` is called only in a namespace. */
export function findViolation(
  id: PathId,
  namespaces: Namespaces,
  sample: () => SampleLaunch,
): (PolicyViolation & { readonly namespace: string; readonly at: number }) | undefined {
  const name = namespaceOf(id, namespaces);
  const policy = namespaces.policies.get(name ?? "");
  if (name === undefined || policy === undefined) return undefined;
  const { tasks, executor } = sample();
  const violations = tasks.map((task) =>
    mergeViolations(name, [
      checkTaskPolicy({ name, policy }, task, executor, FRAMEWORK_USER),
      namespaces.hasClusterNetwork
        ? checkLocalNetworks({ name, policy }, (executor ?? task).container, namespaces.localNetworks)
        : null,
    ]),
  );
  const violation = mergeViolations(name, violations);
  if (violation === null) return undefined;
  return { ...violation, namespace: name, at: violations.findIndex((each) => each?.rule === violation.rule) };
}

/** Checks the definition of a single task, and names the first field that violates the policy. */
export function checkDefinitionPolicy<Definition extends TaskDefinition>(
  definition: Definition,
  namespaces: Namespaces,
  sample: (definition: Definition) => SampleLaunch,
): FieldViolation | undefined {
  const violationOf = (each: Definition) => findViolation(each.id, namespaces, () => sample(each));
  const violation = violationOf(definition);
  if (violation === undefined) return undefined;
  const { rule, message: error, namespace, denials } = violation;
  const firstOf = (each?: PolicyViolation) => each?.denials[0]?.what ?? each?.message;
  const [cause] =
    withoutEachField(definition).find(([, each]) => firstOf(violationOf(each)) !== firstOf(violation)) ?? [];
  return { path: cause ?? FIELDS[rule] ?? "/container", error, namespace, denials };
}

/** For each namespace in which several definitions lack rules, the one command that allows them all. */
export function commonGrants(violations: readonly (FieldViolation | undefined)[]): readonly string[] {
  const denied = violations.flatMap((each) => (each?.denials.length ? each : []));
  return [...Map.groupBy(denied, ({ namespace }) => namespace)].flatMap(([namespace, each]) => {
    const denials = each.flatMap((violation) => withoutImplied(violation.denials, "root"));
    return each.length > 1
      ? `To allow all ${each.length} definitions, ask ${grantRequest(namespace, denials)}`
      : [];
  });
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
