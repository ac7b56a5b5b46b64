// Derives the number of waiting tasks from the REQUEST calls and launches in the log, independently of the master's count.
import type { FrameworkId } from "../../../src/kernel/ids.ts";
import type { EventOf, TaskLaunched } from "../../../src/state/events.ts";
import type { Budget, Demand, Preemption } from "../../../src/state/scheduling/model.ts";
import { cpusOf } from "./usage.ts";

interface Statement {
  readonly request: EventOf<"DemandStated">;
  readonly launches: TaskLaunched[];
}

type Shape = Pick<Demand, "role" | "resources"> & { readonly priority?: number };

export class DemandLedger {
  readonly #statements = new Map<FrameworkId, Statement>();

  stated(request: EventOf<"DemandStated">): void {
    this.#statements.set(request.frameworkId, { request, launches: [] });
  }

  launched(launch: TaskLaunched): void {
    this.#statements.get(launch.frameworkId)?.launches.push(launch);
  }

  budgetsOf(frameworkId: FrameworkId): readonly Budget[] {
    return this.#statements.get(frameworkId)?.request.budgets ?? [];
  }

  /** Returns bounds, because a launch does not name its demand and several demands may have the same shape. */
  waiting({ frameworkId, name }: Preemption): { readonly min: number; readonly max: number } {
    const statement = this.#statements.get(frameworkId);
    const demands = statement?.request.demands ?? [];
    const named = demands.filter((each) => each.name === name);
    const [demand] = named;
    if (statement === undefined || demand === undefined) return { min: 0, max: 0 };
    const launched = statement.launches.filter((launch) => fits(demand, launch));
    const alike = demands.filter((each) => named.some((own) => isAlike(each, own)));
    const exact = launched.filter((launch) => isAlike(launch, demand) && mustCount(launch, alike));
    return {
      min: countOf(named) - launched.length,
      max: Math.min(countOf(named), countOf(alike) - exact.length),
    };
  }
}

/** A statement may overtake a launch that it has already taken into account. */
function mustCount({ terms }: TaskLaunched, demands: readonly Demand[]): boolean {
  if (terms?.demandId !== undefined) return demands.some(({ id }) => id === terms.demandId);
  return demands.every(
    (each) =>
      each.constraints === null &&
      each.excludedAgentIds.length === 0 &&
      each.agentId === null &&
      each.agentIds === undefined,
  );
}

function countOf(demands: readonly Demand[]): number {
  return demands.reduce((sum, { count }) => sum + count, 0);
}

function fits(a: Shape, b: Shape): boolean {
  return (
    a.role === b.role && (a.priority ?? 0) === (b.priority ?? 0) && cpusOf(a.resources) <= cpusOf(b.resources)
  );
}

function isAlike(a: Shape, b: Shape): boolean {
  return fits(a, b) && fits(b, a);
}
