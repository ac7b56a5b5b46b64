// The progress that the targets of volume moves report. It is not a decision, so it stays out of the log.
import type { AgentId } from "../../kernel/ids.ts";
import type { MoveProgress, MoveReportFrame } from "../../kernel/volumes/moves.ts";
import type { ClusterState } from "../../state/model.ts";
import { volumesOfMove } from "../../state/named-volumes/moves/model.ts";

export class MoveProgressReports {
  readonly #byMove = new Map<string, { readonly agentId: AgentId; readonly progress: MoveProgress }>();

  report(state: ClusterState, agentId: AgentId, { moveId, report }: MoveReportFrame): void {
    if (report.step !== "working" || report.progress === undefined) return;
    if (volumesOfMove(state, agentId, moveId).length === 0) return;
    if (!this.#byMove.has(moveId)) this.#forgetEnded(state);
    const { pass, bytes } = report.progress;
    this.#byMove.set(moveId, { agentId, progress: { pass, bytes } });
  }

  of(moveId: string): MoveProgress | undefined {
    return this.#byMove.get(moveId)?.progress;
  }

  #forgetEnded(state: ClusterState): void {
    for (const [id, { agentId }] of this.#byMove)
      if (volumesOfMove(state, agentId, id).length === 0) this.#byMove.delete(id);
  }
}
