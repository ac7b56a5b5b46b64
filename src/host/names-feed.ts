// Feeds the cluster state to the DNS server: a full sync first, then changes. The main thread only records which
// objects an event touched and sends them still encoded; the DNS thread does the rest.
import { setImmediate as nextTurn } from "node:timers/promises";
import { type EncodedMessage, encodedOf } from "../kernel/encoded.ts";
import type { AgentId, FrameworkId, TaskId } from "../kernel/ids.ts";
import type { Master } from "../master/types.ts";
import type { Change, FrameworkPlace, MasterPlace, RunningTask } from "../names/changes.ts";
import type { Event } from "../state/events.ts";
import type { ClusterState, Framework, Task, TaskStatus } from "../state/model.ts";
import { ServicesHealth } from "./names-health.ts";
import { parseAddress } from "./tcp-network.ts";

/** How long changes are batched. Milliseconds. */
const GATHER_MS = 50;
/** How often to check whether the state was replaced or the masters changed. Milliseconds. */
const LOOK_MS = 500;
/** About one millisecond of work on the main thread. */
const CHANGES_PER_MESSAGE_MAX = 100;

export interface NamesFeed {
  stop(): void;
}

/** @param send resolves when the changes have been applied, which provides backpressure */
export function startNamesFeed(
  master: Master,
  tell: (changes: readonly Change[]) => Promise<void>,
): NamesFeed {
  const feed = new Feed(master, tell);
  return { stop: () => feed.stop() };
}

class Feed {
  readonly #master: Master;
  readonly #tell: (changes: readonly Change[]) => Promise<void>;
  readonly #looking: NodeJS.Timeout;
  #gathering: NodeJS.Timeout | null = null;
  #state: ClusterState | null = null;
  #endWatch: () => void = () => undefined;
  #touched = new Touched();
  #health = new ServicesHealth();
  /** The changes being sent; null while idle. */
  #telling: Iterator<Change | null> | null = null;
  #masters = "";
  #isStopped = false;

  constructor(master: Master, tell: (changes: readonly Change[]) => Promise<void>) {
    this.#master = master;
    this.#tell = tell;
    this.#looking = setInterval(() => this.#look(), LOOK_MS).unref();
    this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#looking);
    if (this.#gathering !== null) clearTimeout(this.#gathering);
    this.#endWatch();
  }

  #look(): void {
    const state = this.#master.state();
    if (state !== this.#state) {
      this.#endWatch();
      this.#state = state;
      this.#touched = new Touched();
      this.#health = new ServicesHealth();
      this.#endWatch = this.#master.watch((event) => {
        const isNews = "store" in event ? this.#health.take(event, state) : this.#touched.add(event);
        if (isNews) this.#gather();
      });
      this.#telling = null;
      this.#masters = "";
      this.#begin(wholeOf(state, this.#mastersNow(), this.#health));
    } else if (this.#mastersText() !== this.#masters) this.#gather();
  }

  #gather(): void {
    this.#gathering ??= setTimeout(() => {
      this.#gathering = null;
      if (this.#telling === null) this.#begin(this.#news());
    }, GATHER_MS).unref();
  }

  #news(): Iterator<Change | null> {
    const touched = this.#touched;
    this.#touched = new Touched();
    const isOther = this.#mastersText() !== this.#masters;
    const others = [...(isOther ? [this.#mastersNow()] : []), ...this.#health.news()];
    return this.#state === null ? [].values() : newsOf(this.#state, touched, others);
  }

  #begin(changes: Iterator<Change | null>): void {
    this.#telling = changes;
    void this.#go(changes);
  }

  async #go(changes: Iterator<Change | null>): Promise<void> {
    // The iterator is replaced when the state is replaced.
    while (this.#telling === changes && !this.#isStopped) {
      const { some, isAll } = take(changes, CHANGES_PER_MESSAGE_MAX);
      // Yield to the event loop even if the batch is empty.
      await (some.length > 0 ? this.#tell(some) : nextTurn());
      if (!isAll || this.#telling !== changes) continue;
      this.#telling = null;
      if (!this.#touched.isEmpty() || this.#health.hasNews()) this.#gather();
      return;
    }
  }

  #mastersNow(): Change {
    this.#masters = this.#mastersText();
    return { kind: "masters", masters: this.#masterPlaces() };
  }

  #mastersText(): string {
    return JSON.stringify(this.#masterPlaces());
  }

  /** Sorted by id. */
  #masterPlaces(): readonly MasterPlace[] {
    const { leader } = this.#master.status();
    return this.#master
      .members()
      .filter(({ apiAddress }) => apiAddress !== "")
      .map(({ id, apiAddress }) => ({ ...parseAddress(apiAddress), leads: id === leader }));
  }
}

interface Taken {
  readonly some: readonly Change[];
  readonly isAll: boolean;
}

/** @param steps how often to advance the iterator, including steps that yield null */
function take(changes: Iterator<Change | null>, steps: number): Taken {
  const some: Change[] = [];
  for (let i = 0; i < steps; i++) {
    const next = changes.next();
    if (next.done === true) return { some, isAll: true };
    if (next.value !== null) some.push(next.value);
  }
  return { some, isAll: false };
}

/** The objects that events have touched since their state was last sent. */
class Touched {
  readonly agents = new Set<AgentId>();
  readonly frameworks = new Set<FrameworkId>();
  readonly tasks = new Map<FrameworkId, Set<TaskId>>();

  isEmpty(): boolean {
    return this.agents.size + this.frameworks.size + this.tasks.size === 0;
  }

  /** @returns whether the event affects DNS */
  add(event: Event): boolean {
    switch (event.kind) {
      case "TaskStatusUpdated":
      case "TaskUnreachable":
      case "TaskRecovered":
      case "TaskKillRequested":
        this.#addTask(event.frameworkId, event.taskId);
        return true;
      case "AgentRegistered":
      case "AgentReregistered":
      case "AgentUnreachable":
      case "AgentRemoved":
        this.agents.add(event.agentId);
        return true;
      case "FrameworkSubscribed":
      case "FrameworkUpdated":
      case "FrameworkRemoved":
        this.frameworks.add(event.frameworkId);
        return true;
      default:
        return false;
    }
  }

  #addTask(frameworkId: FrameworkId, taskId: TaskId): void {
    const tasks = this.tasks.get(frameworkId);
    if (tasks === undefined) this.tasks.set(frameworkId, new Set([taskId]));
    else tasks.add(taskId);
  }
}

