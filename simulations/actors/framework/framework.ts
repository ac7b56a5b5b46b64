// A simulated framework: a correct client of the scheduler API whose database survives crashes. It also deliberately
// sends some late, duplicate and invalid calls.
import { pack, unpack } from "msgpackr";
import { CONTENT_TYPES, type Format as Encoding } from "../../../src/api/http/formats.ts";
import type {
  FrameworkInfo,
  Offer,
  OfferOperation,
  OperationStatus,
  SchedulerCall,
  SchedulerEvent,
  TaskStatus,
} from "../../../src/contract/types.ts";
import { launchGroup } from "../../../src/frameworks/sdk/tasks/pod.ts";
import type { Clock, Connection, Network, Random, Timer } from "../../../src/kernel/ports.ts";
import { below, between, chance, pick } from "../../../src/kernel/random.ts";
import { isTerminal } from "../../../src/state/statuses.ts";
import {
  type RequestFrame,
  type ResponseFrame,
  SCHEDULER_PATH,
} from "../../../src/testkit/machines/http-frames.ts";
import type { Range } from "../../../src/testkit/virtual/sim-disk.ts";
import type { OfferBehavior, Workload } from "../../worlds/cluster/options.ts";
import { invalidCall } from "./invalid-calls.ts";
import { decodeEvent, encodeCall, killPolicy, scalarOf, taskInfo } from "./messages.ts";
import { drawOperations, type OwnReservations, onOperationStatus } from "./operations.ts";

const STREAM_ID = "mesos-stream-id";
/** Ends the length of a record. */
const NEWLINE = 0x0a;

export interface FrameworkTask {
  readonly id: string;
  readonly agentId: string;
  isTerminal: boolean;
  /** Its ACCEPT was sent twice, so an invalid-offers error says nothing about the task. */
  isRepeated: boolean;
  killRequested: boolean;
}

/** The framework's own database. */
export interface FrameworkStore {
  readonly name: string;
  id: string | null;
  /** Incremented when the scheduler registers as a new framework after a teardown or removal. */
  generation: number;
  launched: number;
  tasks: Map<string, FrameworkTask>;
  readonly reservations: OwnReservations;
}

export interface FrameworkObserver {
  /** Called before the call is sent. */
  onKillRequest(frameworkId: string, taskId: string): void;
  onTeardown(frameworkId: string): void;
  onDuplicateAccept(frameworkId: string, taskIds: readonly string[]): void;
  /** Called before the call is sent. */
  onLaunch(frameworkId: string, taskIds: readonly string[]): void;
  /** Called on a 202 response to a launch. */
  onLaunchAccepted(frameworkId: string, taskIds: readonly string[]): void;
  onResponse(call: string, status: number, body: string): void;
  status(frameworkId: string, status: TaskStatus, isPartitionAware: boolean): void;
}

export interface SimFrameworkOptions {
  readonly store: FrameworkStore;
  readonly clock: Clock;
  readonly network: Network;
  readonly random: Random;
  /** The scheduler API address of each master. */
  readonly masters: ReadonlyMap<string, string>;
  readonly workload: Workload;
  readonly offerBehavior: OfferBehavior;
  readonly observer: FrameworkObserver;
  readonly encoding: Encoding;
  readonly isPartitionAware: boolean;
  readonly role: string;
}

const RESPONSE_TIMEOUT_MS = 10_000;
const RECONNECT_MS: Range = { low: 50, high: 1_500 };
/** Declines are batched for this long. */
const DECLINE_MS: Range = { low: 0, high: 50 };
/** Overrides of the delay before responding to an offer. */
const THINK_MS: { readonly [Kind in OfferBehavior]?: Range } = {
  "holds-offers": { low: 20_000, high: 60_000 },
  slow: { low: 1_000, high: 10_000 },
  "declines-all": { low: 0, high: 5 },
};
/** The resources of a task group's executor. */
const POD_NEEDS = { cpus: 0.01, mem: 32 };
const NO_NEEDS: typeof POD_NEEDS = { cpus: 0, mem: 0 };
const RECONCILE_EVERY_MS = 30_000;
/** Maximum number of calls saved for late delivery. */
const LATE_CALLS_MAX = 20;

