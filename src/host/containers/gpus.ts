// Finds the GPUs that an agent's containers can use, and their model.
import { DEFAULT_CDI_DIRS } from "../../agents/runtimes/containerd/default-paths.ts";
import { gpuModels } from "../../agents/runtimes/containerd/devices/gpu-models.ts";
import type { Attribute } from "../../contract/types.ts";
import { GPU_TYPE_ATTRIBUTE } from "../../kernel/agents/gpu-type.ts";
import type { Logger } from "../../kernel/ports.ts";

export interface Gpus {
  /** By their Container Device Interface names. */
  readonly devices: readonly string[];
  readonly specDirs: readonly string[];
  readonly models: readonly string[];
}

export const NO_GPUS: Gpus = { devices: [], specDirs: [], models: [] };

/** @param root where /proc and /sys are */
export async function findGpus(logger: Logger, specDirs = DEFAULT_CDI_DIRS, root = "/"): Promise<Gpus> {
  const { cdiGpus } = await import("../../agents/runtimes/containerd/devices/cdi.ts");
  const [{ gpus: devices, errors }, models] = await Promise.all([cdiGpus(specDirs), gpuModels(root)]);
  for (const fault of errors) logger.warn("runtime.cdi-file-unreadable", { fault });
  if (devices.length === 0 && models.length > 0)
    logger.warn("containers cannot use this machine's GPUs until a CDI spec describes them", {
      directories: specDirs.join(),
    });
  else if (models.length > 1)
    logger.warn("the GPUs have different models, so the agent has no gpu-type", { models: models.join() });
  return { devices, specDirs, models };
}

/** Adds the attribute `gpu-type`, unless it is configured or the GPUs differ. */
export function withGpuType(
  attributes: readonly Attribute[],
  { devices, models }: Gpus,
): readonly Attribute[] {
  const [value, other] = devices.length === 0 ? [] : models;
  const isConfigured = attributes.some(({ name }) => name === GPU_TYPE_ATTRIBUTE);
  if (value === undefined || other !== undefined || isConfigured) return attributes;
  return [...attributes, { name: GPU_TYPE_ATTRIBUTE, type: "TEXT", text: { value } }];
}
