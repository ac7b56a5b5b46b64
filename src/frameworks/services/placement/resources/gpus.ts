// Which run specs prefer agents without GPUs, and leave CPUs and memory for free GPUs on the others.
import type { RunSpec } from "../../model.ts";
import { resourceRequestsOf } from "./requests.ts";

/** With the value `unrestricted`, this label lets a run spec that needs no GPUs use all agents alike. */
const GPU_LABEL = "GPU_SCHEDULING_BEHAVIOR";

export function avoidsGpus(spec: RunSpec): boolean {
  const needsGpus = resourceRequestsOf(spec).some(({ gpus = 0 }) => gpus > 0);
  return !needsGpus && spec.definition.labels?.[GPU_LABEL]?.toLowerCase() !== "unrestricted";
}
