// The secrets and volumes of a workload. The framework's principal may reach more of them than the workload's submitter, so
// a task gets only those for which the submitter was authorized.
import { NAMESPACE_SECRET_PREFIX } from "../../contract/auth/namespaces.ts";
import {
  type VolumeRequest,
  validateVolumeName,
  validateVolumeOptions,
} from "../../contract/named-volumes.ts";
import { secretNameOf } from "../shared/tasks/secrets.ts";
import type { AnyCore, WorkloadRecord } from "./model.ts";
import type { Launch, TaskResources, WorkloadSpec, WorkloadUses } from "./types.ts";

/** Returns the full names. @throws Error if one is invalid */
export function usesOf(core: AnyCore, path: string, spec: WorkloadSpec): Required<WorkloadUses> {
  const { secrets = [], volumes = [] } = core.uses?.(spec) ?? {};
  if (
    ![secrets, volumes].every(
      (names) => Array.isArray(names) && names.every((each) => typeof each === "string"),
    )
  )
    throw new Error("secrets and volumes must be lists of names");
  return { secrets: secrets.map(secretNameOf), volumes: volumes.map((name) => fullVolumeName(path, name)) };
}

/** Returns the requests under their full names. @throws Error if one is invalid or not the workload's */
export function volumesOf(
  { path, definition }: WorkloadRecord,
  { namedVolumes = [] }: TaskResources,
): readonly VolumeRequest[] {
  return namedVolumes.map((request) => {
    const name = fullVolumeName(path, request.name);
    if (definition.uses?.volumes.includes(name) !== true)
      throw new Error(`the core's function uses did not name the volume "${request.name}"`);
    if (typeof request.containerPath !== "string") throw new Error(`volume "${name}" needs a containerPath`);
    const error = validateVolumeOptions(request);
    if (error !== null) throw new Error(error);
    return { ...request, name };
  });
}

/** Returns the references by variable. @throws Error if a secret is not the workload's */
export function secretsOf({ definition }: WorkloadRecord, { secrets = {} }: Launch): Record<string, string> {
  const references = Object.entries(secrets).map(([variable, source]) => {
    if (definition.uses?.secrets.includes(secretNameOf(source)) !== true)
      throw new Error(`the core's function uses did not name the secret "${source}"`);
    return [variable, NAMESPACE_SECRET_PREFIX + secretNameOf(source)];
  });
  return Object.fromEntries(references);
}

function fullVolumeName(path: string, name: string): string {
  const [, group, child] = path.split("/");
  const fullName = child === undefined ? name : `${group}/${name}`;
  const error = name.includes("/")
    ? `the volume name "${name}" must not contain "/"`
    : validateVolumeName(fullName);
  if (error !== null) throw new Error(error);
  return fullName;
}