interface Session {
  readonly connection: Connection;
  stream: string | null;
  readonly pending: Map<
    number,
    { readonly timer: Timer; readonly done: (status: number, text: string) => void }
  >;
}

/** One incarnation of a framework's scheduler process. */
export class SimFramework {
  /** Stops launching and suppresses offers. */
  isDraining = false;
  readonly #deps: SimFrameworkOptions;
  #session: Session | null = null;
  #calls = 0;
  #declined: Offer[] = [];
  /** Offers are suppressed for a while after a launch. */
  #isPausing = false;
  #nextMaster = 0;
  /** Calls from earlier streams, to be sent late. */
  readonly #lateCalls: RequestFrame[] = [];

  constructor(deps: SimFrameworkOptions) {
    this.#deps = deps;
  }

  start(): void {
    this.#dial(null);
    this.#every(RECONCILE_EVERY_MS, () => this.#reconcile());
  }

  get isSubscribed(): boolean {
    return this.#session?.stream != null;
  }

  drain(): void {
    this.isDraining = true;
    if (this.isSubscribed) this.#suppress();
  }

  #dial(member: string | null): void {
    const { masters, network } = this.#deps;
    const all = [...masters.values()];
    const address =
      (member === null ? undefined : masters.get(member)) ?? all[this.#nextMaster++ % all.length];
    if (address === undefined) return;
    const session: Session = {
      stream: null,
      pending: new Map(),
      connection: network.dial(address, {
        onOpen: () => this.#ifCurrent(session, () => this.#subscribe(session)),
        onFrame: (frame) =>
          this.#ifCurrent(session, () => this.#receive(session, unpack(frame) as ResponseFrame)),
        onClose: () => this.#ifCurrent(session, () => this.#onConnectionLost()),
      }),
    };
    this.#session = session;
  }

  #ifCurrent(session: Session, action: () => void): void {
    if (this.#session === session) action();
  }

