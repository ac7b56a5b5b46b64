// Builds the allocator states (agents, frameworks and roles) that the benchmark cases measure.
import {
  type Allocation,
  type AllocatorState,
  addAgent,
  addFilter,
  addFramework,
  allocate,
  allocateTo,
  createAllocatorState,
  makeResources,
  parseResources,
  type Resources,
  SlicedCycles,
  setQuota,
  trackAllocation,
} from "../../src/allocator/index.ts";
import { type AgentId, asId, asMillis, type FrameworkId, type RoleName } from "../../src/kernel/ids.ts";
import { OFFERS_PER_CYCLE_MAX } from "../../src/state/limits.ts";

/** `shared`: every agent has a shared volume and every framework supports them. `mixed`: half of each. */
export type ResourceKind = "regular" | "shared" | "mixed";

export interface Cell {
  readonly agents: number;
  readonly frameworks: number;
  readonly resources: ResourceKind;
  /** The number of roles. More than one form a three-level tree in which every second role has a quota. */
  readonly roles: number;
}

/** A task's framework, role, agent and resources. */
export type Task = readonly [FrameworkId, RoleName, AgentId, Resources];

export const NOW = asMillis(1_700_000_000_000);
const YEAR_MS = 31_536_000_000;
const TOP_ROLE = "bench";
const BRANCHES = 5;
/** One agent's resources in thousandths, used to size quotas. */
const AGENT_MILLIS = { cpus: 24_000, mem: 4_096_000 };

const REGULAR = resources("cpus:24;mem:4096;disk:4096;ports:[31000-32000]");
/** 99% of an agent. The remainder is below the minimum allocatable resources. */
const NEARLY_ALL = resources("cpus:23.995;mem:4080;disk:4055;ports:[31000-31990]");

function resources(text: string): Resources {
  const parsed = parseResources(text);
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
}

const WITH_VOLUME = withVolume();

function withVolume(): Resources {
  const reservations = [{ type: "STATIC", role: TOP_ROLE }];
  const disk = { persistence: { id: "v" }, volume: { container_path: "v", mode: "RW" } };
  const meta = JSON.stringify({ reservations, disk, shared: {} });
  const volume = { name: "disk", meta, value: { kind: "scalar" as const, millis: 1_024_000 } };
  const result = makeResources([...REGULAR, volume]);
  if (!result.ok) throw new Error(result.error);
  return result.value;
}

const agentId = (number: number): AgentId => asId<AgentId>(`bench-S${number}`);
const frameworkId = (number: number): FrameworkId =>
  asId<FrameworkId>(`bench-${String(number).padStart(4, "0")}`);

function totalOf({ resources: kind }: Cell, agent: number): Resources {
  return kind === "shared" || (kind === "mixed" && agent % 2 === 0) ? WITH_VOLUME : REGULAR;
}

/** Returns the roles, parents first: one root, five children, and the rest spread below those. */
function rolesOf({ roles }: Cell): readonly RoleName[] {
  const names = [TOP_ROLE];
  for (let index = 1; index < roles; index++) {
    names.push(index <= BRANCHES ? `${TOP_ROLE}/${index}` : `${TOP_ROLE}/${1 + (index % BRANCHES)}/${index}`);
  }
  return names.map((name) => asId<RoleName>(name));
}

function roleOf(cell: Cell, framework: number): RoleName {
  const leaves = rolesOf(cell).slice(cell.roles > 1 + BRANCHES ? 1 + BRANCHES : 0);
  return leaves[framework % leaves.length] ?? asId<RoleName>(TOP_ROLE);
}

/** Creates a state with frameworks and, if there are several roles, quotas. It has no agents. */
export function withFrameworks(cell: Cell): AllocatorState {
  const state = createAllocatorState();
  for (let number = 0; number < cell.frameworks; number++) {
    const shared = cell.resources === "shared" || (cell.resources === "mixed" && number % 2 === 0);
    const settings = { roles: [roleOf(cell, number)], suppressed: [], capabilities: { gpu: false, shared } };
    addFramework(state, frameworkId(number), settings);
  }
  if (cell.roles > 1) setQuotas(state, cell);
  return state;
}

