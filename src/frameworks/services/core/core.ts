// The core's working state: the book that readers see, what is worked out from it, and what the present step leaves behind. Steps
// change it in place; what must survive the process goes out as entries, what the world shall do as actions.
import type { Random } from "../../../kernel/ports.ts";
import type { PathId } from "../definitions/types.ts";
import type { Instance, RunSpec, ServicesState } from "../model.ts";
import type { MarathonEvent } from "../parts.ts";
import type { Action, AskedTask, SchedulerAction } from "./actions.ts";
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
  /** Wall time of the present step, milliseconds. */
  nowMs: number;
  /** Of the present step. */
  entries: Kept[];
  actions: Action[];
  /** Of the present step, too: each may leave as soon as it is kept, without those after it. */
  readonly parts: Left[];
  /** Apps and pods whose instances may not be as they shall be. */
  readonly untended: Set<PathId>;
  readonly wakes: Wakes;
  /** Instances without a place, by what they are of; the longest waiting first. */
  readonly waiting: Map<PathId, Set<string>>;
  readonly waitingRoles: WaitingRoles;
  /** How many instances do their work. */
  readonly ready: Map<PathId, number>;
  /** Instances with tasks, by agent. */
  readonly onAgent: Map<string, Set<string>>;
  /** The addresses that the instances on these agents have been updated to. */
  readonly agentAddresses: Map<string, string>;
  /** Apps and pods of which one instance shall run on every agent, as they are now. */
  readonly everywhere: Map<PathId, RunSpec>;
  readonly runs: Map<string, Run>;
  /** The deployment that works on it: one at most. */
  readonly deploymentOf: Map<PathId, string>;
  readonly servicePorts: ServicePorts;
  readonly tallies: OfferTallies;
  readonly demand: Demand;
  /** Instances that left volumes behind, until an offer brings them: by id, in which role, and how long they are worth waiting for. */
  readonly litter: Map<string, { readonly role: string; readonly untilMs: number }>;
  /** Tasks to ask for at the end of the step: of thousands that are slow to start each would be a call of its own. */
  questions: AskedTask[];
  /** When an instance's tasks were asked for, or told to end, last. */
  readonly askedAt: Map<string, number>;
  /** Agents that will be taken out, with the inverse offers that say so. */
  readonly leaving: Map<string, Set<string>>;
  /** Agents that are being drained, and give instances time until others do their work. */
  readonly draining: Set<string>;
  isSubscribed: boolean;
  /** Of the leading master. */
  homeRegion: string | undefined;
  reconcileAt: number;
  /** Of the newest version that was given out. */
  versionMs: number;
}

/** What has to be kept, and what is to be done after that. */
export interface Left {
  readonly entries: readonly Kept[];
  readonly actions: readonly Action[];
}

/** Whether offers are wanted, by role. */
export interface Demand {
  /** All that the framework has been given; it leaves none while it runs. */
  readonly roles: Set<string>;
  /** Something waits there that did not when offers were asked for last. */
  readonly isNew: Set<string>;
  /** Offers were refused since then. */
  readonly isRefused: Set<string>;
  readonly isSuppressed: Set<string>;
  revivedAt: number;
  /** When offers came, or were asked for, last. */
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

/** What is worked out of a deployment. */
export interface Run {
  /** The step in which an app or a pod gets its instances, or loses them. */
  readonly stepOf: ReadonlyMap<PathId, number>;
  /** Their instances are replaced. */
  readonly restarted: ReadonlySet<PathId>;
  /** Of the present step: not there yet. */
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

/** What `work` leaves is set aside, for a part of its own. */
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

/** All until now. */
export function endPart(core: Core): void {
  core.parts.push({ entries: core.entries, actions: core.actions });
  core.entries = [];
  core.actions = [];
}

export function tell(core: Core, eventType: string, fields: Readonly<Record<string, unknown>>): void {
  const event: MarathonEvent = { ...fields, eventType, timestamp: writeTime(core.nowMs) };
  core.actions.push({ kind: "event", event });
}

/** Newer than all before, whatever the clock does. */
export function newVersion(core: Core): string {
  core.versionMs = Math.max(core.nowMs, core.versionMs + 1);
  return writeTime(core.versionMs);
}

/** As readers see it. */
export function snapshotOf({ book, tallies }: Core): ServicesState {
  return book.snapshot(tallies.statistics());
}

export function instancesOf(core: Core, specId: PathId): readonly Instance[] {
  const ids = core.book.instancesOf.get(specId) ?? [];
  return [...ids].flatMap((id) => core.book.instances.get(id) ?? []);
}

/** The definition that it was made of. */
export function specOf(core: Core, { specId, specVersion }: Instance): RunSpec | undefined {
  return core.book.versions.get(specId)?.get(specVersion);
}

/** Adds to a set in a map, or takes out of it; no empty set stays. */
export function addTo<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const known = sets.get(key);
  if (known === undefined) sets.set(key, new Set([value]));
  else known.add(value);
}

export function takeFrom<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const known = sets.get(key);
  if (known?.delete(value) === true && known.size === 0) sets.delete(key);
}
