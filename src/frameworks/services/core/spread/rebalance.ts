// Plans a rebalance. It spreads each run spec as if it were new, but keeps every instance that is where one belongs.
import { nameAmong } from "../../../../kernel/agents/name.ts";
import { maxOf, minOf, pushAll } from "../../../../kernel/lists.ts";
import { Loads, loadOf } from "../../../../placement/load.ts";
import { placeOnBest, type Workload, zoneOf } from "../../../../placement/rank.ts";
import { NO_RESOURCES, type Resources, without } from "../../../../placement/resources/resources.ts";
import { fitsInto, select } from "../../../../placement/room.ts";
import { Shortlist } from "../../../../placement/shortlist.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Place } from "../../../shared/placement/place.ts";
import { siteOfPlace } from "../../../shared/placement/place-of.ts";
import type { Move, RebalancePlan } from "../../interfaces.ts";
import type { RunSpec } from "../../model.ts";
import { needsOfSpec } from "../../placement/demand.ts";
import { peerRulesOf, peersAmong } from "../../placement/spec-constraints.ts";
import type { Core } from "../core.ts";
import { isReady } from "../instances/instances.ts";
import { inKillOrder } from "../instances/kill-order.ts";
import { instanceCountOf, isOnEveryAgent, isPinned } from "../run-spec.ts";
import type { KnownAgent } from "./known-agents.ts";
import { type Replica, replicasOf } from "./replicas.ts";
import { isSuitable } from "./suitable-agents.ts";

/** The free resources of the known agents, less what the moves planned so far take. */
type Rooms = Map<string, Resources>;

interface Target {
  readonly place: Place;
  /** Always false, because `isSuitable` has already ruled out the agents that are a last resort. */
  readonly hasGpus: false;
  /** The instances on the agent that are not kept yet, in kill order. */
  readonly surplus: Replica[];
  isPreferred: boolean;
  room: Resources;
}

export function planRebalance(core: Core, specIds: readonly PathId[]): RebalancePlan {
  const agents = [...core.agents.zones()].flatMap((zone) => [...zone]);
  const rooms: Rooms = new Map(agents.map(({ place, room }) => [place.agentId, room]));
  const zones = new Set(agents.map(({ place }) => zoneOf(place)));
  const loads = loadsAmong(core, agents);
  const shortlist = new Shortlist(agents, loads);
  const moves: Move[] = [];
  const skipped: RebalancePlan["skipped"][number][] = [];
  for (const service of specIds) {
    const spec = core.state.specs.get(service);
    const replicas = spec === undefined || isOnEveryAgent(spec) ? [] : replicasOf(core, spec);
    if (spec === undefined || isEven(replicas, zones) || core.moves.has(service)) continue;
    const needs = needsOfSpec(spec, core.homeRegion);
    const hasRoom = (agent: KnownAgent) =>
      fitsInto(needs, rooms.get(agent.place.agentId) ?? NO_RESOURCES) && isSuitable(core, spec, agent);
    const others =
      peerRulesOf(spec).length > 0
        ? agents.filter(hasRoom)
        : shortlist.for(
            { needs, replicas: replicas.map(({ place }) => place), loads },
            replicas.length,
            hasRoom,
          );
    const targets = targetsOf(core, spec, replicas, others, rooms);
    const own = movesOf(core, spec, { needs, replicas: [], loads }, replicas.length, targets);
    if (own.length === 0) continue;
    const reason = obstacleOf(core, spec, replicas);
    if (reason !== undefined) skipped.push({ service, reason });
    else {
      pushAll(moves, own);
      for (const { place, room } of targets) rooms.set(place.agentId, room);
    }
  }
  return { moves, skipped };
}

/** The list of agents has no counts of tasks, so only the instances of services are counted. */
function loadsAmong({ state: { instances } }: Core, agents: readonly KnownAgent[]): Loads {
  const byId = new Map(agents.map((agent) => [agent.place.agentId, agent]));
  const placed = [...instances.values()].flatMap(({ place }) => place?.agentId ?? []);
  const tasks = Map.groupBy(placed, (agentId) => agentId);
  return new Loads((agentId) => {
    const { room = NO_RESOURCES, total = room } = byId.get(agentId) ?? {};
    return loadOf(total, [room], tasks.get(agentId)?.length ?? 0);
  }, placed.length);
}

/** Spares most services of a large cluster the search for targets. */
function isEven(replicas: readonly Replica[], zones: ReadonlySet<string>): boolean {
  if (replicas.length < 2) return true;
  if (new Set(replicas.map(({ place }) => place.agentId)).size < replicas.length) return false;
  const byZone = Map.groupBy(replicas, ({ place }) => zoneOf(place));
  const sizes = [...new Set([...zones, ...byZone.keys()])].map((zone) => byZone.get(zone)?.length ?? 0);
  return maxOf(sizes) - minOf(sizes) <= 1;
}

function obstacleOf(core: Core, spec: RunSpec, replicas: readonly Replica[]): string | undefined {
  if (isPinned(spec)) return "its volumes tie its instances to their agents";
  if (core.deploymentOf.has(spec.definition.id)) return "a deployment is in progress";
  const isComplete = replicas.filter((each) => isReady(core, each)).length >= instanceCountOf(spec);
  return isComplete ? undefined : "some of its instances are not ready";
}

/** The run spec's own agents, and the others. */
function targetsOf(
  core: Core,
  spec: RunSpec,
  replicas: readonly Replica[],
  others: readonly KnownAgent[],
  rooms: Rooms,
): readonly Target[] {
  const targets = new Map<string, Target>();
  const add = (place: Place, surplus: Replica[]): void => {
    const room = rooms.get(place.agentId) ?? NO_RESOURCES;
    targets.set(place.agentId, { place, surplus, room, hasGpus: false, isPreferred: surplus.length > 0 });
  };
  for (const own of Map.groupBy(inKillOrder(core, spec, replicas), ({ place }) => place.agentId).values())
    if (own[0] !== undefined) add(own[0].place, [...own]);
  for (const { place } of others) if (!targets.has(place.agentId)) add(place, []);
  return [...targets.values()];
}

/** Takes the resources of the replacements from the targets. */
function movesOf(
  core: Core,
  spec: RunSpec,
  workload: Workload,
  count: number,
  targets: readonly Target[],
): readonly Move[] {
  const needs = needsOfSpec(spec, core.homeRegion);
  const peers = peersAmong(spec, []);
  const places: Place[] = [];
  const placed = placeOnBest(targets, workload, count, (target) => {
    const { place, surplus } = target;
    if (surplus.length === 0 && !fitsInto(needs, target.room)) return "never";
    const site = siteOfPlace(place);
    if (peers.check(site) !== null) return "later";
    peers.add(site);
    if (surplus.pop() === undefined) {
      places.push(place);
      target.room = without(target.room, select(needs, target.room).resources);
    }
    target.isPreferred = surplus.length > 0;
    return "placed";
  });
  const leaving = placed < count ? [] : targets.flatMap(({ surplus }) => surplus);
  return leaving.map(({ id, specId, place }, at) => {
    const [fromName, toName] = [nameAmong(place.attributes), nameAmong(places[at]?.attributes)];
    const names = { ...(fromName && { fromName }), ...(toName && { toName }) };
    return { service: specId, instance: id, from: place.host, to: places[at]?.host ?? "", ...names };
  });
}
