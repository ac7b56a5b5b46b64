// An agent's total resources: the resources it declares, plus the effect of operations (reservations and volumes). The
// log is the source of truth. A reregistering agent declares only its base resources, and the logged conversions are
// applied again. Removing an agent drops its conversions.

import { add, contains, type Resources, without } from "../allocator/index.ts";
import { openAmounts, type RevocableAmounts } from "../kernel/agents/oversubscription.ts";
import { REVOCABLE_META } from "../placement/resources/revocable.ts";
import type { Agent, Conversions } from "./model.ts";

/** Returns the agent's total resources, including reservations and volumes, but no revocable resources. */
export function agentTotal(agent: Pick<Agent, "spec" | "conversions">): Resources {
  const { spec, conversions } = agent;
  return conversions === undefined ? spec.resources : applyConversions(spec.resources, conversions);
}

/** Returns the revocable resources that the agent offers whenever its gate is fully open. */
export function revocableTotal({ oversubscription }: Pick<Agent, "oversubscription">): Resources {
  return oversubscription === undefined ? [] : toRevocable(oversubscription);
}

/** Returns the part of `revocableTotal` that the gate currently allows. */
export function openRevocable({ oversubscription }: Pick<Agent, "oversubscription">): Resources {
  return toRevocable(openAmounts(oversubscription));
}

function toRevocable({ cpuMillis, memoryMb }: RevocableAmounts): Resources {
  return Object.entries({ cpus: cpuMillis, mem: memoryMb * 1_000 })
    .filter(([, millis]) => millis > 0)
    .map(([name, millis]) => ({ name, meta: REVOCABLE_META, value: { kind: "scalar", millis } }));
}

/** Returns the agent's total in the allocator. Running tasks may hold more revocable resources than this. */
export function allocatableTotal(agent: Pick<Agent, "spec" | "conversions" | "oversubscription">): Resources {
  const total = agentTotal(agent);
  return agent.oversubscription?.gate === "open" ? add(total, openRevocable(agent)) : total;
}

/** Returns the total if the agent declared `declared`, or null if that no longer covers the converted resources. */
export function agentTotalWith(agent: Pick<Agent, "conversions">, declared: Resources): Resources | null {
  const { conversions } = agent;
  if (conversions === undefined) return declared;
  return contains(declared, conversions.from) ? applyConversions(declared, conversions) : null;
}

/** Adds an operation that converts `from` into `to`. Returns undefined if the conversions cancel out. */
export function addConversion(
  before: Conversions | undefined,
  from: Resources,
  to: Resources,
): Conversions | undefined {
  const { from: source, to: result } = before ?? { from: [], to: [] };
  const taken = add(source, without(from, result));
  const left = add(without(result, from), to);
  const undone = intersect(taken, left);
  const after = { from: without(taken, undone), to: without(left, undone) };
  return after.from.length === 0 && after.to.length === 0 ? undefined : after;
}

function applyConversions(declared: Resources, { from, to }: Conversions): Resources {
  return add(without(declared, from), to);
}

function intersect(a: Resources, b: Resources): Resources {
  return without(a, without(a, b));
}
