// Nothing waits beside room that it may use. Each kind of room has a deadline, which runs for as long as the work has that
// room without a break and launches nothing.
import type { QueueHold } from "../../../src/state/scheduling/queue-model.ts";
import { ARRAY, CRON } from "../../actors/users/jobs.ts";
import { GRACE_SECONDS, markerOf, type Waiting } from "../../actors/users/objects.ts";
import { SILENT_ROLE } from "../../actors/users/teams.ts";
import { CheckFailure } from "../check.ts";
import { isWithin, lineageOf } from "../preemption/usage.ts";
import { fitsAgents, hasRoom, isGuaranteed, isWithinLimits, type Use, unusedGuarantee } from "./room.ts";
import type { SeenTask } from "./seen.ts";
import type { Situation } from "./situations.ts";
import { type ClusterView, isSame } from "./view.ts";

/** By checker. */
const DEADLINES = {
  "room-is-used": { ms: 45_000, message: "work waits beside free room" },
  // A hold counts on a task without a time limit for five minutes.
  "holds-end": { ms: 420_000, message: "work waits beside room that stays held" },
  "idle-holds-are-bounded": { ms: 45_000, message: "a short job waits beside a hold whose start is unknown" },
  // Covers the backoff after crashes.
  "guarantee-reclaimed": { ms: 180_000, message: "a guarantee is not reclaimed although victims exist" },
  "entitled-demand-starts": { ms: 600_000, message: "smaller tasks pass a job for ever" },
  "last-healthy-version-runs": {
    ms: 30_000,
    message: "a service stays below its minimum beside room for its last healthy version",
  },
  "entitled-move-happens": {
    ms: 60_000,
    message: "an instance does not move although it is entitled to room",
  },
};
type Room = keyof typeof DEADLINES;

/** A task that runs for longer outlasts the simulation. */
const SHORT_MS_MAX = 60_000;
/** Five minutes, less the grace period. */
const SHORT_LIMIT_SECONDS_MAX = 300 - GRACE_SECONDS;
const NO_ROLE = "" as SeenTask["role"];

export class Waits {
  readonly #view: ClusterView;
  readonly #noted = new Set<string>();
  /** Since when each waiting work has had each kind of room. */
  #sinceMs = new Map<string, number>();

  constructor(view: ClusterView) {
    this.#view = view;
  }

  whyUndecided(): string | null {
    return this.#sinceMs.keys().next().value ?? null;
  }

  sample(all: readonly Waiting[]): void {
    const [view, before] = [this.#view, this.#sinceMs];
    const tasks = view.tasks();
    this.#sinceMs = new Map();
    for (const waiting of all)
      for (const room of this.#roomsOf(
        waiting,
        tasks.filter(({ id }) => id !== waiting.replaces),
      )) {
        const key = `${room} ${markerOf(waiting.work)}`;
        const sinceMs = Math.max(before.get(key) ?? view.nowMs, view.lastLaunchMsOf(waiting.work));
        if (view.nowMs - sinceMs > DEADLINES[room].ms + (waiting.delayMs ?? 0))
          throw new CheckFailure(room, DEADLINES[room].message, { ...waiting, sinceMs });
        this.#sinceMs.set(key, sinceMs);
      }
  }

  #roomsOf(waiting: Waiting, tasks: readonly SeenTask[]): readonly Room[] {
    const view = this.#view;
    const executors = this.#executors();
    const uses = [...tasks, ...executors];
    if (!fitsAgents(view, waiting, [])) return this.#note(waiting, "work fits no agent");
    if (waiting.isRepair) return this.#mayRepair(waiting, tasks) ? ["last-healthy-version-runs"] : [];
    if (waiting.moves) return this.#mayMove(waiting, tasks) ? ["entitled-move-happens"] : [];
    if (!isWithinLimits(view, waiting, uses)) this.#note(waiting, "work waits at a limit");
    const isFree = hasRoom(view, waiting, uses);
    const isHeld = isFree && !hasRoom(view, waiting, [...uses, ...this.#heldForOthers(waiting)]);
    if (isHeld) this.#note(waiting, "work waits beside held room");
    const { work, replaces } = waiting;
    const isUpdate =
      replaces !== undefined || tasks.some((task) => isSame(task.work, work) && task.work !== work);
    const rooms: Partial<Record<Room, boolean>> = {
      "room-is-used": isFree && !isHeld,
      "holds-end": isHeld && view.options.has.longHolds && !tasks.some(hasLongLimit) && !tasks.some(isShort),
      "idle-holds-are-bounded": isHeld && this.#mayPassOpenHolds(waiting, uses),
      "guarantee-reclaimed": !isFree && !isUpdate && this.#mayReclaim(waiting, tasks, executors),
      "entitled-demand-starts": this.#getsTurn(waiting, uses),
    };
    return (Object.keys(rooms) as Room[]).filter((room) => rooms[room]);
  }

  #mayStart(waiting: Waiting, tasks: readonly SeenTask[]): boolean {
    const executors = this.#executors();
    return hasRoom(this.#view, waiting, [...tasks, ...executors])
      ? hasRoom(this.#view, waiting, [...tasks, ...executors, ...this.#heldForOthers(waiting)])
      : this.#mayReclaim(waiting, tasks, executors);
  }

  /** The room of the service's broken instances counts as free. */
  #mayRepair(waiting: Waiting, tasks: readonly SeenTask[]): boolean {
    return this.#mayStart(
      waiting,
      tasks.filter(({ work }) => !(work?.defect && isSame(work, waiting.work))),
    );
  }

