// Shorthands for resources and small clusters in allocator tests.
import {
  type Allocation,
  type AllocatorState,
  addAgent,
  addFramework,
  allocate,
  allocateTo,
  createAllocatorState,
  formatResources,
  parseResources,
  type Resources,
} from "../../../src/allocator/index.ts";
import { type AgentId, asId, asMillis, type FrameworkId, type RoleName } from "../../../src/kernel/ids.ts";

export const agent = (number: number): AgentId => asId<AgentId>(`c-S${number}`);
export const framework = (number: number): FrameworkId =>
  asId<FrameworkId>(`c-${String(number).padStart(4, "0")}`);
export const role = (name: string): RoleName => asId<RoleName>(name);
export const star = role("*");
export const at = asMillis;

export function res(text: string): Resources {
  const parsed = parseResources(text);
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
}

/** Creates one framework per entry, numbered from 1. Each entry lists its roles, separated by spaces. */
export function cluster(agents: readonly string[], frameworks: readonly string[]): AllocatorState {
  const state = createAllocatorState();
  for (const [number, total] of agents.entries()) addAgent(state, agent(number), res(total));
  for (const [index, roles] of frameworks.entries()) subscribe(state, index + 1, roles);
  return state;
}

export function subscribe(
  state: AllocatorState,
  number: number,
  roles: string,
  options: { gpu?: boolean; regionAware?: boolean; suppressed?: string } = {},
): void {
  addFramework(state, framework(number), {
    roles: roleNames(roles),
    suppressed: roleNames(options.suppressed ?? ""),
    capabilities: { gpu: options.gpu ?? false, regionAware: options.regionAware ?? false },
  });
}

export function roleNames(roles: string): RoleName[] {
  return roles.split(" ").filter(Boolean).map(role);
}

/** Returns the offers of a cycle without applying them, formatted as `c-S0 c-0001 *: cpus:1`. */
export function offers(state: AllocatorState, now = 0, offersMax?: number): string[] {
  const options = offersMax === undefined ? {} : { offersMax };
  return allocate(state, at(now), options).map(formatAllocation);
}

/** Runs a cycle and applies its allocations. */
export function cycle(state: AllocatorState, now = 0, offersMax?: number): readonly Allocation[] {
  const allocations = allocate(state, at(now), offersMax === undefined ? {} : { offersMax });
  for (const { frameworkId, role, agentId, resources } of allocations) {
    allocateTo(state, frameworkId, role, agentId, resources);
  }
  return allocations;
}

export function formatAllocation({ agentId, frameworkId, role, resources }: Allocation): string {
  return `${agentId} ${frameworkId} ${role}: ${formatResources(resources)}`;
}
