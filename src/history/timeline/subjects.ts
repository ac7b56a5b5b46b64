import { taskAclObject } from "../../access/workloads.ts";
import { type Inflate, readRecord, readRecords } from "../../explain/stores/store-records.ts";
import { CONTAINER_RECORDS, type StoredDefinition } from "../../frameworks/docker/records/containers.ts";
import { tryDecode } from "../../frameworks/runtime/records/codec.ts";
import { DOCKER_FRAMEWORK, isBuiltIn, isDocker, workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { jobIdOf, pathOfJob } from "../../kernel/built-in/task-ids.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import type { ClusterState, Framework, Task } from "../../state/model.ts";
import { shownValue } from "../../state/stores.ts";
import { frameworkAclObject } from "../../state/visibility/acl-objects.ts";
import { launchTitle } from "../views/pool/workloads.ts";
import type { MarkContent, Subject } from "./model.ts";

export type Owned = Pick<MarkContent, "subject" | "access" | "parent">;

/** An object that is visible to those who may view its path. */
export function atPath(type: Subject["type"], path: string, id = path): Owned {
  return {
    subject: { type, id, name: path.replace(/^\//, "") },
    access: { permission: "view_services", object: { path } },
  };
}

export function ownedJob(id: string): Owned {
  return atPath("job", pathOfJob(id), id);
}

export function ownedCluster({ name, role }: { readonly name: string; readonly role: string }): Owned {
  if (role !== "*") return atPath("kubernetes", `/${role}/${name}`);
  return { subject: atPath("kubernetes", name).subject, access: atPath("kubernetes", "/").access };
}

export function ownedFramework(framework: Framework): Owned {
  return {
    subject: { type: "framework", id: framework.id, name: framework.spec.name },
    access: { permission: "view_frameworks", object: frameworkAclObject(framework) },
  };
}

/** Returns the service, job or container that the task runs, or else the task itself. */
export function ownerOfTask(state: ClusterState, framework: Framework, task: Task): Owned {
  const { workloads } = workloadsOf(framework.spec);
  const path = workloadOf(state, framework, task)?.path;
  if (workloads !== undefined && path !== undefined)
    return workloads === "jobs" ? ownedJob(jobIdOf(path)) : atPath("service", path);
  const container = isDocker(framework.spec) ? findContainer(state, task.id.split(".")[0] ?? "") : undefined;
  const parent = ownedFramework(framework).subject;
  // Another framework's workload has no view of its own, so it leads to the framework.
  const workload = isBuiltIn(framework.spec) ? undefined : path?.slice(1);
  const name = workload === undefined ? launchTitle(framework, task) : `${workload} task ${task.id}`;
  return (
    container ?? {
      subject: { type: "task", id: task.id, name, frameworkId: framework.id },
      parent: workload === undefined ? parent : { ...parent, name: workload },
      access: {
        permission: "view_tasks",
        object: taskAclObject(frameworkAclObject(framework), task.id, task.role),
      },
    }
  );
}

function findContainer(state: ClusterState, id: string): Owned | undefined {
  const entries = findBuiltInStore(state, DOCKER_FRAMEWORK)?.entries;
  const container = tryDecode(
    CONTAINER_RECORDS["container-state"],
    entries?.get(`container-state/${id}`)?.value,
  );
  const entry = entries?.get(`container/${id}`);
  const stored = tryDecode(CONTAINER_RECORDS.container, entry && shownValue(entry));
  return container === undefined ? undefined : ownedContainer(id, container, stored);
}

export interface ContainerName {
  readonly namespace: string;
  readonly name: string;
}

export function ownedContainer(
  id: string,
  { namespace, name }: ContainerName,
  stored: StoredDefinition | undefined,
): Owned {
  const prefix = namespace === "" ? "" : `${namespace}/`;
  const project = stored?.definition.config.Labels["com.docker.compose.project"];
  return {
    ...atPath("container", `/${prefix}${name}`, id),
    parent:
      project === undefined ? undefined : { type: "project", id: prefix + project, name: prefix + project },
  };
}

/** A container is identified by its id, because Compose creates its replacement under a temporary name. */
export function workloadsNamed(state: ClusterState, path: string, inflate: Inflate): readonly Subject[] {
  const isService = readRecord(state, "marathon", `wanted//${path}`, inflate) !== undefined;
  const isJob = readRecord(state, "jobs", `job/${path}`, inflate) !== undefined;
  const containers = [...readRecords(state, "docker", "container-state/", inflate)]
    .map(([id, each]) => ownedContainer(id, each, undefined).subject)
    .filter(({ name }) => name === path);
  return [
    ...(isService ? [atPath("service", `/${path}`).subject] : []),
    ...(isJob ? [ownedJob(path).subject] : []),
    ...containers,
  ];
}
