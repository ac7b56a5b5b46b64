// Translates what an instance needs from an agent into demand, so that the master preempts only where it would fit.
import type { Demand, OfferConstraint } from "../../sdk/pure.ts";
import { Constraints, partsOf } from "../../shared/placement/constraints.ts";
import { agentConstraintsOf, PSEUDOATTRIBUTES, subjectOf } from "../../shared/placement/offer-constraints.ts";
import { fieldValueOf } from "../../shared/placement/peer-counts.ts";
import type { Place } from "../../shared/placement/place.ts";
import { configVersionOf } from "../core/run-spec.ts";
import type { Instance, RunSpec } from "../model.ts";
import { resourceRequestsOf } from "./resources/requests.ts";
import { volumesOf } from "./resources/volumes.ts";
import { constraintsOf, fieldsWith, hasRegionConstraint } from "./spec-constraints.ts";

/** The master evaluates each excluded value on each agent. Further values are excluded by agent id only. */
const EXCLUDED_VALUES_MAX = 100;

const PEER_OPERATORS = ["UNIQUE", "MAX_PER", "GROUP_BY", "CLUSTER"];

/** The scalar resources of one new instance, with its executor and persistent volumes. */
export function scalarsOf(spec: RunSpec): Demand["resources"] {
  const total = { cpus: 0, mem: 0, disk: 0, gpus: 0 };
  for (const request of resourceRequestsOf(spec))
    for (const name of ["cpus", "mem", "disk", "gpus"] as const) total[name] += request[name] ?? 0;
  for (const { info } of volumesOf(spec)) total.disk += info.size;
  return total;
}

/**
 * Describes the agents that can run the next instances.
 * @param peers the instances that the constraints are evaluated against
 * @returns `countMax`, the number of instances for which the description holds
 */
export function placementDemandOf(
  spec: RunSpec,
  peers: readonly Instance[],
  homeRegion: string | undefined,
): Required<Pick<Demand, "constraints" | "excludedAgentIds" | "onePerAgent">> & {
  readonly countMax: number;
} {
  const places = peers.flatMap(({ place }) => place ?? []);
  const evaluator = new Constraints();
  const others = { instances: peers, since: configVersionOf(spec) };
  const group = [...agentConstraintsOf(constraintsOf(spec), spec.definition.networks)];
  const excludedAgentIds: string[] = [];
  for (const constraint of constraintsOf(spec)) {
    const [field = "", operator = ""] = partsOf(constraint);
    if (!PEER_OPERATORS.includes(operator)) continue;
    const full = failingValues(places, field, (place) => evaluator.isMet(constraint, place, others));
    for (const place of places)
      if (full.has(fieldValueOf(place, field))) excludedAgentIds.push(place.agentId);
    const subject = subjectOf(field);
    for (const notEquals of [...full].slice(0, EXCLUDED_VALUES_MAX))
      if (notEquals !== undefined) group.push({ ...subject, notEquals });
    const equals = operator === "CLUSTER" && places[0] ? fieldValueOf(places[0], field) : undefined;
    if (equals !== undefined) group.push({ ...subject, equals });
  }
  const onePerAgent = fieldsWith(spec, ["UNIQUE"]).length > 0;
  // Apart from one instance per host, the next placement changes which agents qualify.
  const isSequential =
    fieldsWith(spec, ["MAX_PER", "GROUP_BY", "CLUSTER"]).length > 0 ||
    fieldsWith(spec, ["UNIQUE"]).some((field) => PSEUDOATTRIBUTES.get(field) !== "hostname");
  return {
    constraints: inRegion(group, spec, homeRegion),
    excludedAgentIds,
    onePerAgent,
    countMax: isSequential ? 1 : Number.POSITIVE_INFINITY,
  };
}

/** The constraints that do not depend on other instances. */
export function fixedConstraintsOf(spec: RunSpec, homeRegion: string | undefined) {
  return inRegion(agentConstraintsOf(constraintsOf(spec), spec.definition.networks), spec, homeRegion);
}

/** An agent without a region counts as being in the masters' region. */
function inRegion(
  group: readonly OfferConstraint[],
  spec: RunSpec,
  region: string | undefined,
): readonly (readonly OfferConstraint[])[] {
  if (region === undefined || hasRegionConstraint(spec)) return [group];
  return [
    [...group, { agent: "region", equals: region }],
    [...group, { agent: "region", exists: false }],
  ];
}

/** Evaluates one place for each value of the field. */
function failingValues(
  places: readonly Place[],
  field: string,
  isMet: (place: Place) => boolean,
): ReadonlySet<string | undefined> {
  const byValue = new Map(places.map((place) => [fieldValueOf(place, field), place]));
  return new Set([...byValue].filter(([, place]) => !isMet(place)).map(([value]) => value));
}
