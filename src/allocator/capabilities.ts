// Capability checks for whole agents: GPU agents require GPU_RESOURCES, and agents outside the leading master's region
// require REGION_AWARE. Counting frameworks per capability gives an agent's number of eligible frameworks in O(1).

/** The framework capabilities that control access to agents. */
export interface AccessCapabilities {
  /** GPU_RESOURCES */
  readonly gpu: boolean;
  /** REGION_AWARE */
  readonly regionAware: boolean;
}

/** The agent properties that require a capability. */
export interface RequiredCapabilities {
  /** Has GPUs. */
  readonly gpu: boolean;
  /** Outside the leading master's region. */
  readonly remote: boolean;
}

/** Why a framework is not eligible for an agent, regardless of its free resources. */
export type MissingCapability =
  | { readonly kind: "no-gpu-capability" }
  /** The agent is outside the leading master's region, and the framework is not REGION_AWARE. */
  | { readonly kind: "remote-region"; readonly region: string | null };

/** The number of clients in total, with each capability, and with both. */
export interface CapabilityCounts {
  all: number;
  gpu: number;
  regionAware: number;
  both: number;
}

export function emptyCapabilityCounts(): CapabilityCounts {
  return { all: 0, gpu: 0, regionAware: 0, both: 0 };
}

export function isEligible(framework: AccessCapabilities, agent: RequiredCapabilities): boolean {
  return (!agent.gpu || framework.gpu) && (!agent.remote || framework.regionAware);
}

/**
 * Returns null if the framework is eligible for the agent.
 * @param region the agent's region
 */
export function findMissingCapability(
  framework: AccessCapabilities,
  agent: RequiredCapabilities,
  region: string | null,
): MissingCapability | null {
  if (agent.gpu && !framework.gpu) return { kind: "no-gpu-capability" };
  return isEligible(framework, agent) ? null : { kind: "remote-region", region };
}

/** Returns how many of the counted clients are eligible for the agent. */
export function countEligible(counts: CapabilityCounts, { gpu, remote }: RequiredCapabilities): number {
  if (!remote) return gpu ? counts.gpu : counts.all;
  return gpu ? counts.both : counts.regionAware;
}

/** @param change 1 to add a client with these capabilities, -1 to remove one */
export function updateCapabilityCounts(
  counts: CapabilityCounts,
  { gpu, regionAware }: AccessCapabilities,
  change: 1 | -1,
): void {
  counts.all += change;
  if (gpu) counts.gpu += change;
  if (regionAware) counts.regionAware += change;
  if (gpu && regionAware) counts.both += change;
}
