// Lists the reasons why a client is not offered an agent. Each check assumes that the earlier obstacles are removed, so
// the list is exact: the client gets an offer when the sorter reaches it if and only if the list is empty.
import type { AgentId, Millis } from "../kernel/ids.ts";
import { withheld } from "./access.ts";
import { offerable } from "./blocking.ts";
import type { Obstacles, Refusal } from "./cycle-watcher.ts";
import { type Demands, lacking, reaches } from "./demands.ts";
import { clientOf, frameworkOf } from "./lookups.ts";
import type { MetaReader } from "./meta.ts";
import type { AgentEntry, AllocatorState, ClientNumber, Filter } from "./model.ts";
import type { QuotaBound, QuotaRoom } from "./quota-room.ts";
import type { Minimum } from "./requirements.ts";
import { contains, type Resource, type Resources, sum } from "./resources.ts";
import { isHeldAnyway } from "./shared.ts";

/** The inputs of a cycle's decisions. */
export interface CycleFacts {
  readonly s: AllocatorState;
  readonly now: Millis;
  readonly demands: Demands;
  readonly meta: MetaReader;
  /** Null if no role has a quota. */
  readonly room: QuotaRoom | null;
}

export function obstaclesTo(facts: CycleFacts, agentId: AgentId, number: ClientNumber): Obstacles {
  const { s, now, demands, meta, room } = facts;
  const agent = s.agents.get(agentId);
  if (agent === undefined) return { refusals: [], heldBack: [] };
  const { role, frameworkId } = clientOf(s, number);
  const framework = frameworkOf(s, frameworkId);
  const refusals: Refusal[] = [...accessRefusals(framework, agent, demands.regionOf(agentId))];
  const isFull = agent.free.length === 0;
  // For a fully allocated agent, report the obstacles that would apply if it were idle.
  const free = isFull ? agent.total : agent.free;
  const minimum = demands.minimumOf(number);

  const fitting = offerable(free, role, framework.takes, meta);
  const unreserved = sum(free.map((resource) => [{ ...resource, meta: "" }]));
  const isForIt = fitting.length > 0 && (isFull || !isHeldAnyway(agent, fitting));
  const isOfItsKind = isForIt && (reaches(fitting, minimum) || !reaches(unreserved, minimum));
  if (!isOfItsKind)
    refusals.push({ kind: "not-for-it", free: free.filter((each) => !fitting.includes(each) || !isForIt) });
  const possible = isOfItsKind ? fitting : unreserved;

  const unmet = demands.unmet(number, agentId, possible);
  if (unmet?.kind === "constraint") refusals.push(unmet);
  if (!reaches(possible, minimum))
    refusals.push({ kind: "minimum", minimum, lacks: minimum.map((set) => lacking(possible, set)) });

  const allowed = room === null || isFull || !isOfItsKind ? possible : room.within(role, possible, agent);
  const isShort = allowed.length === 0 || (reaches(possible, minimum) && !reaches(allowed, minimum));
  const bounds = allowed === possible ? [] : (room?.bounds(role, possible, agent) ?? []);
  const deciding = isShort ? decisive(bounds, possible, allowed, minimum) : [];
  if (isShort) refusals.push({ kind: "quota", bounds: deciding });

  const offer = isShort ? unbound(deciding, possible, allowed) : allowed;
  const filter = longest(agent.filters.get(number) ?? [], offer, now);
  if (filter !== null) refusals.push({ kind: "filter", filter });
  return { refusals, heldBack: isShort ? [] : bounds };
}

function* accessRefusals(
  { gpu, regionAware }: { readonly gpu: boolean; readonly regionAware: boolean },
  agent: AgentEntry,
  region: string | null,
): Generator<Refusal> {
  for (const access of [
    { gpu, regionAware: true },
    { gpu: true, regionAware },
  ]) {
    const refusal = withheld(access, agent, region);
    if (refusal !== null) yield refusal;
  }
}

/** Returns the quota bounds that keep the offer below the minimums that it would otherwise meet. */
function decisive(
  bounds: readonly QuotaBound[],
  possible: Resources,
  allowed: Resources,
  minimum: Minimum,
): readonly QuotaBound[] {
  const sets = minimum.filter((set) => reaches(possible, [set]));
  const names = new Set(sets.flatMap((set) => Object.keys(lacking(allowed, set))));
  return names.size === 0 ? bounds : bounds.filter(({ name }) => names.has(name));
}

/** Returns the resources that would be allowed without these bounds. */
function unbound(bounds: readonly QuotaBound[], possible: Resources, allowed: Resources): Resources {
  const names = new Set(bounds.map(({ name }) => name));
  const isUnbound = ({ name, value }: Resource) => value.kind !== "scalar" || names.has(name);
  return sum([possible.filter(isUnbound), allowed.filter((each) => !isUnbound(each))]);
}

/** Returns the covering filter that expires last. */
function longest(filters: readonly Filter[], offer: Resources, now: Millis): Filter | null {
  const covering = filters.filter(({ until, resources }) => until > now && contains(resources, offer));
  return covering.reduce<Filter | null>(
    (last, each) => (last === null || each.until > last.until ? each : last),
    null,
  );
}
