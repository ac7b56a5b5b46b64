// Selects the candidate agents of an allocation cycle, with a few comparisons per agent.
import { type AgentId, compareText, type Millis } from "../kernel/ids.ts";
import { contenderCount } from "./blocking.ts";
import type { ClosedReason, CycleWatcher } from "./cycle-watcher.ts";
import type { Demands } from "./demands.ts";
import { nextFilterExpiry } from "./expiries.ts";
import { agentOf } from "./lookups.ts";
import type { AgentEntry, AllocateOptions, AllocatorState } from "./model.ts";
import { numberAtEnd } from "./order.ts";
import type { Minimum } from "./requirements.ts";

export interface OpenAgent {
  readonly agentId: AgentId;
  readonly agent: AgentEntry;
  /** The `numericSuffix` of the agent id. */
  readonly idNumber: number;
}

/** If at least one agent in this many has free resources, a full scan is cheaper than a lookup per agent. */
const SCAN_SHARE = 4;

/**
 * Returns the agents whose free resources at least one contender neither excludes nor filters. They are in id order,
 * starting after the last allocated agent.
 * @param options must include the effective minimum
 */
export function openAgents(
  s: AllocatorState,
  now: Millis,
  demands: Demands,
  options: AllocateOptions & { readonly minimum: Minimum },
  watcher: CycleWatcher | null,
): readonly OpenAgent[] {
  const open: OpenAgent[] = [];
  if (s.live.all === 0 && watcher === null) return open;
  const closedKindOf = gate(s, now, demands, options);
  const look = (agentId: AgentId, agent: AgentEntry) => {
    const kind = closedKindOf(agentId, agent);
    if (kind === null) open.push({ agentId, agent, idNumber: numberAtEnd(agentId) });
    else watcher?.closed(agentId, closedReason(s, agent, kind, demands, options.minimum));
  };
  if (watcher === null && !isScanCheaper(s)) {
    for (const agentId of s.withFree.keys()) look(agentId, agentOf(s, agentId));
  } else {
    for (const [agentId, agent] of s.agents) look(agentId, agent);
  }
  return inTurn(open, s.lastGiven);
}

/** Whether so many agents have free resources that a full scan is cheaper than lookups. */
export function isScanCheaper(s: AllocatorState): boolean {
  return s.withFree.size * SCAN_SHARE >= s.agents.size;
}

/** Returns why a cycle skips the agent, or null if the agent is a candidate. */
export type Gate = (agentId: AgentId, agent: AgentEntry) => ClosedKind | null;

export function gate(s: AllocatorState, now: Millis, demands: Demands, options: AllocateOptions): Gate {
  const filtersEnded = (nextFilterExpiry(s) ?? Number.POSITIVE_INFINITY) <= now;
  const hosts = options.whitelist ?? null;
  return (agentId, agent) => {
    const isListed = hosts === null || hosts.has(options.requirements?.factsOf(agentId).hostname ?? "");
    return closedKind(s, agentId, agent, filtersEnded, demands, isListed);
  };
}

type ClosedKind = Exclude<ClosedReason["kind"], "cycle-full" | "below-minimum">;

/** Refines "all-excluded" to "below-minimum" if the free resources meet no contender's minimum. */
function closedReason(
  s: AllocatorState,
  agent: AgentEntry,
  kind: ClosedKind,
  demands: Demands,
  minimum: Minimum,
): ClosedReason {
  if (kind !== "all-excluded" || demands.isEnoughForSomebody(agent.free, contenderCount(s, agent)))
    return { kind };
  return { kind: "below-minimum", minimum };
}

function closedKind(
  s: AllocatorState,
  agentId: AgentId,
  agent: AgentEntry,
  filtersEnded: boolean,
  demands: Demands,
  isListed: boolean,
): ClosedKind | null {
  if (!agent.active) return "inactive";
  if (!isListed) return "not-whitelisted";
  if (agent.free.length === 0) return "nothing-free";
  const contenders = contenderCount(s, agent);
  if (contenders === 0) return "nobody-competes";
  const keptAway = demands.keptAwayCount(agentId, agent, contenders);
  if (keptAway >= contenders) return "all-excluded";
  const isRefused = !filtersEnded && isRefusedByAll(agentId, agent, contenders, keptAway, demands);
  return isRefused ? "all-refused" : null;
}

/** Whether every contender filters or excludes the agent. A client that does both counts once. */
function isRefusedByAll(
  agentId: AgentId,
  agent: AgentEntry,
  contenders: number,
  keptAway: number,
  demands: Demands,
): boolean {
  const both = agent.blocked + keptAway;
  if (both < contenders) return false;
  if (keptAway === 0 || agent.blocked === 0) return true;
  return both - demands.keptAwayAndBlockedCount(agentId, agent) >= contenders;
}

function inTurn(open: OpenAgent[], lastGiven: AgentId | null): readonly OpenAgent[] {
  open.sort(compareAgents);
  if (lastGiven === null) return open;
  const last = { agentId: lastGiven, idNumber: numberAtEnd(lastGiven) };
  const start = open.findIndex((each) => compareAgents(each, last) > 0);
  return start <= 0 ? open : [...open.slice(start), ...open.slice(0, start)];
}

type Numbered = Pick<OpenAgent, "agentId" | "idNumber">;

/** The same order as `compareIds`. */
function compareAgents(a: Numbered, b: Numbered): number {
  return a.idNumber - b.idNumber || compareText(a.agentId, b.agentId);
}
