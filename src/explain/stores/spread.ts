// Finds the services whose instances share a zone or a host, although another has room for one, or preemption would make room
// there. A limit is no obstacle, because a move is not growth.

import { ConstraintCache } from "../../allocator/index.ts";
import type { Demand } from "../../frameworks/sdk/pure.ts";
import { isOnEveryAgent, isPinned } from "../../frameworks/services/core/run-spec.ts";
import type { Place } from "../../frameworks/shared/placement/place.ts";
import { agentOfPlace } from "../../frameworks/shared/placement/place.ts";
import { shownName } from "../../kernel/agents/name.ts";
import { SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import type { Needs } from "../../placement/needs.ts";
import { obstacleOn } from "../../placement/obstacle.ts";
import { type Location, zoneOf } from "../../placement/rank.ts";
import { isBuiltInFramework } from "../../state/built-in/principal.ts";
import type { ClusterState } from "../../state/model.ts";
import { PASS_WORK_MAX } from "../../state/scheduling/limits.ts";
import { Ledger } from "../../state/scheduling/shares/ledger.ts";
import { Shares } from "../../state/scheduling/shares/shares.ts";
import { Search } from "../../state/scheduling/victims/search.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { candidatesOf, contextOf } from "../queue/agent-reasons.ts";
import { replacementTask } from "../workloads/service.ts";
import { crowdedMembers } from "./crowded-members.ts";
import { instancesByService } from "./diagnoses.ts";
import { workOf } from "./environment.ts";
import { type Inflate, readRecord, readRecords } from "./store-records.ts";

/** Each service that may be too close together is matched against every agent. */
const SPREAD_MATCHES_MAX = 200_000;
/** The services for which one response searches for victims. */
const VICTIM_SEARCHES_MAX = 16;

/** Returns one sentence for each such service, by its id. It omits those with a deployment or a rebalance in progress. */
export function unspreadServices(
  state: ClusterState,
  inflate: Inflate,
  isSelected = (_id: string) => true,
): ReadonlyMap<string, string> {
  const whole = unfilteredState(state);
  const found = new Map(crowdedMembers(state, inflate, isSelected).map(({ id, text }) => [id, text]));
  const deployments = [...readRecords(state, "marathon", "deployment/", inflate)];
  const deploying = new Set(deployments.flatMap(([, { steps }]) => steps.flat().map(({ specId }) => specId)));
  const zones = new Set(
    [...whole.agents.values()].map(({ id, spec }) => zoneOf({ ...spec.facts, agentId: id })),
  );
  let matches = 0;
  let searches = 0;
  for (const { id, instances: all, specAt } of instancesByService(state, inflate, isSelected)) {
    const instances = all.filter(({ goal }) => goal === "Running");
    const places = instances.flatMap(
      ({ condition, place, isMoving }) => (condition === "Running" && !isMoving && place) || [],
    );
    if (deploying.has(id) || places.length < Math.max(2, instances.length)) continue;
    const sharing = new Sharing(places);
    if (![...zones].some((zone) => sharing.relievedBy(zone, "") !== undefined)) continue;
    const spec = specAt(readRecord(state, "marathon", `wanted/${id}`, inflate));
    matches += whole.agents.size;
    if (spec === undefined || isPinned(spec) || isOnEveryAgent(spec) || matches > SPREAD_MATCHES_MAX)
      continue;
    const task = replacementTask({ spec, specAt, instances }, []);
    const { work } = workOf(state, { ...task, isOptional: true });
    if (work === undefined) continue;
    const full = new Map<string, readonly Place[]>();
    for (const candidate of candidatesOf(whole, work)) {
      const shared = sharing.relievedBy(zoneOf(candidate.site), candidate.site.agentId);
      if (shared === undefined) continue;
      const obstacle = obstacleOn(work.needs, candidate, contextOf(whole));
      if (obstacle === null) {
        found.set(id, `${textOf(id, shared, places.length)} Spread them with \`tepui rebalance ${id}\`.`);
        break;
      }
      if (!obstacle.isPermanent) full.set(candidate.site.agentId, shared);
    }
    if (found.has(id) || full.size === 0 || searches++ >= VICTIM_SEARCHES_MAX) continue;
    const agentIds = [...full.keys()].map((each) => asId<AgentId>(each));
    const shared = full.get(agentWithVictims(whole, { ...work.needs, agentIds }, task.demand) ?? "");
    if (shared !== undefined)
      found.set(
        id,
        `${textOf(id, shared, places.length)} Only preemption would make room elsewhere. Add agents or stop other work, then run \`tepui rebalance ${id}\`.`,
      );
  }
  return found;
}

/** Runs the scheduling pass' search for one more instance, whose quota is that of the instance that it would replace. */
function agentWithVictims(
  state: ClusterState,
  needs: Needs,
  { name = "", priority = 0 }: Demand,
): AgentId | undefined {
  const framework = state.frameworks
    .values()
    .find(({ spec }) => spec.name === SERVICES_FRAMEWORK && isBuiltInFramework(state, spec));
  if (framework === undefined || !state.policy.preemption) return undefined;
  const demand = { ...needs, name, priority, count: 1, preemptible: false };
  const options = {
    cache: new ConstraintCache(),
    heldOn: [],
    mayPreempt: true,
    credit: needs.resources,
    now: state.time,
  };
  const search = new Search(new Shares(new Ledger(state)), framework, demand, options);
  return search.placeWithVictims(1, 0, PASS_WORK_MAX)[0]?.agentId;
}

class Sharing {
  readonly #byZone: ReadonlyMap<string, readonly Place[]>;
  readonly #byAgent: ReadonlyMap<string, readonly Place[]>;
  /** The instances on the fullest agent of each zone. */
  readonly #fullest: readonly (readonly Place[])[];

  constructor(places: readonly Place[]) {
    this.#byZone = Map.groupBy(places, zoneOf);
    this.#byAgent = Map.groupBy(places, ({ agentId }) => agentId);
    const on = ({ agentId }: Location) => this.#byAgent.get(agentId) ?? [];
    this.#fullest = [...this.#byZone.values()].map((own) =>
      own.map(on).reduce((a, b) => (b.length > a.length ? b : a)),
    );
  }

  /**
   * Returns the instances on one host or in one zone of which one belongs on this agent. They must be more than twice as many
   * as it has, plus one, so that a slightly uneven large service is no problem.
   */
  relievedBy(zone: string, agentId: string): readonly Place[] | undefined {
    const inZone = this.#byZone.get(zone)?.length ?? 0;
    const onAgent = this.#byAgent.get(agentId)?.length ?? 0;
    const keepsZonesEven = (from: Place) =>
      zoneOf(from) === zone || (this.#byZone.get(zoneOf(from))?.length ?? 0) > inZone;
    return (
      this.#fullest.find((own) => own.length > 2 * onAgent + 1 && own.every(keepsZonesEven)) ??
      this.#byZone.values().find((own) => own.length > 2 * inZone + 1)
    );
  }
}

function textOf(id: string, shared: readonly Place[], total: number): string {
  const [first] = shared;
  const zone = first?.zone ? `zone ${first.zone}` : "no zone";
  const isOneAgent = shared.every((each) => each.agentId === first?.agentId);
  const where = isOneAgent ? `on ${shownName(agentOfPlace(first))}` : `in ${zone}`;
  const count = shared.length === total ? `All ${total}` : `${shared.length} of the ${total}`;
  return `${count} instances of service ${id.slice(1)} run ${where}.`;
}
