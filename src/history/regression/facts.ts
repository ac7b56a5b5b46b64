// What a task was launched with, as far as the reader may view it. Facts do not retain the state.

import { namespaceNameOf } from "../../access/namespaces.ts";
import { type Inflate, readRecord } from "../../explain/stores/store-records.ts";
import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import { pinnedVersion, type SecretVersions } from "../../kernel/secret-versions.ts";
import { formatTimestamp } from "../../kernel/timestamps.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import type { ReadFilter } from "../../state/read-filter.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { agentLabel } from "../timeline/cluster-marks.ts";
import { canViewSecret, secretPathsOf, secretVersions } from "../timeline/secret-marks.ts";
import { updatableSettings } from "../timeline/workload-marks.ts";
import { findRunOfTask } from "../views/jobs.ts";
import { findInstance, findVersion } from "../views/services.ts";
import type { Workload } from "./failures.ts";

interface Fact {
  readonly value: unknown;
  /** The type and the id of the subject whose marks change it. */
  readonly subject?: string;
}

export interface Facts {
  readonly definition: object | undefined;
  /** By their names in the output. */
  readonly others: ReadonlyMap<string, Fact>;
  readonly hasHiddenSecrets: boolean;
}

interface FactsQuery {
  readonly workload: Workload;
  readonly taskId: string;
  /** Undefined if the masters refused the launch. */
  readonly task: Task | undefined;
  readonly filter: ReadFilter | null;
  readonly inflate: Inflate;
}

type Pinned = { readonly secretVersions?: SecretVersions };

/** @param state filtered for the reader */
export function readFacts(state: ClusterState, query: FactsQuery): Facts {
  const { workload, task, taskId, filter } = query;
  const whole = unfilteredState(state);
  const { secretVersions: pins, ...fields }: Pinned = definitionOf(state, query) ?? {};
  const definition = Object.keys(fields).length === 0 ? undefined : fields;
  const others = new Map<string, Fact>();
  const paths = secretPathsOf(definition ?? {});
  const versions = secretVersions(whole);
  const visible = paths.filter((path) => canViewSecret(filter, path));
  for (const path of visible) {
    const value = versions.has(path)
      ? `version ${pinnedVersion(pins, path.slice(1)) ?? versions.get(path)}`
      : "missing";
    others.set(`secret ${path.slice(1)}`, { value, subject: `secret ${path}` });
  }
  for (const { id, name, agentId, hostname, sizeMb, createdAt, restore } of state.namedVolumes.values()) {
    if (!whole.namedVolumes.get(id)?.users.some((user) => user.taskId === taskId)) continue;
    const restoredFrom = restore?.phase === "done" ? restore.backupId : undefined;
    const value = {
      agent: nameOfAgent(state, { agentId, hostname }),
      sizeMb,
      created: formatTimestamp(createdAt),
      restoredFrom,
    };
    others.set(`volume ${name}`, { value, subject: `volume ${name}` });
  }
  const namespace = state.namespaces.get(teamOf(workload.name));
  if (namespace !== undefined && filter?.canViewRole(namespace.name) !== false)
    others.set("policy", { value: namespace.policy, subject: `namespace ${namespace.name}` });
  const agent = task && state.agents.get(task.agentId)?.spec;
  if (agent !== undefined) {
    others.set("agent", { value: agentLabel(agent) });
    for (const field of ["version", "architecture", "attributes"] as const)
      others.set(`agent.${field}`, { value: agent[field] });
  }
  return { definition, others, hasHiddenSecrets: visible.length < paths.length };
}

/** The namespace or the top-level group; empty if there is none. */
export function teamOf(name: string): string {
  return name.includes("/", 1) ? namespaceNameOf(name) : "";
}

function definitionOf(
  state: ClusterState,
  { workload: { type, name }, taskId, filter, inflate }: FactsQuery,
): object | undefined {
  if (type === "job") return findRunOfTask(state, taskId, inflate)?.work;
  if (type === "service") {
    const version = findInstance(state, instanceIdOf(taskId) ?? "", inflate)?.specVersion;
    const spec = findVersion(state, `/${name}`, version, inflate);
    return (
      spec && {
        ...spec.definition,
        secretVersions: spec.secretVersions,
        instances: undefined,
        scaling: undefined,
      }
    );
  }
  // The reader may view the container's task. Its record is not visible by path, so the fields are selected here.
  const stored = readRecord(unfilteredState(state), "docker", `container/${taskId.split(".")[0]}`, inflate);
  if (stored === undefined) return undefined;
  const { Image, Env, Cmd, Entrypoint } = stored.definition.config;
  const env = Object.fromEntries((Env ?? []).map((each) => each.split(/=(.*)/s, 2)));
  const confidential = filter?.isRedacted(`/${name}`) ? {} : { Cmd, Entrypoint };
  return { Image, env, ...confidential, ...updatableSettings(stored) };
}
