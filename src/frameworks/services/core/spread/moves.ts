// The moves of a rebalance. A moving instance is replaced like one on a draining agent. The mark is persisted with the
// instance, so the next leader continues.

import type { PathId } from "../../../shared/definitions/types.ts";
import type { Move } from "../../interfaces.ts";
import type { Instance, RunSpec } from "../../model.ts";
import type { Core } from "../core.ts";
import { putInstance, withoutMove } from "../instances/instances.ts";
import { MOVE_TIMEOUT_MS } from "../limits.ts";
import { instanceCountOf } from "../run-spec.ts";
import { recordSkip } from "../state/skips.ts";
import { replicasOf } from "./replicas.ts";

const NO_AGENTS: ReadonlySet<string> = new Set();

export function startMoves(core: Core, moves: readonly Move[]): void {
  for (const move of moves) {
    const instance = core.state.instances.get(move.instance);
    if (instance !== undefined) putInstance(core, { ...instance, isMoving: true });
  }
}

/** Cancels moves whose replacements do not get ready. @returns the time of the next check */
export function checkMoves(core: Core, specId: PathId): number {
  const deadline = (core.moves.get(specId)?.progressAt ?? Number.POSITIVE_INFINITY) + MOVE_TIMEOUT_MS;
  if (core.nowMs < deadline) return deadline;
  recordSkip(core, specId, "rebalance-timeout");
  for (const instance of movingInstances(core, specId)) putInstance(core, withoutMove(instance));
  return Number.POSITIVE_INFINITY;
}

/** A replacement on an agent that instances are leaving would gain nothing. A service that lacks an instance takes any agent. */
export function sourcesToAvoid(core: Core, spec: RunSpec): ReadonlySet<string> {
  if (!core.moves.has(spec.definition.id)) return NO_AGENTS;
  const running = movingInstances(core, spec.definition.id).filter(
    ({ condition }) => condition === "Running",
  );
  if (replicasOf(core, spec).length + running.length < instanceCountOf(spec)) return NO_AGENTS;
  return new Set(running.flatMap(({ place }) => place?.agentId ?? []));
}

function movingInstances(core: Core, specId: PathId): readonly Instance[] {
  return [...(core.moves.get(specId)?.ids ?? [])].flatMap((id) => core.state.instances.get(id) ?? []);
}
