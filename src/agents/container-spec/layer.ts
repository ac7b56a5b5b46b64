// The writable layer that a task requests, and who would own it.
import { parseContainerOptions } from "../../contract/container-options/container-options.ts";
import { LAYER_PARAMETER, type LayerRequest } from "../../contract/layers/request.ts";
import type { ContainerInfo, FrameworkInfo } from "../../contract/types.ts";
import type { LayerOwner } from "../files/container-files.ts";

export function layerRequestOf(container: ContainerInfo | undefined): LayerRequest | undefined {
  // Spares most tasks from being parsed again.
  if (container?.docker?.parameters?.some(({ key }) => key.trim() === LAYER_PARAMETER) !== true)
    return undefined;
  const { layer } = parseContainerOptions({}, container, true, { own: "/" });
  return layer?.id === undefined ? undefined : { ...layer, id: layer.id };
}

export function layerOwner(
  frameworkId: string,
  { name, principal = "", user }: FrameworkInfo,
  role: string,
): LayerOwner {
  return { frameworkId, frameworkName: name, principal, role, user };
}
