// The placement label of a task, from the same description as its demand.
import { normalizeReference } from "../../../contract/container-options/image-reference.ts";
import type { Demand } from "../scheduler/demand.ts";
import { placementLabel, type TaskPlacement } from "../scheduler/placement-label.ts";

export function placementLabelFor(demand: Demand, spread?: TaskPlacement): ReturnType<typeof placementLabel> {
  const { constraints, ports, networks = [], acceptedRoles, usesGpuReserve } = demand;
  return placementLabel({
    ...(constraints && { constraints }),
    ...(demand.agentIds && { agentIds: demand.agentIds }),
    ...(ports && { ports }),
    ...(networks.length > 0 && { networks }),
    ...(demand.containerImages?.length && {
      containerImages: demand.containerImages.map(normalizeReference),
    }),
    ...(acceptedRoles && { acceptedRoles }),
    ...(usesGpuReserve && { usesGpuReserve }),
    ...spread,
  });
}