/** The maps may change during iteration. Changed objects are sent again afterwards. */
function* wholeOf(state: ClusterState, masters: Change, health: ServicesHealth): Generator<Change | null> {
  yield { kind: "begin" };
  yield masters;
  for (const id of state.agents.keys()) yield agentNow(state, id);
  for (const framework of state.frameworks.values()) {
    yield frameworkNow(state, framework.id);
    for (const task of framework.tasks.values()) if (isNamed(task)) yield taskNow(framework, task.id);
  }
  yield* health.whole(state);
  yield { kind: "complete" };
}

function* newsOf(state: ClusterState, touched: Touched, others: readonly Change[]): Generator<Change> {
  yield* others;
  for (const id of touched.agents) yield agentNow(state, id);
  for (const id of touched.frameworks) yield frameworkNow(state, id);
  for (const [frameworkId, tasks] of touched.tasks) {
    const framework = state.frameworks.get(frameworkId);
    if (framework !== undefined) for (const id of tasks) yield taskNow(framework, id);
  }
}

/** A disconnected agent keeps its records, because it may reconnect and its tasks keep running. */
function agentNow(state: ClusterState, id: AgentId): Change {
  const agent = state.agents.get(id);
  if (agent === undefined || agent.connection.kind === "unreachable")
    return { kind: "agent", id, place: null };
  const { ip, hostname, port } = agent.spec;
  return { kind: "agent", id, place: { host: ip ?? hostname, port } };
}

function frameworkNow(state: ClusterState, id: FrameworkId): Change {
  const framework = state.frameworks.get(id);
  return { kind: "framework", id, info: framework === undefined ? null : frameworkPlace(framework) };
}

/** The address of the framework's web UI, or else its hostname. */
function frameworkPlace({ spec }: Framework): FrameworkPlace {
  const { webui_url: page, hostname } = spec.wire;
  const url = typeof page === "string" && URL.canParse(page) ? new URL(page) : null;
  const host = url === null || url.hostname === "" ? hostname : url.hostname.replace(/^\[|\]$/g, "");
  const port = url === null || url.port === "" ? null : Number(url.port);
  return {
    name: spec.name,
    owner: spec.principal ?? "",
    host: typeof host === "string" && host !== "" ? host : null,
    port,
  };
}

function taskNow(framework: Framework, id: TaskId): Change {
  const task = framework.tasks.get(id);
  const isThere = task !== undefined && isNamed(task);
  return { kind: "task", frameworkId: framework.id, id, task: isThere ? runningTask(task) : null };
}

/** A task that is being killed should get no new clients. */
function isNamed({ state, kill }: Task): boolean {
  return state === "TASK_RUNNING" && kill === null;
}

function runningTask({ agentId, wire, unacknowledged, statuses }: Task): RunningTask {
  const status = unacknowledged ?? statuses.at(-1);
  return { agentId, info: wire, status: status === undefined ? null : encodedStatus(status) };
}

/** Copies the bytes, because a view would clone its whole backing buffer to the other thread. */
function encodedStatus({ wire }: TaskStatus): EncodedMessage | object {
  return wire instanceof Uint8Array ? encodedOf(wire) : (wire as EncodedMessage | object);
}
