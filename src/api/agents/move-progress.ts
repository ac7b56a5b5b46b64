// The progress that the targets of volume moves report. It is not a decision, so it stays out of the log.
import type { AgentId } from "../../kernel/ids.ts";
import type { MoveProgress, MoveReportFrame } from "../../kernel/volumes/moves.ts";
import type { ClusterState } from "../../state/model.ts";
import { volumesOfMove } from "../../state/named-volumes/moves/model.ts";

type Progress = MoveProgress & { readonly waitsFor?: string };

export class MoveProgressReports {
  readonly #byMove = new Map<string, { readonly agentId: AgentId; readonly progress: Progress }>();

  report(state: ClusterState, agentId: AgentId, { moveId, report }: MoveReportFrame): void {
    if (report.step !== "working" || report.progress === undefined) return;
    if (volumesOfMove(state, agentId, moveId).length === 0) return;
    if (!this.#byMove.has(moveId)) this.#forgetEnded(state);
    const { pass, bytes } = report.progress;
    this.#byMove.set(moveId, { agentId, progress: { pass, bytes } });
  }

  /** @param reason why the admission check is pending, if it is */
  setWait(moveId: string, agentId: AgentId, reason: string | undefined): void {
    const { pass = 1, bytes = 0 } = this.of(moveId) ?? {};
    this.#byMove.set(moveId, { agentId, progress: { pass, bytes, ...(reason && { waitsFor: reason }) } });
  }

  of(moveId: string): Progress | undefined {
    return this.#byMove.get(moveId)?.progress;
  }

  #forgetEnded(state: ClusterState): void {
    for (const [id, { agentId }] of this.#byMove)
      if (volumesOfMove(state, agentId, id).length === 0) this.#byMove.delete(id);
  }
}