  /** A move is not growth: the old instance takes room on its agent, but none of its role's quota. */
  #mayMove(waiting: Waiting, tasks: readonly SeenTask[]): boolean {
    const view = this.#view;
    const uncharged = tasks.map((task) => (task.id === waiting.moves ? { ...task, role: NO_ROLE } : task));
    if (!this.#mayStart(waiting, uncharged)) return false;
    if (!isWithinLimits(view, waiting, tasks)) this.#note(waiting, "a service moves at its limit");
    if (!fitsAgents(view, waiting, tasks) && !isGuaranteed(view, waiting, tasks))
      this.#note(waiting, "a service moves at its guarantee on a full cluster");
    return true;
  }

  #mayPassOpenHolds(waiting: Waiting, uses: readonly Use[]): boolean {
    if ((waiting.work.timeLimitSeconds ?? Infinity) > SHORT_LIMIT_SECONDS_MAX) return false;
    const binding = this.#heldForOthers(waiting, ({ isOpenEnded }) => !isOpenEnded);
    return hasRoom(this.#view, waiting, [...uses, ...binding]);
  }

  /** Takes the unprotected tasks of other roles from one agent, for as long as those keep their guarantees. */
  #mayReclaim(waiting: Waiting, tasks: readonly SeenTask[], executors: readonly Use[]): boolean {
    const [view, { work }] = [this.#view, waiting];
    // The master reclaims a silent framework's guarantee as a total, which may be spread over the agents.
    if (!view.options.has.preemption || work.role === SILENT_ROLE || !isGuaranteed(view, waiting, tasks))
      return false;
    if (work.kind === "app") this.#note(waiting, "a service waits within its guarantee");
    return view.agents().some(({ id }) => {
      let kept = tasks;
      for (const victim of tasks.filter(
        ({ agentId, role }) => agentId === id && !isWithin(role, topOf(work.role)),
      )) {
        const rest = kept.filter((task) => task !== victim);
        if (this.#mayLose(victim, rest)) kept = rest;
      }
      // The guarantee covers only CPUs.
      const fitsOtherwise = fitsAgents(
        view,
        { ...waiting, work: { ...work, cpus: 0 }, hostname: view.agent(id)?.hostname },
        [...tasks, ...executors],
      );
      return fitsOtherwise && hasRoom(view, waiting, [...kept, ...executors]);
    });
  }

  #mayLose({ work, role }: SeenTask, rest: readonly SeenTask[]): boolean {
    if (work?.kind !== "group" && work?.kind !== "job") return false;
    const keepsBudget = rest.filter((task) => task.work === work).length >= (work.minHealthy ?? 0);
    return (
      !work.gang &&
      keepsBudget &&
      lineageOf(role).every((each) => unusedGuarantee(this.#view, each, rest) <= 0)
    );
  }

  /** A job whose role has no lasting tasks is entitled to the room that short tasks leave. */
  #getsTurn(waiting: Waiting, uses: readonly Use[]): boolean {
    const { kind, name, role } = waiting.work;
    if (kind !== "job" || name.startsWith(ARRAY) || name === CRON) return false;
    const lasting = uses.filter((use) => !isShort(use));
    if (lasting.some((use) => isWithin(use.role, topOf(role)) || hasLongLimit(use))) return false;
    const mayStayHeld = !this.#view.options.has.longHolds && lasting.some(({ work }) => work?.kind !== "app");
    if (mayStayHeld || !hasRoom(this.#view, waiting, lasting)) return false;
    this.#note(waiting, "work waits for tasks to end");
    return true;
  }

  #executors(): readonly Use[] {
    return [...this.#view.state.frameworks.values()].flatMap(({ executors }) =>
      [...executors.values()].flatMap((onAgent) => [...onAgent.values()]),
    );
  }

  /** The holds that `tepui queue` lists. */
  #heldForOthers({ work }: Waiting, counts: (hold: QueueHold) => boolean = () => true): readonly Use[] {
    const view = this.#view;
    // Each run of a job has its own hold.
    const others = [...view.state.preemption.holds.values()].filter(
      (hold) => counts(hold) && (work.kind === "job" || !isSame(view.objectNamed(hold), work)),
    );
    const restarts = [...view.state.preemption.restartHolds.values()].filter(
      ({ taskIds }) => !taskIds.some((id) => isSame(view.workOf(id), work)),
    );
    return [...restarts, ...others.flatMap(({ role, parts }) => parts.map((part) => ({ ...part, role })))];
  }

  /** Counts each definition once. */
  #note({ work }: Waiting, situation: Situation): readonly never[] {
    const key = `${situation} ${markerOf(work)}`;
    if (!this.#noted.has(key)) this.#view.note(situation);
    this.#noted.add(key);
    return [];
  }
}

function isShort({ work }: Use): boolean {
  return (work?.runMs ?? Infinity) <= SHORT_MS_MAX;
}

/** A hold may wait until such a task ends. */
function hasLongLimit(use: Use): boolean {
  return !isShort(use) && use.work?.timeLimitSeconds !== undefined;
}

function topOf(role: string): string {
  return lineageOf(role)[0] ?? role;
}
