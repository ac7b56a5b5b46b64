// The core's working state: the state that readers see, indexes derived from it, and the output of the current core
// step. A step mutates it in place and outputs entries to persist and actions to run.
import type { Random } from "../../../kernel/ports.ts";
import type { SchedulerAction, TaskRef } from "../../runtime/core.ts";
import type { PathId } from "../definitions/types.ts";
import type { Instance, RunSpec, ServicesState } from "../model.ts";
import type { MarathonEvent } from "../parts.ts";
import type { Action } from "./actions.ts";
import { Book } from "./book.ts";
import type { Kept } from "./kept.ts";
import { OfferTallies } from "./offer-tally.ts";
import type { CorePorts } from "./ports.ts";
import { ServicePorts } from "./service-ports.ts";
import { WaitingRoles } from "./waiting-roles.ts";
import { Wakes } from "./wakes.ts";
import { writeTime } from "./wall-time.ts";

export interface Core {
  readonly book: Book;
  readonly random: Random;
  readonly placing: Pick<CorePorts, "place" | "secret" | "principal">;
  /** Wall time of the current core step, in milliseconds. */
  nowMs: number;
  /** Output of the current core step. */
  entries: Kept[];
  actions: Action[];
  /**
   * Earlier output of the current step. A part's actions can run once its entries are persisted, without waiting for
   * later parts.
   */
  readonly parts: Left[];
  /** Run specs whose instances may differ from the desired state. */
  readonly untended: Set<PathId>;
  readonly wakes: Wakes;
  /** The launch queue: ids of unplaced instances by run spec, oldest first. */
  readonly waiting: Map<PathId, Set<string>>;
  readonly waitingRoles: WaitingRoles;
  /** Number of ready instances by run spec. */
  readonly ready: Map<PathId, number>;
  /** Ids of instances that have tasks, by agent. */
  readonly onAgent: Map<string, Set<string>>;
  /** The last address written to the instances of each agent. */
  readonly agentAddresses: Map<string, string>;
  /** The current versions of run specs that run one instance on every agent. */
  readonly everywhere: Map<PathId, RunSpec>;
  readonly runs: Map<string, Run>;
  /** The deployment that affects each run spec. There is at most one. */
  readonly deploymentOf: Map<PathId, string>;
  readonly servicePorts: ServicePorts;
  readonly tallies: OfferTallies;
  readonly demand: Demand;
  /**
   * Removed instances whose volumes must be destroyed when they are offered, by instance id. Offers in `role` are
   * requested until `untilMs`.
   */
  readonly litter: Map<string, { readonly role: string; readonly untilMs: number }>;
  /**
   * Tasks to reconcile at the end of the step, batched so that thousands of slow launches do not cause one call each.
   */
  questions: TaskRef[];
  /** When each instance's tasks were last reconciled or sent a kill. */
  readonly askedAt: Map<string, number>;
  /** Agents with scheduled maintenance, and the ids of their inverse offers. */
  readonly leaving: Map<string, Set<string>>;
  /** Draining agents. They let instances run for a while so that replacements can start first. */
  readonly draining: Set<string>;
  isSubscribed: boolean;
  /** The leading master's region. */
  homeRegion: string | undefined;
  reconcileAt: number;
  /** Timestamp of the newest version issued. */
  versionMs: number;
}

/** Entries to persist, and the actions to run afterwards. */
export interface Left {
  readonly entries: readonly Kept[];
  readonly actions: readonly Action[];
}

/** Revive and suppress state, by role. */
export interface Demand {
  /** The framework's roles. A role is never removed while the process runs. */
  readonly roles: Set<string>;
  /** Roles in which an instance was queued since the last REVIVE. */
  readonly isNew: Set<string>;
  /** Roles in which an offer filter was set since the last REVIVE. */
  readonly isRefused: Set<string>;
  readonly isSuppressed: Set<string>;
  revivedAt: number;
  /** Time of the last offer or REVIVE. */
  heardAt: number;
}

export function newDemand(): Demand {
  return {
    roles: new Set(["*"]),
    isNew: new Set(),
    isRefused: new Set(),
    isSuppressed: new Set(),
    revivedAt: Number.NEGATIVE_INFINITY,
    heardAt: Number.NEGATIVE_INFINITY,
  };
}

/** Data derived from a running deployment. */
export interface Run {
  /** Index of the step that scales, restarts or stops each run spec. */
  readonly stepOf: ReadonlyMap<PathId, number>;
  /** Run specs that get a rolling update. */
  readonly restarted: ReadonlySet<PathId>;
  /** Run specs that the current step still waits for. */
  open: Set<PathId>;
}

export function newCore(random: Random, placing: Core["placing"]): Core {
  return {
    book: new Book(),
    random,
    placing,
    nowMs: 0,
    entries: [],
    actions: [],
    parts: [],
    untended: new Set(),
    wakes: new Wakes(),
    waiting: new Map(),
    waitingRoles: new WaitingRoles(),
    ready: new Map(),
    onAgent: new Map(),
    agentAddresses: new Map(),
    everywhere: new Map(),
    runs: new Map(),
    deploymentOf: new Map(),
    servicePorts: new ServicePorts(),
    tallies: new OfferTallies(),
    demand: newDemand(),
    litter: new Map(),
    questions: [],
    askedAt: new Map(),
    leaving: new Map(),
    draining: new Set(),
    isSubscribed: false,
    homeRegion: undefined,
    reconcileAt: 0,
    versionMs: 0,
  };
}

export function keep(core: Core, entry: Kept): void {
  core.entries.push(entry);
}

export function act(core: Core, action: SchedulerAction): void {
  core.actions.push(action);
}

/** Runs `work` and returns its output instead of adding it to the current part. */
export function leftBy(core: Core, work: () => void): Left {
  const { entries, actions } = core;
  core.entries = [];
  core.actions = [];
  work();
  const left = { entries: core.entries, actions: core.actions };
  core.entries = entries;
  core.actions = actions;
  return left;
}

/** Closes a part that holds all output so far. */
export function endPart(core: Core): void {
  core.parts.push({ entries: core.entries, actions: core.actions });
  core.entries = [];
  core.actions = [];
}

export function tell(core: Core, eventType: string, fields: Readonly<Record<string, unknown>>): void {
  const event: MarathonEvent = { ...fields, eventType, timestamp: writeTime(core.nowMs) };
  core.actions.push({ kind: "event", event });
}

/** Returns a version newer than all earlier ones, even if the clock went backwards. */
export function newVersion(core: Core): string {
  core.versionMs = Math.max(core.nowMs, core.versionMs + 1);
  return writeTime(core.versionMs);
}

export function snapshotOf({ book, tallies }: Core): ServicesState {
  return book.snapshot(tallies.statistics());
}

export function instancesOf(core: Core, specId: PathId): readonly Instance[] {
  const ids = core.book.instancesOf.get(specId) ?? [];
  return [...ids].flatMap((id) => core.book.instances.get(id) ?? []);
}

/** Returns the version of the run spec that the instance was created from. */
export function specOf(core: Core, { specId, specVersion }: Instance): RunSpec | undefined {
  return core.book.versions.get(specId)?.get(specVersion);
}

/** Adds a value to a multimap. `removeFrom` deletes sets that become empty. */
export function addTo<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const known = sets.get(key);
  if (known === undefined) sets.set(key, new Set([value]));
  else known.add(value);
}

export function takeFrom<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const known = sets.get(key);
  if (known?.delete(value) === true && known.size === 0) sets.delete(key);
}
