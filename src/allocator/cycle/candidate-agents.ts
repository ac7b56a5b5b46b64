// Selects the candidate agents of an allocation cycle, with a few comparisons per agent.
import { type AgentId, compareText, type Millis } from "../../kernel/ids.ts";
import { isDynamicallyReserved } from "../../placement/resources/metadata.ts";
import type { MinAllocatable } from "../constraints/requirements.ts";
import type { RequirementsChecker } from "../constraints/requirements-checker.ts";
import type { AgentSkipReason, CycleObserver } from "../explain/cycle-observer.ts";
import { contenderCount } from "../filters/blocking.ts";
import { nextFilterExpiry } from "../filters/expiries.ts";
import { numericSuffix } from "../id-order.ts";
import { agentOf } from "../lookups.ts";
import type { AgentEntry, AllocateOptions, AllocatorState } from "../model.ts";

export interface CandidateAgent {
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
export function findCandidateAgents(
  s: AllocatorState,
  now: Millis,
  checker: RequirementsChecker,
  options: AllocateOptions & { readonly minimum: MinAllocatable },
  observer: CycleObserver | null,
): readonly CandidateAgent[] {
  const candidates: CandidateAgent[] = [];
  if (s.live.all === 0 && observer === null) return candidates;
  const skipKindOf = createSkipCheck(s, now, checker, options);
  const visit = (agentId: AgentId, agent: AgentEntry) => {
    const kind = skipKindOf(agentId, agent);
    if (kind === null) candidates.push({ agentId, agent, idNumber: numericSuffix(agentId) });
    else observer?.onAgentSkipped(agentId, skipReason(s, agent, kind, checker, options.minimum));
  };
  if (observer === null && !isScanCheaper(s)) {
    for (const agentId of s.withFree.keys()) visit(agentId, agentOf(s, agentId));
  } else {
    for (const [agentId, agent] of s.agents) visit(agentId, agent);
  }
  return sortAndRotate(candidates, s.lastGiven);
}

/** Whether so many agents have free resources that a full scan is cheaper than lookups. */
export function isScanCheaper(s: AllocatorState): boolean {
  return s.withFree.size * SCAN_SHARE >= s.agents.size;
}

/** Returns why a cycle skips the agent, or null if the agent is a candidate. */
export type AgentSkipCheck = (agentId: AgentId, agent: AgentEntry) => SkipKind | null;

export function createSkipCheck(
  s: AllocatorState,
  now: Millis,
  checker: RequirementsChecker,
  options: AllocateOptions,
): AgentSkipCheck {
  const hasExpiredFilters = (nextFilterExpiry(s) ?? Number.POSITIVE_INFINITY) <= now;
  const hosts = options.whitelist ?? null;
  return (agentId, agent) => {
    if (options.reservedOnly?.has(agentId) === true && !agent.total.some(isDynamicallyReserved))
      return "inactive";
    const isListed = hosts === null || hosts.has(options.requirements?.propertiesOf(agentId).hostname ?? "");
    return skipKind(s, agentId, agent, hasExpiredFilters, checker, isListed);
  };
}

type SkipKind = Exclude<AgentSkipReason["kind"], "cycle-full" | "below-minimum">;

/** Refines "all-excluded" to "below-minimum" if the free resources meet no contender's minimum. */
function skipReason(
  s: AllocatorState,
  agent: AgentEntry,
  kind: SkipKind,
  checker: RequirementsChecker,
  minimum: MinAllocatable,
): AgentSkipReason {
  if (kind !== "all-excluded" || checker.meetsAnyMinimum(agent.free, contenderCount(s, agent)))
    return { kind };
  return { kind: "below-minimum", minimum };
}

function skipKind(
  s: AllocatorState,
  agentId: AgentId,
  agent: AgentEntry,
  hasExpiredFilters: boolean,
  checker: RequirementsChecker,
  isListed: boolean,
): SkipKind | null {
  if (!agent.active) return "inactive";
  if (!isListed) return "not-whitelisted";
  if (agent.free.length === 0) return "nothing-free";
  const contenders = contenderCount(s, agent);
  if (contenders === 0) return "nobody-competes";
  const excluded = checker.countExcluded(agentId, agent, contenders);
  if (excluded >= contenders) return "all-excluded";
  const isFiltered = !hasExpiredFilters && isFilteredByAll(agentId, agent, contenders, excluded, checker);
  return isFiltered ? "all-refused" : null;
}

/** Whether every contender filters or excludes the agent. A client that does both counts once. */
function isFilteredByAll(
  agentId: AgentId,
  agent: AgentEntry,
  contenders: number,
  excluded: number,
  checker: RequirementsChecker,
): boolean {
  const both = agent.blocked + excluded;
  if (both < contenders) return false;
  if (excluded === 0 || agent.blocked === 0) return true;
  return both - checker.countExcludedAndBlocked(agentId, agent) >= contenders;
}

function sortAndRotate(candidates: CandidateAgent[], lastGiven: AgentId | null): readonly CandidateAgent[] {
  candidates.sort(compareAgents);
  if (lastGiven === null) return candidates;
  const last = { agentId: lastGiven, idNumber: numericSuffix(lastGiven) };
  const start = candidates.findIndex((candidate) => compareAgents(candidate, last) > 0);
  return start <= 0 ? candidates : [...candidates.slice(start), ...candidates.slice(0, start)];
}

type AgentSortKey = Pick<CandidateAgent, "agentId" | "idNumber">;

/** The same order as `compareIds`. */
function compareAgents(a: AgentSortKey, b: AgentSortKey): number {
  return a.idNumber - b.idNumber || compareText(a.agentId, b.agentId);
}