/**
 * Limits every second role to half of the cluster. Those on the third level are also guaranteed a fifth of it in total.
 */
function setQuotas(state: AllocatorState, cell: Cell): void {
  const { agents, roles } = cell;
  for (const [index, role] of rolesOf(cell).entries()) {
    if (index % 2 === 0) continue;
    const clusterFraction = (part: number) =>
      new Map(
        Object.entries(AGENT_MILLIS).map(([name, millis]) => [name, Math.ceil(millis * agents * part)]),
      );
    setQuota(state, role, {
      guarantees: index <= BRANCHES ? new Map() : clusterFraction(0.4 / roles),
      limits: clusterFraction(0.5),
    });
  }
}

export function addAgents(state: AllocatorState, cell: Cell): void {
  for (let number = 0; number < cell.agents; number++)
    addAgent(state, agentId(number), totalOf(cell, number));
}

export function allFree(cell: Cell): AllocatorState {
  const state = withFrameworks(cell);
  addAgents(state, cell);
  return state;
}

/**
 * Every framework has declined every agent for a year. Each filter gets its own copy of the resources, as it would from
 * an event.
 */
export function allDeclined(cell: Cell): AllocatorState {
  const state = allFree(cell);
  const until = asMillis(NOW + YEAR_MS);
  for (let framework = 0; framework < cell.frameworks; framework++) {
    const role = roleOf(cell, framework);
    for (let agent = 0; agent < cell.agents; agent++) {
      const declined = copyResources(totalOf(cell, agent));
      addFilter(state, frameworkId(framework), role, agentId(agent), declined, until);
    }
  }
  return state;
}

function copyResources(all: Resources): Resources {
  return all.map(({ name, meta, value }) => ({ name, meta, value: { ...value } }));
}

export function nearlyFull(cell: Cell): AllocatorState {
  const state = allFree(cell);
  for (let number = 0; number < cell.agents; number++) {
    const framework = number % cell.frameworks;
    trackAllocation(
      state,
      frameworkId(framework),
      roleOf(cell, framework),
      agentId(number),
      usedOn(cell, number),
    );
  }
  return state;
}

/** Includes all reserved resources, so that none are left to offer. */
function usedOn(cell: Cell, agent: number): Resources {
  const total = totalOf(cell, agent);
  if (total === REGULAR) return NEARLY_ALL;
  const result = makeResources([...NEARLY_ALL, ...total.filter(({ meta }) => meta !== "")]);
  if (!result.ok) throw new Error(result.error);
  return result.value;
}

/** Returns the task on the first agent. Recovering its resources frees that agent. */
export function firstTask(cell: Cell): Task {
  return [frameworkId(0), roleOf(cell, 0), agentId(0), usedOn(cell, 0)];
}

export function applyOffers(state: AllocatorState, offers: readonly Allocation[]): void {
  for (const { frameworkId: id, role, agentId: agent, resources: offered } of offers) {
    allocateTo(state, id, role, agent, offered);
  }
}

export function cycle(state: AllocatorState): readonly Allocation[] {
  return allocate(state, NOW);
}

/** Runs cycles as a master does: in slices, applying each slice before the next and reusing cached data. */
export class SlicedAllocator {
  readonly #cycles: SlicedCycles = new SlicedCycles();
  #version = 0;

  /** @param around wraps each slice, for example to time it */
  cycle(
    state: AllocatorState,
    around: (make: () => readonly Allocation[]) => readonly Allocation[] = (make) => make(),
  ): readonly Allocation[] {
    const all: Allocation[] = [];
    do {
      const result = around(() =>
        this.#cycles.next(state, NOW, { offersMax: OFFERS_PER_CYCLE_MAX }, this.#version),
      );
      applyOffers(state, result);
      this.#version += result.length;
      all.push(...result);
    } while (this.#cycles.isInProgress);
    return all;
  }
}
