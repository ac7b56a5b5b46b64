// Agents with GPUs are kept for the run specs that need GPUs.
import type { Offer } from "../../../../contract/types.ts";
import type { RunSpec } from "../../model.ts";
import { resourceRequestsOf } from "./requests.ts";

/** With the value `unrestricted`, this label lets a run spec that needs no GPUs run on agents that have GPUs. */
const GPU_LABEL = "GPU_SCHEDULING_BEHAVIOR";

export function offersGpus({ resources = [] }: Offer): boolean {
  return resources.some(({ name, scalar }) => name === "gpus" && (scalar?.value ?? 0) > 0);
}

export function avoidsGpus(spec: RunSpec): boolean {
  const needsGpus = resourceRequestsOf(spec).some(({ gpus = 0 }) => gpus > 0);
  return !needsGpus && spec.definition.labels?.[GPU_LABEL]?.toLowerCase() !== "unrestricted";
}
