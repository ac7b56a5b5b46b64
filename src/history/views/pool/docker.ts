// The lists of Docker containers, Compose projects and images.

import {
  type ContainerRecord,
  containerRecords,
  projectOf,
} from "../../../explain/stores/container-records.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import { homeName } from "../../../frameworks/docker/core/model.ts";
import { isDocker } from "../../../kernel/built-in/frameworks.ts";
import { familiarName, shortId } from "../../../kernel/images/short-names.ts";
import { namespacesOfOwner } from "../../../kernel/namespaced-names.ts";
import { withoutUploads } from "../../../state/images/catalog.ts";
import type { ClusterState, Task } from "../../../state/model.ts";
import { amountsOf } from "../amounts.ts";

export function containerRows(state: ClusterState, inflate: Inflate) {
  const tasks = new Map<string, Task>();
  for (const framework of state.frameworks.values()) {
    if (!isDocker(framework.spec)) continue;
    for (const list of [
      framework.completedTasks,
      framework.unreachableTasks.values(),
      framework.tasks.values(),
    ])
      for (const task of list) tasks.set(task.id, task);
  }
  return [...containerRecords(state, inflate)].map((each) =>
    containerRow(each, tasks.get(each.runs.at(-1)?.taskId ?? "")),
  );
}

/** @param task of the latest run, unless the masters no longer retain it */
function containerRow(container: ContainerRecord, task: Task | undefined) {
  const { id, name, namespace, project, service, image, imageId, status, home, volumes, networks } =
    container;
  const { cpus, mem } = amountsOf(task?.holdsResources === true ? task.resources : []);
  return {
    id: shortId(id),
    name,
    namespace: namespace || null,
    project,
    projectId: projectOf(container)?.id ?? null,
    service,
    image,
    imageId: shortId(imageId),
    volumes,
    networks,
    cpus,
    mem,
    state: status,
    health: container.health?.status ?? null,
    exitCode: container.exitCode,
    error: container.error || (container.isOomKilled ? "Out of memory" : ""),
    restarts: container.restartCount,
    ports: [
      ...new Set(container.ports.map((port) => `${port.hostPort}→${port.containerPort}/${port.protocol}`)),
    ],
    agentId: home?.agentId ?? null,
    agent: homeName(home) ?? null,
    task: task === undefined ? null : { frameworkId: task.frameworkId, id: task.id, title: name },
    changedAt: Math.max(container.createdAt, container.startedAt ?? 0, container.finishedAt ?? 0),
  };
}

export function projectRows(state: ClusterState, inflate: Inflate) {
  const members = containerRows(state, inflate).filter(({ projectId }) => projectId !== null);
  return [...Map.groupBy(members, ({ projectId }) => projectId ?? "")].map(([id, containers]) => {
    const running = containers.filter((each) => each.state === "running").length;
    const hasFailure = containers.some(
      (each) =>
        each.state === "restarting" ||
        (each.state === "running" ? each.health === "unhealthy" : each.exitCode !== 0),
    );
    return {
      id,
      name: containers[0]?.project ?? id,
      namespace: containers[0]?.namespace ?? null,
      state: running === 0 ? "stopped" : hasFailure ? "degraded" : "running",
      running,
      containers: containers.length,
      cpus: containers.reduce((sum, { cpus }) => sum + cpus, 0),
      mem: containers.reduce((sum, { mem }) => sum + mem, 0),
      volumes: [...new Set(containers.flatMap(({ volumes }) => volumes))],
      networks: [...new Set(containers.flatMap(({ networks }) => networks))],
      changedAt: containers.reduce((latest, { changedAt }) => Math.max(latest, changedAt), 0),
    };
  });
}

export function imageRows(state: ClusterState, inflate: Inflate) {
  const users = Map.groupBy(
    containerRecords(state, inflate),
    ({ namespace, imageId }) => `${namespace} ${imageId}`,
  );
  return [...state.images.values()].flatMap(({ owner, images }) => {
    const [namespace = null] = namespacesOfOwner(owner);
    return withoutUploads(images).map(({ id, tags, layerBytes, updatedAt }) => ({
      id: shortId(id),
      name: tags.map(({ name }) => familiarName(name)).join(", ") || shortId(id),
      owner,
      namespace,
      updatedAt,
      bytes: layerBytes.reduce((sum, each) => sum + each, 0),
      containers: users.get(`${namespace ?? ""} ${id}`)?.length ?? 0,
    }));
  });
}
