import { DEFINITION_PREFIX, STATE_PREFIX } from "../../frameworks/docker/core/store-entries.ts";
import type { StoredState } from "../../frameworks/docker/records/containers.ts";
import { clusterVolumeName } from "../../frameworks/docker/volumes/names.ts";
import { DOCKER_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import type { ClusterState } from "../../state/model.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { type Inflate, readRecord, readRecords } from "./store-records.ts";

export type ContainerRecord = NonNullable<ReturnType<typeof withDefinition>>;

export function* containerRecords(state: ClusterState, inflate: Inflate): Generator<ContainerRecord> {
  for (const [id, stored] of readRecords(state, DOCKER_FRAMEWORK, STATE_PREFIX, inflate)) {
    const record = withDefinition(state, { ...stored, id }, inflate);
    if (record !== undefined && !record.isInternal) yield record;
  }
}

export function findContainer(state: ClusterState, id: string, inflate: Inflate) {
  const stored = readRecord(state, DOCKER_FRAMEWORK, `${STATE_PREFIX}${id}`, inflate);
  return stored && withDefinition(state, stored, inflate);
}

/** By the masters' names, including the copies of bind mounts. */
export function mountedVolumes(state: ClusterState, namespace: string, id: string, inflate: Inflate) {
  const record = readRecord(unfilteredState(state), DOCKER_FRAMEWORK, `${DEFINITION_PREFIX}${id}`, inflate);
  return (record?.definition.mounts ?? []).flatMap(({ Name }) =>
    Name ? { name: clusterVolumeName(namespace, Name) } : [],
  );
}

/** The read filter removes definitions, because they have environment values. Only these fields may be shown. */
function withDefinition(state: ClusterState, stored: StoredState, inflate: Inflate) {
  const key = `${DEFINITION_PREFIX}${stored.id}` as const;
  const record = readRecord(unfilteredState(state), DOCKER_FRAMEWORK, key, inflate);
  if (record === undefined) return undefined;
  const { config, imageId, mounts, isInternal = false } = record.definition;
  return {
    ...stored,
    isInternal,
    image: config.Image,
    imageId,
    project: config.Labels["com.docker.compose.project"] ?? null,
    service: config.Labels["com.docker.compose.service"] ?? null,
    volumes: mounts.flatMap(({ Type, Name }) => (Type === "volume" ? (Name ?? []) : [])),
    networks: record.endpoints.map(({ name }) => name),
  };
}

export function projectOf({ namespace, project }: ContainerRecord) {
  if (project === null) return null;
  return {
    kind: "project",
    id: namespace === "" ? project : `${namespace}/${project}`,
    name: project,
  } as const;
}
