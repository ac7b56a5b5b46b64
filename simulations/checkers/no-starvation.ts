// Checks that, with optimistic offers, outstanding offers starve no framework. A framework that has had no offer for
// the configured threshold, while resources that it can use were idle, must get an offer within a few cycles. Computed
// from tasks, executors and offers, independently of the allocator.
import { type Resources, scalarOf, sum, without } from "../../src/allocator/index.ts";
import type { AgentId, FrameworkId, RoleName } from "../../src/kernel/ids.ts";
import type { HistoryEntry } from "../../src/master/types.ts";
import type { Agent, ClusterState, Framework } from "../../src/state/model.ts";
import { allocateOptions } from "../../src/state/requirements.ts";
import { type Check, createCheck } from "./check.ts";

const check: Check = createCheck("no-starvation");

/** Slack for pauses between allocation cycles and for clock drift. */
const SLACK_MS = 6_000;

export interface Waiting {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  /** When it last had an offer, or started to want offers. */
  readonly since: number;
}

/** Tracks which frameworks want offers but have none, and since when. Must be updated after each state change. */
export class WaitingList {
  #waiting: ReadonlyMap<string, Waiting> = new Map();

  get clients(): readonly Waiting[] {
    return [...this.#waiting.values()];
  }

  update(state: ClusterState, now: number): void {
    const before = this.#waiting;
    const waiting = new Map<string, Waiting>();
    for (const { id: frameworkId, spec, suppressedRoles, connection } of state.frameworks.values()) {
      for (const role of spec.roles) {
        const key = `${frameworkId} ${role}`;
        const isLive = connection.kind === "connected" && !suppressedRoles.includes(role);
        if (!isLive || hasOffer(state, { frameworkId, role })) continue;
        waiting.set(key, before.get(key) ?? { frameworkId, role, since: now });
      }
    }
    this.#waiting = waiting;
  }
}

/** Active only after all faults are healed, and only while there is a leader. */
export class NoStarvation {
  readonly #list = new WaitingList();
  /** For each waiting client, since when usable resources have been idle. Null while the checker is inactive. */
  #idleSince: Map<string, number> | null = null;
  /** Number of checks of a waiting client for which resources were idle. */
  checks = 0;

  watch(): void {
    this.#idleSince = new Map();
  }

  /** @param atMs virtual time */
  committed(state: ClusterState, { events }: HistoryEntry, atMs: number): void {
    this.#list.update(state, atMs);
    if (this.#idleSince === null) return;
    const isNew = events.some(({ kind }) => kind === "LeaderElected" || kind === "PolicyChanged");
    if (isNew) this.#idleSince = new Map();
    this.observe(state, atMs, true);
  }

  /** @param hasLeader whether there is a leader that has committed all of this state */
  observe(state: ClusterState, atMs: number, hasLeader: boolean): void {
    const { optimisticAfterMs: afterMs } = state.policy;
    const before = this.#idleSince;
    if (before === null) return;
    this.#idleSince = new Map();
    if (!hasLeader || afterMs === null) return;
    for (const client of this.#list.clients) {
      if (!hasIdleResources(state, client, 0)) continue;
      this.checks++;
      const key = `${client.frameworkId} ${client.role}`;
      const from = before.get(key) ?? atMs;
      this.#idleSince.set(key, from);
      const due = Math.max(client.since + 1.1 * afterMs, from) + SLACK_MS;
      check(atMs <= due, "a framework is starved", () => ({ atMs, from, afterMs, ...client }));
    }
  }
}

export function hasOffer(state: ClusterState, client: Pick<Waiting, "frameworkId" | "role">): boolean {
  for (const offerId of state.frameworks.get(client.frameworkId)?.offers.keys() ?? []) {
    if (state.offers.get(offerId)?.role === client.role) return true;
  }
  return false;
}

/** Conservative: returns false if a quota, a constraint or a filter might apply. */
export function hasIdleResources(
  state: ClusterState,
  { frameworkId, role }: Pick<Waiting, "frameworkId" | "role">,
  now: number,
): boolean {
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined || state.allocator.quotas.size > 0) return false;
  if (framework.offerConstraints?.some((each) => each.role === role) === true) return false;
  const { policy } = state;
  const minimum = framework.spec.minimums?.find((each) => each.role === role)?.minimum ?? policy.minimum;
  const held = new Set((allocateOptions(state).holds ?? []).map(({ agentId }) => agentId));
  return [...state.agents.values()].some(
    (agent) =>
      !held.has(agent.id) &&
      isEligible(state, framework, role, agent, now) &&
      meetsMinimum(unusedFor(state, framework, agent), minimum),
  );
}

function isEligible(
  { policy, allocator }: ClusterState,
  { id, spec }: Framework,
  role: RoleName,
  agent: Agent,
  now: number,
): boolean {
  const entry = allocator.agents.get(agent.id);
  if (entry?.active !== true || agent.connection.kind !== "connected") return false;
  if (policy.whitelist !== null && !policy.whitelist.has(agent.spec.hostname)) return false;
  if (entry.remote && !spec.capabilities.includes("REGION_AWARE")) return false;
  if (entry.gpu && !spec.capabilities.includes("GPU_RESOURCES")) return false;
  const number = allocator.frameworks.get(id)?.clients.get(role);
  const filters = number === undefined ? undefined : entry.filters.get(number);
  return filters?.some(({ until }) => until > now) !== true;
}

/** The agent's plain unreserved resources that are neither in use nor already offered to the framework. */
function unusedFor(state: ClusterState, { id }: Framework, agent: Agent): Resources {
  const total = (state.allocator.agents.get(agent.id)?.total ?? []).filter(({ meta }) => meta === "");
  const own = [...agent.offers.keys()].flatMap((offerId) => state.offers.get(offerId) ?? []);
  const offered = own.filter(({ frameworkId }) => frameworkId === id).map(({ resources }) => resources);
  return without(total, sum([...usedOn(state, agent.id), ...offered]));
}

function* usedOn(state: ClusterState, agentId: AgentId): Generator<Resources> {
  for (const { tasks, executors } of state.frameworks.values()) {
    for (const task of tasks.values()) {
      if (task.agentId === agentId && task.holdsResources) yield task.resources;
    }
    for (const executor of executors.get(agentId)?.values() ?? []) {
      if (executor.holdsResources) yield executor.resources;
    }
  }
}

function meetsMinimum(resources: Resources, minimum: ClusterState["policy"]["minimum"]): boolean {
  const isMet = (set: Readonly<Record<string, number>>) =>
    Object.entries(set).every(([name, millis]) => scalarOf(resources, name) >= millis);
  return resources.length > 0 && (minimum.length === 0 || minimum.some(isMet));
}
