// What still runs or exists after a restore although the backup lacks its definition, and what an operator can do about it.

import { type Inflate, readRecord, readRecords } from "../../explain/stores/store-records.ts";
import type { Orphan, OrphansView } from "../../explain/workloads/orphans.ts";
import { STATE_PREFIX } from "../../frameworks/docker/core/store-entries.ts";
import { FINDING_PREFIX, RESTORE_KEY, SUBMISSION_KIND } from "../../frameworks/runtime/survivors.ts";
import { agentNames } from "../../kernel/agents/name.ts";
import { isKubernetes, kubernetesClusterOf } from "../../kernel/built-in/frameworks.ts";
import { asId, type TaskId } from "../../kernel/ids.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import type { ClusterState, Framework } from "../../state/model.ts";
import { findStore } from "../../state/stores.ts";
import { BUILT_IN_FRAMEWORKS } from "./queue/pending.ts";

export function orphansView(state: ClusterState, inflate: Inflate): OrphansView {
  const { container: docker } = BUILT_IN_FRAMEWORKS;
  // The keys decide, because a container with an unreadable record still owns its layer.
  const keys = [...(findBuiltInStore(state, docker)?.entries.keys() ?? [])];
  const containers =
    readRecord(state, docker, "framework", inflate) === undefined
      ? null
      : keys.flatMap((key) => (key.startsWith(STATE_PREFIX) ? key.slice(STATE_PREFIX.length) : []));
  return { orphans: findOrphans(state, inflate), pending: pendingFrameworks(state, inflate), containers };
}

function pendingFrameworks(state: ClusterState, inflate: Inflate): readonly string[] {
  if (state.restore === undefined) return [];
  const read = (store: string, key: string) => readRecord(state, store, key, inflate);
  // A reader who may view only some workloads sees neither key.
  return Object.values(BUILT_IN_FRAMEWORKS).filter(
    (name) => read(name, "framework") !== undefined && read(name, RESTORE_KEY) !== state.restore?.revision,
  );
}

export function findOrphans(state: ClusterState, inflate: Inflate): readonly Orphan[] {
  if (state.restore === undefined) return [];
  const frameworks = [...state.frameworks.values()];
  const clusters = frameworks.filter(({ spec }) => isKubernetes(spec));
  return [
    ...frameworks.flatMap((framework) => tasksOf(state, framework, inflate)),
    ...volumesOf(state, inflate),
    ...clusters.flatMap((framework) => lostCluster(state, framework, inflate)),
  ];
}

/** The runtime's store has the name of its framework. Any user's framework may have written anything there. */
function tasksOf(state: ClusterState, { spec, tasks }: Framework, inflate: Inflate): readonly Orphan[] {
  const store = findStore(state.stores, { owner: spec.principal ?? "", name: spec.name });
  if (store === undefined) return [];
  return [...readRecords(state, store, FINDING_PREFIX, inflate)].flatMap(([id, finding]) => {
    const task = tasks.get(asId<TaskId>(id));
    if (task === undefined || (finding.state !== "orphan" && finding.state !== "changed")) return [];
    const { kind, owner } = finding;
    return {
      type: "task",
      id,
      state: finding.state,
      kind,
      owner,
      ...agentNames(state.agents.get(task.agentId)?.spec),
      adopt:
        kind === SUBMISSION_KIND
          ? null
          : `${finding.state === "orphan" ? "create" : "update"} the ${kind} again`,
      remove: `tepui stop ${id}`,
    };
  });
}

function volumesOf(state: ClusterState, inflate: Inflate): readonly Orphan[] {
  const instances = readRecords(state, BUILT_IN_FRAMEWORKS.service, "instance/", inflate);
  return [...instances].flatMap(([, { specId, volumeRole, goal, tasks, place }]) => {
    const isUnused = volumeRole !== undefined && goal === "Stopped" && Object.keys(tasks).length === 0;
    return (isUnused ? (place?.volumes ?? []) : []).map(({ persistenceId: id }) => ({
      type: "volume",
      id,
      state: "orphan",
      kind: "service",
      owner: specId,
      ...agentNames(state.agents.get(asId(place?.agentId ?? ""))?.spec, place?.host),
      adopt: "create the service again, or scale it up",
      remove: `tepui service volumes --rm ${specId}`,
    }));
  });
}

/** Its certificates and objects were in stores that the backup lacks. */
function lostCluster(state: ClusterState, framework: Framework, inflate: Inflate): readonly Orphan[] {
  const { id, spec, connection, tasks, registeredAt } = framework;
  const isAbandoned = connection.kind === "disconnected" && connection.since === registeredAt;
  const storedId = readRecord(state, spec.name, "framework", inflate);
  const isUnreadable = storedId === undefined && findBuiltInStore(state, spec.name)?.entries.has("framework");
  if (!isAbandoned || tasks.size === 0 || storedId === id || isUnreadable) return [];
  const owner = kubernetesClusterOf(spec);
  const remove = `tepui frameworks teardown ${id}`;
  return [
    {
      type: "framework",
      id,
      state: "orphan",
      kind: "Kubernetes cluster",
      owner,
      hostname: "",
      adopt: null,
      remove,
    },
  ];
}
