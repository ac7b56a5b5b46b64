// Applies the admission check to the move of named volumes: when it is requested, before its tasks are stopped, and
// before the volumes switch. A refusal rolls the move back.

import type { AdmissionVerdict } from "../../contract/admission/api.ts";
import type { AgentId } from "../../kernel/ids.ts";
import { MOVE_FAILURE_CHARACTERS_MAX, type MoveReport } from "../../kernel/volumes/moves.ts";
import { Fit } from "../../state/admission/fit.ts";
import { refusalMessage } from "../../state/admission/refusals.ts";
import { isSameTask, type PlannedTask } from "../../state/admission/tasks.ts";
import { findNamedVolume } from "../../state/named-volumes/model.ts";
import { volumesOfMove } from "../../state/named-volumes/moves/model.ts";
import { liveTasksOf, type MovePlan, planMove } from "../../state/named-volumes/moves/plan.ts";
import type { NamedVolume, VolumeName } from "../../state/named-volumes/types.ts";
import type { BaseContext } from "../base-context.ts";
import type { Choice } from "./admission.ts";
import { incomingVolume } from "./incoming.ts";

/** `isMeasuring` means that the choice was made without the size of the data. */
export async function chooseMoveTarget(
  { master, admission, clock }: BaseContext,
  volume: NamedVolume,
  agentId: AgentId | null,
): Promise<Choice<MovePlan> & { readonly isMeasuring?: true }> {
  const plan = planMove(master.state(), clock.wallMs(), volume, agentId);
  if (typeof plan === "string") return { status: "refused", reason: plan };
  const source = master.state().agents.get(volume.agentId);
  if (admission === undefined || source === undefined) return { status: "passed", reason: "", chosen: plan };
  const localOf = ({ volumes }: MovePlan) => volumes.filter(({ rbd }) => rbd === undefined);
  const measured = localOf(plan).map(({ owner, name }): VolumeName => ({ owner, name }));
  const size = measured.length === 0 ? undefined : await admission.ask(source, { measured });
  const choice = await admission.choose((state, refusals) => {
    const current = findNamedVolume(state, volume);
    if (current === undefined) return `Volume "${volume.name}" does not exist`;
    const next = planMove(state, clock.wallMs(), current, agentId, refusals);
    if (typeof next === "string") return next;
    const [bytes, incoming] = [size?.usedBytes ?? 0, size && incomingVolume(volume.owner, localOf(next))];
    return { ...next, bytes, incoming: incoming && { ...incoming, bytes } };
  });
  return choice.status !== "refused" && size?.status === "pending"
    ? { ...choice, status: "pending", reason: size.reason, isMeasuring: true }
    : choice;
}

/** Holds back the target's reports `copied` and `verified`, which the target repeats, until the check has passed. */
export class MoveGate {
  readonly #context: BaseContext;
  readonly #checking = new Set<string>();
  /** The tasks that each move stops. A new leader does not know them, and relies on the check before the stop. */
  readonly #stopped = new Map<
    string,
    { readonly agentId: AgentId; readonly tasks: readonly PlannedTask[] }
  >();

  constructor(context: BaseContext) {
    this.#context = context;
  }

  /** Calls `submit` with the report or with a failure, unless the check is still pending. */
  pass(agentId: AgentId, moveId: string, report: MoveReport, submit: (report: MoveReport) => void): void {
    const tasks = this.#tasksToCheck(agentId, moveId, report);
    if (tasks.length === 0) submit(report);
    if (tasks.length === 0 || this.#checking.has(moveId)) return;
    this.#checking.add(moveId);
    void this.#check(agentId, tasks, report.step === "verified").then(({ status, reason }) => {
      this.#checking.delete(moveId);
      this.#context.moveProgress?.setWait(moveId, agentId, status === "pending" ? reason : undefined);
      if (status === "refused")
        submit({ step: "failed", reason: reason.slice(0, MOVE_FAILURE_CHARACTERS_MAX) });
      // A task that has started meanwhile gets its check with the next report.
      const current = this.#tasksToCheck(agentId, moveId, report);
      if (status !== "passed" || !current.every((task) => tasks.some((each) => isSameTask(each, task))))
        return;
      this.#remember(agentId, moveId, tasks);
      submit(report);
    });
  }

  #tasksToCheck(agentId: AgentId, moveId: string, { step }: MoveReport): readonly PlannedTask[] {
    const state = this.#context.master.state();
    const volumes = step === "copied" || step === "verified" ? volumesOfMove(state, agentId, moveId) : [];
    const { phase, other } = volumes[0]?.move ?? {};
    if (other?.agentId !== agentId) return [];
    if (step === "copied") return phase === "copying" ? liveTasksOf(state, volumes) : [];
    return phase === "stopping" ? (this.#stopped.get(moveId)?.tasks ?? []) : [];
  }

  async #check(
    agentId: AgentId,
    tasks: readonly PlannedTask[],
    hasImages: boolean,
  ): Promise<AdmissionVerdict> {
    const { master, admission, clock } = this.#context;
    const target = master.state().agents.get(agentId);
    const verdict = target && (await admission?.check({ target, tasks, hasImages }));
    if (verdict !== undefined && verdict.status !== "passed") return verdict;
    // Comes last, because other tasks may have launched during a pull.
    const current = master.state().agents.get(agentId);
    const reason =
      current === undefined
        ? null
        : refusalMessage(current, new Fit(master.state(), clock.wallMs(), { tasks }).check(current));
    return reason === null ? { status: "passed", reason: "" } : { status: "refused", reason };
  }

  #remember(agentId: AgentId, moveId: string, tasks: readonly PlannedTask[]): void {
    for (const [id, move] of this.#stopped)
      if (volumesOfMove(this.#context.master.state(), move.agentId, id).length === 0)
        this.#stopped.delete(id);
    this.#stopped.set(moveId, { agentId, tasks });
  }
}
