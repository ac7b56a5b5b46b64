// The container and the named volumes of a job.
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { isOnAgent, type VolumeRequest } from "../../../contract/named-volumes.ts";
import { scopedVolumes } from "../../shared/definitions/named-volumes.ts";
import type { AppVolume, Container } from "../../shared/definitions/types.ts";
import { type Write, writesOf } from "../../shared/definitions/writes.ts";
import type { JobVolume, RunSpec } from "./types.ts";

export function containerOfJob({ docker, ucr, volumes }: RunSpec): Container | undefined {
  if (docker === undefined && ucr === undefined && volumes.length === 0) return undefined;
  const forcePull = ucr?.image.forcePull === undefined ? {} : { forcePullImage: ucr.image.forcePull };
  const image = docker ?? (ucr && { image: ucr.image.id, ...forcePull });
  return {
    type: docker === undefined ? "MESOS" : "DOCKER",
    volumes: volumes.map(toAppVolume),
    ...(image === undefined ? {} : { docker: image }),
  };
}

function toAppVolume({
  containerPath,
  hostPath = "",
  mode = "RW",
  secret,
  name,
  ...options
}: JobVolume): AppVolume {
  if (name !== undefined) return { containerPath, name, mode, ...options };
  return secret === undefined ? { containerPath, hostPath, mode } : { containerPath, secret };
}

/** The job `shop.backup` mounts the same named volumes as the services in `/shop`. */
export function mountsOfJob(id: string, runSpec: RunSpec): readonly VolumeRequest[] {
  return scopedVolumes(pathOfJob(id), containerOfJob(runSpec));
}

export function writesOfJob(id: string, runSpec: RunSpec): readonly Write[] {
  return writesOf(pathOfJob(id), containerOfJob(runSpec));
}

/** Without shared storage. */
export function volumeRequestsOfJob(id: string, runSpec: RunSpec): readonly VolumeRequest[] {
  return mountsOfJob(id, runSpec).filter(isOnAgent);
}

/** Whether a task can write outside its sandbox. Any directory of a host may be a network file system. */
export function mayWriteSharedFiles({ docker, ucr, volumes }: RunSpec): boolean {
  return (
    (docker ?? ucr) === undefined ||
    docker?.privileged === true ||
    volumes.some(({ secret, mode }) => secret === undefined && mode !== "RO") ||
    (docker?.parameters ?? []).some(({ key }) => ["volume", "mount"].includes(key.trim()))
  );
}
