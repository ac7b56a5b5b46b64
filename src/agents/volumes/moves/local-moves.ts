// The supervisor's part of a move: it stops the users of frozen volumes, and lists the moves for the mover. That list is
// an effect, so the mover never reports what is not checkpointed.

import type { MovePhase } from "../../../kernel/volumes/moves.ts";
import type { VolumeRecord } from "../../checkpoints/records.ts";
import { type Core, emitEffect } from "../../supervisor/core.ts";
import { stopUsers } from "../stop-users.ts";
import { isFrozen, isVolumeInUse } from "../volumes.ts";
import { MOVE_CHECK_MS } from "./limits.ts";
import type { LocalMove } from "./types.ts";

const PHASES: readonly MovePhase[] = ["copying", "stopping", "switched"];

/** Called for every frame with volumes, and when the deadline `moves:` expires. */
export function checkMoves(core: Core): void {
  const records = [...core.volumes.values()].filter(
    ({ move, phase }) => move !== undefined && (phase === "making" || phase === "ready"),
  );
  for (const { path, move } of records.filter(isFrozen))
    stopUsers(core, [...core.containers.values()], { path, name: move?.name ?? "" });
  const moves = [...Map.groupBy(records, ({ move }) => move?.id).values()].flatMap((each) =>
    toMove(core, each),
  );
  emitEffect(core, { do: "advance-moves", moves });
  if (moves.length > 0) core.deadlines.set("moves:", core.now.monotonicMs + MOVE_CHECK_MS);
}

/** The master sends a frame for each volume that changes, so the move is in the earliest phase of its volumes. */
function toMove(core: Core, records: readonly VolumeRecord[]): readonly LocalMove[] {
  const label = records[0]?.move;
  const phase = PHASES.find((each) => records.some(({ move }) => move?.phase === each));
  if (label === undefined || phase === undefined) return [];
  const volumes = records.map(({ path, move, named }) => ({
    copyId: move?.copyId ?? "",
    path,
    hasData: named?.initialized === true,
  }));
  const isReady = records.every(
    (record) => record.phase === "ready" && !(isFrozen(record) && isVolumeInUse(core, record.path)),
  );
  return [{ id: label.id, side: label.side, phase, volumes, isReady }];
}
