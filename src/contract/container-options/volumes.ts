// Parses ContainerInfo.volumes: host paths, sandbox paths, secrets, images and shared storage.

import { CONFIG_DRIVER } from "../config-file.ts";
import { containerVolume, type VolumeRequest, volumeDriver } from "../named-volumes.ts";
import type { ContainerInfo, Volume } from "../types.ts";
import { configFileMount } from "./config-file.ts";
import type { OptionsDraft } from "./draft.ts";
import { normalizeTarget } from "./paths.ts";
import { resolveSandboxMount } from "./sandbox-mounts.ts";
import { registryCredentials, secretBytes } from "./secrets.ts";
import { isValidPassword, parseStorage } from "./storage.ts";
import type { Mount, SandboxMount } from "./types.ts";

/** Absolute host paths of the sandboxes that a volume can refer to. */
export interface SandboxPaths {
  readonly own: string;
  /** The parent container's sandbox. */
  readonly parent?: string;
  /** The mounts inside the parent's sandbox. */
  readonly parentMounts?: readonly Mount[];
}

export function parseVolumes(container: ContainerInfo, sandboxes: SandboxPaths, draft: OptionsDraft): void {
  for (const volume of container.volumes ?? []) {
    const request = containerVolume(volume, volumeDriver(container));
    // `claimVolumes` mounts named volumes, and reports invalid ones.
    if (request !== null && (typeof request === "string" || request.driverOptions === undefined)) continue;
    const target = normalizeTarget(volume.container_path);
    const mount =
      target === null
        ? "a container_path that is not a path within the container"
        : request === null
          ? toMount(volume, target, container, sandboxes)
          : storageMount(request, volume, target, draft);
    if (typeof mount !== "string") draft.mounts.push(mount);
    else
      draft.unsupported.push(`${mount} (ContainerInfo.volumes, container_path "${volume.container_path}")`);
  }
}

/** The mount is returned even without its password, so that a master can check it against the workload policy. */
function storageMount(
  { name, driverOptions = { type: "", device: "" }, subpath, readOnly, noCopy = false }: VolumeRequest,
  { source }: Volume,
  target: string,
  { unsupported }: OptionsDraft,
): Mount | string {
  const parsed = parseStorage(driverOptions);
  if (!parsed.ok) return parsed.error;
  let storage = parsed.value;
  if (source?.secret !== undefined) {
    const bytes = secretBytes(source.secret);
    // A secret from a file often ends with a newline.
    const password = bytes.toString().replace(/\r?\n$/, "");
    if (typeof bytes === "string") unsupported.push(`${bytes} (the password of volume "${name}")`);
    else if (isValidPassword(password)) storage = { ...storage, password };
    else unsupported.push(`a comma, quote or control character in the password of volume "${name}"`);
  }
  const isReadOnly = readOnly === true || storage.options.includes("ro");
  return {
    kind: "storage",
    target,
    name,
    storage,
    readOnly: isReadOnly,
    noCopy,
    ...(subpath && { subpath }),
  };
}

/** @returns the mount, or a description of the unsupported request */
function toMount(
  volume: Volume,
  target: string,
  container: ContainerInfo,
  sandboxes: SandboxPaths,
): Mount | string {
  const { source, host_path, image } = volume;
  if ([source, host_path, image].filter((field) => field !== undefined).length !== 1) {
    return "a volume without exactly one of source, host_path and image";
  }
  if (source?.docker_volume?.driver === CONFIG_DRIVER) return configFileMount(volume, target);
  const readOnly = volume.mode === "RO";
  const isMade = container.type === "DOCKER";
  if (image !== undefined) {
    const name = image.docker?.name;
    if (name === undefined) return "a volume of an Appc image";
    const unsupported: string[] = [];
    const credentials = registryCredentials(image, unsupported);
    return (
      unsupported[0] ?? {
        kind: "image",
        target,
        image: name,
        ...(credentials === undefined ? {} : { logins: credentials }),
        readOnly,
      }
    );
  }
  if (host_path !== undefined) {
    if (host_path.startsWith("/")) return { kind: "host", source: host_path, target, readOnly, isMade };
    return sandboxMount(sandboxes.own, host_path, target, readOnly);
  }
  return sourceToMount(source ?? {}, target, readOnly, isMade, sandboxes);
}

function sourceToMount(
  source: NonNullable<Volume["source"]>,
  target: string,
  readOnly: boolean,
  isMade: boolean,
  sandboxes: SandboxPaths,
): Mount | string {
  switch (source.type) {
    case "HOST_PATH": {
      const { path = "", mount_propagation } = source.host_path ?? {};
      if (!path.startsWith("/")) return `the host path "${path}", which is not absolute,`;
      const modes = { UNKNOWN: undefined, HOST_TO_CONTAINER: "slave", BIDIRECTIONAL: "shared" } as const;
      const propagation = modes[mount_propagation?.mode ?? "UNKNOWN"];
      const mount = { kind: "host", source: path, target, readOnly, isMade } as const;
      return propagation === undefined ? mount : { ...mount, propagation };
    }
    case "SANDBOX_PATH": {
      const { type = "UNKNOWN", path = "" } = source.sandbox_path ?? {};
      const sandbox = type === "PARENT" ? sandboxes.parent : sandboxes.own;
      if (sandbox === undefined) return "a path in the parent's sandbox for a container without a parent";
      const mount = sandboxMount(sandbox, path, target, readOnly);
      if (type !== "PARENT" || typeof mount === "string") return mount;
      return resolveSandboxMount(mount, sandboxes.parentMounts ?? []);
    }
    case "SECRET": {
      const data = secretBytes(source.secret);
      return typeof data === "string" ? data : { kind: "secret", target, data: data.toString("base64") };
    }
    case "DOCKER_VOLUME":
      return `a DOCKER_VOLUME with the driver "${source.docker_volume?.driver ?? ""}"`;
    default:
      return `volumes of type ${source.type ?? "UNKNOWN"}`;
  }
}

function sandboxMount(
  sandbox: string,
  path: string,
  target: string,
  readOnly: boolean,
): SandboxMount | string {
  const relativePath = normalizeTarget(path);
  if (relativePath === null || relativePath.startsWith("/"))
    return `the path "${path}", which is not inside the sandbox,`;
  return { kind: "sandbox", sandbox, path: relativePath, target, readOnly };
}
