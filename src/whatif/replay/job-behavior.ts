// How the tasks of jobs behave in a replay. Each task repeats the failures and the success of the recorded task with its run
// and index. A recorded attempt that was preempted or stopped tells only that the task needs longer.
import { parseTaskId } from "../../frameworks/jobs/core/step.ts";
import { pathInId } from "../../kernel/built-in/task-ids.ts";
import { maxOf } from "../../kernel/lists.ts";
import type { Task } from "../../state/model.ts";
import { type TaskLife, taskKey } from "../../testkit/fork/task-lives.ts";
import type { QuickBehavior } from "../../testkit/quick/agent.ts";
import { behaviorLike, FOREVER, stopMsOf } from "./behavior.ts";
import type { Replay } from "./context.ts";

interface Attempt {
  readonly taskId: string;
  readonly life: TaskLife;
}

export class JobBehavior {
  readonly #replay: Replay;
  readonly #bySlot: ReadonlyMap<string, readonly Attempt[]>;
  /** By job: the run times of its successful tasks, sorted, and how long a task takes to stop. */
  readonly #jobs = new Map<
    string | undefined,
    { readonly runMs: readonly number[]; readonly stopMs: number }
  >();
  /** By slot: the attempts that have ended by themselves. */
  readonly #exits = new Map<string, number>();
  /** For how long each task of the start had been running. */
  readonly #ages = new Map<TaskLife, number>();

  constructor(replay: Replay) {
    const { lives, builtIns, from } = replay.recording;
    const { state } = replay.cluster;
    const ids = [...builtIns.kinds].flatMap(([id, kind]) => (kind === "jobs" ? id : []));
    const attempts = ids.flatMap((id) => {
      const prefix = taskKey(id, "");
      return [...lives].flatMap(([key, life]) =>
        key.startsWith(prefix) ? { taskId: key.slice(prefix.length), life } : [],
      );
    });
    this.#replay = replay;
    for (const task of ids.flatMap((id) => [...(state.frameworks.get(id)?.tasks.values() ?? [])])) {
      const life = lives.get(taskKey(task.frameworkId, task.id));
      if (life !== undefined) this.#ages.set(life, state.wall - task.launchedAt);
    }
    this.#bySlot = Map.groupBy(attempts, ({ taskId }) => slotOf(taskId));
    for (const [path, own] of Map.groupBy(attempts, ({ taskId }) => pathInId("jobs", taskId))) {
      const finished = own.filter(({ life }) => life.end?.isOwn && life.end.state === "TASK_FINISHED");
      const runMs = finished.map(({ life }) => behaviorLike(life, from).runMs + (this.#ages.get(life) ?? 0));
      this.#jobs.set(path, {
        runMs: runMs.sort((a, b) => a - b),
        stopMs: stopMsOf(own.map(({ life }) => life)),
      });
    }
  }

  /** @param isAdopted the task was launched before the start */
  of(task: Task, isAdopted: boolean): QuickBehavior {
    const slot = slotOf(task.id);
    const exits = this.#exits.get(slot) ?? 0;
    const lives = (this.#bySlot.get(slot) ?? []).map(({ life }) => life);
    const ageMs = isAdopted ? this.#replay.cluster.state.wall - task.launchedAt : 0;
    const life = lives.filter(({ end }) => end?.isOwn)[exits] ?? lives.at(-1) ?? { health: [] };
    const recorded = behaviorLike(life, this.#replay.recording.from, isAdopted ? task : undefined);
    const hasMoreTime =
      life.end?.reason === "REASON_MAX_COMPLETION_TIME_REACHED" &&
      (task.terms?.timeLimitMs ?? FOREVER) > (life.timeLimitMs ?? FOREVER);
    const known = { ...recorded, runMs: recorded.runMs + (this.#ages.get(life) ?? 0) };
    const behavior =
      life.end?.isOwn && !hasMoreTime
        ? known
        : this.#estimate(task, lives, recorded, isAdopted ? ageMs : null);
    const wasKilled = lives.some(({ killedAt }) => killedAt !== undefined);
    return {
      ...behavior,
      runMs: behavior.runMs - ageMs,
      stopMs: (wasKilled ? undefined : this.#jobs.get(pathInId("jobs", task.id))?.stopMs) ?? stopMsOf(lives),
      onExit: () => this.#exits.set(slot, exits + 1),
    };
  }

  /** Takes the median of the job's tasks that ran for longer than this one is known to have run. */
  #estimate(
    task: Task,
    lives: readonly TaskLife[],
    { startMs }: QuickBehavior,
    ageMs: number | null,
  ): QuickBehavior {
    const { from, until } = this.#replay.recording;
    const path = pathInId("jobs", task.id);
    const spans = lives.map(
      (life) => (life.end?.at ?? until) - (life.launchedAt ?? from) + (this.#ages.get(life) ?? 0),
    );
    // The log does not mention a task that runs from before its start until after its end.
    const ranMs = lives.length === 0 && ageMs !== null ? ageMs + until - from : maxOf(spans, 0);
    const all = this.#jobs.get(path)?.runMs ?? [];
    const first = all.findIndex((ms) => ms > ranMs);
    this.#replay.unknowns.add("duration", path ?? task.id);
    return {
      startMs: startMs ?? 0,
      runMs: first < 0 ? FOREVER : (all[(first + all.length) >> 1] ?? FOREVER),
    };
  }
}

function slotOf(taskId: string): string {
  const { runId, index } = parseTaskId(taskId) ?? {};
  return `${runId} ${index}`;
}