  #onConnectionLost(member: string | null = null): void {
    const session = this.#session;
    this.#session = null;
    session?.connection.close();
    for (const { timer } of session?.pending.values() ?? []) timer.cancel();
    this.#later(RECONNECT_MS, () => {
      if (this.#session === null) this.#dial(member);
    });
  }

  #subscribe(session: Session): void {
    const { store } = this.#deps;
    const id = store.id === null ? {} : { id: { value: store.id } };
    const framework_info = { ...this.#info(), ...id };
    const call: SchedulerCall = {
      type: "SUBSCRIBE",
      ...(store.id === null ? {} : { framework_id: { value: store.id } }),
      subscribe: { framework_info },
    };
    this.#send(session, call, (status, text) => this.#onSubscribeFailed(status, text));
  }

  #onSubscribeFailed(status: number, text: string): void {
    if (status === 307) this.#onConnectionLost(text === "" ? null : text);
    else this.#onConnectionLost();
  }

  #info(): FrameworkInfo {
    const { store, workload, isPartitionAware, role } = this.#deps;
    const types = ["MULTI_ROLE" as const, ...(isPartitionAware ? ["PARTITION_AWARE" as const] : [])];
    return {
      user: "root",
      name: `${store.name}-${store.generation}`,
      roles: [role],
      failover_timeout: workload.failoverTimeoutS,
      checkpoint: true,
      capabilities: types.map((type) => ({ type })),
    };
  }

  /** The framework was removed, so it forgets its id and tasks. */
  #resetIdentity(): void {
    const { store } = this.#deps;
    store.id = null;
    store.generation += 1;
    store.tasks = new Map();
  }

  #receive(session: Session, frame: ResponseFrame): void {
    if (frame[0] === "response") {
      const [, number, status, { location }, body] = frame;
      // For a redirect, the text is the name of the leader.
      const text = location === undefined ? String(Buffer.from(body)) : new URL(`http:${location}`).hostname;
      const pending = session.pending.get(number);
      session.pending.delete(number);
      pending?.timer.cancel();
      pending?.done(status, text);
      return;
    }
    const [stream = "", record] = frame[0] === "stream" ? [frame[1][STREAM_ID], frame[2]] : ["", frame[1]];
    const body = record.subarray(record.indexOf(NEWLINE) + 1);
    this.#onEvent(session, stream, decodeEvent(this.#deps.encoding, body));
  }

  #onEvent(session: Session, stream: string, event: SchedulerEvent): void {
    switch (event.type) {
      case "SUBSCRIBED":
        this.#onSubscribed(session, stream, event.subscribed?.framework_id.value ?? "");
        return;
      case "OFFERS":
        for (const offer of event.offers?.offers ?? []) this.#onOffer(session, offer);
        return;
      case "UPDATE_OPERATION_STATUS":
        if (event.update_operation_status !== undefined)
          this.#operatorOperations(event.update_operation_status.status);
        return;
      case "UPDATE":
        if (event.update !== undefined) this.#onUpdate(event.update.status);
        return;
      case "ERROR":
        // Another subscription took over, or this one was rejected because the framework was removed.
        if (session.stream === null) this.#resetIdentity();
        this.#onConnectionLost();
        return;
      default:
        return;
    }
  }

  #onSubscribed(session: Session, stream: string, id: string): void {
    const { store } = this.#deps;
    session.stream = stream;
    for (const { timer } of session.pending.values()) timer.cancel();
    session.pending.clear();
    store.id = id;
    if (this.isDraining || this.#isPausing) this.#suppress();
    this.#reconcile();
    for (const task of store.tasks.values()) if (task.killRequested && !task.isTerminal) this.#kill(task);
    this.#sendLateCalls(session);
  }

  #suppress(): void {
    this.#call({ type: "SUPPRESS", suppress: {} });
  }

  #reconcile(): void {
    const { store, random } = this.#deps;
    const active = [...store.tasks.values()].filter((task) => !task.isTerminal);
    const tasks = active.map(({ id, agentId }) => ({ task_id: { value: id }, agent_id: { value: agentId } }));
    if (tasks.length > 0) this.#call({ type: "RECONCILE", reconcile: { tasks } });
    if (chance(random, 1 / 4)) this.#call({ type: "RECONCILE", reconcile: {} });
  }

  #onOffer(session: Session, offer: Offer): void {
    const { workload, offerBehavior } = this.#deps;
    const thinkMs = THINK_MS[offerBehavior] ?? workload.thinkMs;
    this.#later(thinkMs, () => this.#ifCurrent(session, () => this.#respondToOffer(offer)));
  }

  #respondToOffer(offer: Offer): void {
    const { workload, store, random, offerBehavior } = this.#deps;
    const left = workload.tasksPerFramework - store.launched;
    if (offerBehavior === "declines-all") {
      this.#call({ type: "DECLINE", decline: { offer_ids: [offer.id], filters: { refuse_seconds: 0 } } });
      return;
    }
    if (chance(random, workload.invalidCalls)) this.#sendInvalidCall(offer);
    const wantsOffer = !this.isDraining && !this.#isPausing && left > 0;
    if (!wantsOffer || chance(random, workload.declined)) this.#decline(offer);
    else
      this.#accept(
        offer,
        offerBehavior === "one-task-per-offer" ? 1 : Math.min(left, workload.tasksPerAccept),
      );
  }

  /** Batches declines into one call. */
  #decline(offer: Offer): void {
    this.#declined.push(offer);
    if (this.#declined.length > 1) return;
    this.#later(DECLINE_MS, () => {
      const offer_ids = this.#declined.splice(0).map(({ id }) => id);
      const refuse_seconds = pick(this.#deps.random, [0, 1, 5, 20]);
      this.#call({ type: "DECLINE", decline: { offer_ids, filters: { refuse_seconds } } });
    });
  }

  #accept(offer: Offer, max: number): void {
    const { store, random, observer, workload } = this.#deps;
    const isGroup = workload.groups > 0 && chance(random, workload.groups);
    const infos = this.#tasksFor(offer, max, isGroup ? POD_NEEDS : NO_NEEDS);
    const operations = this.#operationsOn(offer);
    if (infos.length === 0 && operations.length === 0) {
      this.#decline(offer);
      return;
    }
    const ids = infos.map(({ task_id }) => task_id.value);
    const frameworkId = store.id ?? "";
    const call: SchedulerCall = {
      type: "ACCEPT",
      accept: {
        offer_ids: [offer.id],
        operations: [
          ...operations,
          isGroup && infos.length > 0
            ? launchGroup(infos, { id: `pod-${ids[0]}`, ...POD_NEEDS })
            : { type: "LAUNCH", launch: { task_infos: infos } },
        ],
        filters: { refuse_seconds: pick(random, [0, 1, 5]) },
      },
    };
    observer.onLaunch(frameworkId, ids);
    if (chance(random, workload.repeatedCalls)) {
      observer.onDuplicateAccept(frameworkId, ids);
      for (const id of ids) this.#markRepeated(id);
      this.#call(call, (status) => this.#onLaunchResponse(frameworkId, ids, status));
    }
    this.#call(call, (status) => this.#onLaunchResponse(frameworkId, ids, status));
    for (const id of ids) this.#killSometimes(id);
    if (workload.paceMs.high > 0) this.#pause();
  }

  #operationsOn(offer: Offer): readonly OfferOperation[] {
    const { store, random, role, workload } = this.#deps;
    const options = { name: `${store.name}-${store.generation}`, role, rate: workload.operations };
    return drawOperations(random, store.reservations, offer, options);
  }

  #operatorOperations(status: OperationStatus): void {
    const { store, workload } = this.#deps;
    const acknowledge = onOperationStatus(store.reservations, status);
    if (acknowledge !== null) this.#later(workload.acknowledgeMs, () => this.#call(acknowledge));
  }

  #pause(): void {
    this.#isPausing = true;
    this.#suppress();
    this.#later(this.#deps.workload.paceMs, () => {
      this.#isPausing = false;
      if (!this.isDraining) this.#call({ type: "REVIVE", revive: {} });
    });
  }

  #markRepeated(id: string): void {
    const task = this.#deps.store.tasks.get(id);
    if (task !== undefined) task.isRepeated = true;
  }

  #onLaunchResponse(frameworkId: string, ids: readonly string[], status: number): void {
    if (status === 202) this.#deps.observer.onLaunchAccepted(frameworkId, ids);
  }

  /** Records the tasks in the database before the call is sent. */
  #tasksFor(offer: Offer, max: number, executorNeeds: typeof POD_NEEDS) {
    const { store, random, workload } = this.#deps;
    const agentId = offer.agent_id.value;
    let cpus = scalarOf(offer, "cpus") - executorNeeds.cpus;
    let mem = scalarOf(offer, "mem") - executorNeeds.mem;
    const infos = [];
    while (infos.length < max) {
      const needs = { cpus: pick(random, [0.1, 0.5, 1, 2]), mem: pick(random, [32, 128, 512]) };
      if (needs.cpus > cpus || needs.mem > mem) break;
      cpus -= needs.cpus;
      mem -= needs.mem;
      const id = `${store.name}-${store.generation}-t${store.launched++}`;
      store.tasks.set(id, { id, agentId, isTerminal: false, isRepeated: false, killRequested: false });
      infos.push(taskInfo(random, workload, { id, agentId, ...needs }));
    }
    return infos;
  }

  #killSometimes(id: string): void {
    const { random, workload, store } = this.#deps;
    if (!chance(random, workload.killed)) return;
    this.#later(workload.runMs, () => {
      const task = store.tasks.get(id);
      if (task === undefined || task.isTerminal) return;
      task.killRequested = true;
      this.#kill(task);
    });
  }

  #kill(task: FrameworkTask): void {
    const { observer, store, random } = this.#deps;
    if (store.id === null) return;
    observer.onKillRequest(store.id, task.id);
    const grace = chance(random, 1 / 2) ? {} : killPolicy(below(random, 5_000));
    this.#call({
      type: "KILL",
      kill: { task_id: { value: task.id }, agent_id: { value: task.agentId }, ...grace },
    });
  }

  #onUpdate(status: TaskStatus): void {
    const { store, workload, observer, isPartitionAware, random } = this.#deps;
    observer.status(store.id ?? "", status, isPartitionAware);
    const task = store.tasks.get(status.task_id.value);
    if (task !== undefined && endsTask(status, task.isRepeated)) task.isTerminal = true;
    const { uuid, agent_id } = status;
    if (uuid === undefined || agent_id === undefined) return;
    const acknowledge = { agent_id, task_id: status.task_id, uuid };
    this.#later(workload.acknowledgeMs, () => this.#call({ type: "ACKNOWLEDGE", acknowledge }));
    if (chance(random, workload.repeatedCalls)) this.#call({ type: "ACKNOWLEDGE", acknowledge });
    if (chance(random, workload.teardowns)) this.#tearDown();
  }

  #tearDown(): void {
    const { store, observer } = this.#deps;
    if (store.id === null || this.isDraining) return;
    observer.onTeardown(store.id);
    this.#call({ type: "TEARDOWN" }, (status) => {
      if (status === 202) this.#resetIdentity();
    });
  }

  #sendInvalidCall(offer: Offer): void {
    const { random } = this.#deps;
    const call = invalidCall(random, offer);
    if (call instanceof Uint8Array) this.#sendBytes(call);
    else this.#call(call);
  }

  #sendBytes(body: Uint8Array): void {
    const session = this.#session;
    if (session !== null)
      session.connection.send(pack([++this.#calls, session.stream, this.#deps.encoding, body]));
  }

  #call(call: SchedulerCall, done: (status: number, text: string) => void = () => undefined): void {
    const { store, observer } = this.#deps;
    const session = this.#session;
    if (session?.stream == null || store.id === null) return;
    this.#send(session, { ...call, framework_id: { value: store.id } }, (status, text) => {
      observer.onResponse(call.type ?? "?", status, text);
      done(status, text);
      if (status === 307 || status === 403)
        this.#onConnectionLost(status === 307 && text !== "" ? text : null);
    });
  }

  #send(session: Session, call: SchedulerCall, done: (status: number, text: string) => void): void {
    const { encoding, clock, random, workload } = this.#deps;
    const number = ++this.#calls;
    const timer = clock.after(RESPONSE_TIMEOUT_MS, () =>
      this.#ifCurrent(session, () => this.#onConnectionLost()),
    );
    session.pending.set(number, { timer, done });
    const type = CONTENT_TYPES[encoding];
    const headers = {
      "content-type": type,
      accept: type,
      ...(session.stream !== null && { [STREAM_ID]: session.stream }),
    };
    const frame: RequestFrame = [number, "POST", SCHEDULER_PATH, headers, encodeCall(encoding, call)];
    session.connection.send(pack(frame));
    if (chance(random, workload.lateCalls) && this.#lateCalls.length < LATE_CALLS_MAX)
      this.#lateCalls.push(frame);
  }

  /** The master must reject calls that carry an earlier stream id. */
  #sendLateCalls(session: Session): void {
    for (const frame of this.#lateCalls.splice(0))
      if (STREAM_ID in frame[3]) session.connection.send(pack(frame));
  }

  #later(range: Range, action: () => void): void {
    const { clock, random } = this.#deps;
    clock.after(between(random, range.low, range.high), action);
  }

  #every(ms: number, action: () => void): void {
    this.#deps.clock.after(ms, () => {
      action();
      this.#every(ms, action);
    });
  }
}

/** Whether the framework may forget the task. This includes tasks that reconciliation reports as unknown. */
function endsTask({ state, uuid, reason, unreachable_time }: TaskStatus, isRepeated: boolean): boolean {
  if (unreachable_time !== undefined) return false;
  if (reason === "REASON_RECONCILIATION")
    return state === "TASK_UNKNOWN" || state === "TASK_GONE" || isTerminal(state);
  const isFromMaster = uuid === undefined;
  if (isFromMaster && reason === "REASON_INVALID_OFFERS") return !isRepeated;
  if (isFromMaster && reason === "REASON_AGENT_REREGISTERED")
    return state === "TASK_GONE" || state === "TASK_LOST";
  return isTerminal(state);
}
