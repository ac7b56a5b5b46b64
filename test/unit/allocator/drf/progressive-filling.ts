// Progressive filling (Ghodsi et al. 2011, section 4.2). The allocator makes one offer per cycle. Each framework has a
// fixed task size, launches one task per offer, and permanently declines an agent on which no task fits.
import {
  type Allocation,
  type AllocatorState,
  addFilter,
  allocate,
  allocateTo,
  contains,
  type Resources,
  recoverResources,
  setWeight,
  trackAllocation,
} from "../../../../src/allocator/index.ts";
import { at, cluster, res, role } from "../helpers.ts";

/** Integer quantities of an agent or a task. */
export interface Quantities {
  readonly cpus: number;
  readonly mem: number;
}

export interface User {
  readonly demand: Quantities;
  /** In thousandths. */
  readonly weight?: number;
}

export interface OfferRecord {
  readonly user: number;
  readonly agent: string;
  readonly accepted: boolean;
  /** Each user's task count before this offer. */
  readonly before: readonly number[];
}

export interface FillResult {
  readonly tasks: readonly number[];
  readonly offers: readonly OfferRecord[];
  readonly state: AllocatorState;
}

const NEVER = at(Number.MAX_SAFE_INTEGER);

/** Runs until no offers remain and returns each user's task count. Each user is the only framework in its role. */
export function fill(agents: readonly Quantities[], users: readonly User[]): FillResult {
  const roles = users.map((_user, index) => `r${index}`);
  const state = cluster(agents.map(formatQuantities), roles);
  for (const [index, { weight = 1_000 }] of users.entries()) setWeight(state, role(`r${index}`), weight);
  const needs = users.map(({ demand }) => res(formatQuantities(demand)));
  const tasks = users.map(() => 0);
  const offers: OfferRecord[] = [];
  for (;;) {
    const [offer] = allocate(state, at(0), { offersMax: 1, minimum: [] });
    if (offer === undefined) return { tasks, offers, state };
    const user = Number(offer.role.slice(1));
    const before = [...tasks];
    const accepted = respondToOffer(state, offer, needs[user] ?? []);
    if (accepted) tasks[user] = (tasks[user] ?? 0) + 1;
    offers.push({ user, agent: offer.agentId, accepted, before });
  }
}

/** Launches one task and declines the rest, or declines permanently if the task does not fit. */
function respondToOffer(state: AllocatorState, offer: Allocation, task: Resources): boolean {
  const { frameworkId, role: inRole, agentId, resources } = offer;
  allocateTo(state, frameworkId, inRole, agentId, resources);
  recoverResources(state, frameworkId, inRole, agentId, resources);
  const fits = contains(resources, task);
  if (fits) trackAllocation(state, frameworkId, inRole, agentId, task);
  else addFilter(state, frameworkId, inRole, agentId, resources, NEVER);
  return fits;
}

function formatQuantities({ cpus, mem }: Quantities): string {
  return `cpus:${cpus};mem:${mem}`;
}

export function total(agents: readonly Quantities[]): Quantities {
  return agents.reduce((all, { cpus, mem }) => ({ cpus: all.cpus + cpus, mem: all.mem + mem }));
}

/** Returns the dominant share of one task (section 4), from 0 to 1. */
export function taskShare({ cpus, mem }: Quantities, clusterTotal: Quantities): number {
  return Math.max(cpus / clusterTotal.cpus, mem / clusterTotal.mem);
}

/** Returns how many tasks of size `demand` fit into `count` tasks of size `taskSize`, without rounding. */
export function equivalentTasks(count: number, taskSize: Quantities, demand: Quantities): number {
  const parts = [
    [taskSize.cpus, demand.cpus],
    [taskSize.mem, demand.mem],
  ] as const;
  return Math.min(
    ...parts.map(([held, needed]) => (needed === 0 ? Number.POSITIVE_INFINITY : (count * held) / needed)),
  );
}
