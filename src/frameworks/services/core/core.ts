// The core's working state: the state that readers see, indexes derived from it, and the output of the current core
// step. A step mutates it in place and outputs entries to persist and actions to run.

import type { Random } from "../../../kernel/ports.ts";
import { formatTimestamp } from "../../../kernel/timestamps.ts";
import type { MaintenanceWindow } from "../../../placement/feasible.ts";
import type { Guard, SchedulerAction } from "../../runtime/core.ts";
import { OfferControl } from "../../runtime/offer-control.ts";
import { Reconciler } from "../../runtime/reconciler.ts";
import { toSteady } from "../../runtime/steady-time.ts";
import type { Restore } from "../../runtime/survivors.ts";
import type { AdmissionVerdict, PreemptionNotice } from "../../sdk/pure.ts";
import { type Namespaces, NO_NAMESPACES } from "../../shared/definitions/namespaces.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { MarathonEvent } from "../interfaces.ts";
import type { Autoscaler, Instance, RunSpec, ServicesState, Skips } from "../model.ts";
import type { Action } from "./actions.ts";
import type { ReleaseProgress } from "./applications/model.ts";
import { LAUNCH_CONFIRM_TIMEOUT_MS, OFFER_TIMEOUT_MS, REVIVE_INTERVAL_MS_MIN } from "./limits.ts";
import { OfferTallies } from "./offers/offer-tally.ts";
import { QueuedRoles } from "./offers/queued-roles.ts";
import type { CorePorts } from "./ports.ts";
import { roleOf } from "./run-spec.ts";
import { KnownAgents } from "./spread/known-agents.ts";
import type { StateEntry } from "./state/entries.ts";
import { MutableState } from "./state/mutable-state.ts";
import { ServicePorts } from "./state/service-ports.ts";
import { TimerQueue } from "./timer-queue.ts";

export interface Core {
  readonly state: MutableState;
  readonly random: Random;
  readonly placement: Pick<
    CorePorts,
    | "place"
    | "secret"
    | "secretVersion"
    | "principal"
    | "checkReplacement"
    | "quarantine"
    | "releases"
    | "diagnoseDeployment"
  >;
  restore?: Restore | undefined;
  /** The time of the current core step: see `Now`. */
  nowMs: number;
  wallMs: number;
  guard: Guard;
  /** The instances that have had a status update since the step last converged. */
  readonly updatedInstances: Set<string | undefined>;
  /** Output of the current core step. */
  entries: StateEntry[];
  actions: Action[];
  /**
   * Earlier output of the current step. A part's actions can run once its entries are persisted, without waiting for
   * later parts.
   */
  readonly parts: StepOutput[];
  /** Run specs whose instances may differ from the desired state. */
  readonly dirty: Set<PathId>;
  /** The instances whose start is not in the store yet, and when each must be written, in that order. */
  readonly unwrittenStarts: Map<string, number>;
  /** When the next large run spec may converge: see pacing.ts. */
  nextTurnAt: number;
  /** The starts and stops that each large update had in progress at its last convergence. */
  readonly updateWindows: Map<PathId, { readonly count: number; readonly untilMs: number }>;
  /** The lost instances that the current window has given up, and the run specs that wait for the next: see pacing.ts. */
  repairCount: number;
  readonly delayedRepairs: Set<PathId>;
  /** True in a step that handles inputs. A user's request takes effect at once. */
  isPaced: boolean;
  readonly timers: TimerQueue;
  /** The launch queue: ids of unplaced instances by run spec, oldest first. */
  readonly launchQueue: Map<PathId, Set<string>>;
  readonly queuedRoles: QueuedRoles;
  /** The size of the launch queue by namespace. The key undefined stands for all other run specs. */
  readonly queuedByNamespace: Map<string | undefined, number>;
  namespaces: Namespaces;
  /** Number of ready instances by run spec. */
  readonly readyCounts: Map<PathId, number>;
  /** Ids of instances that have tasks, by agent. */
  readonly instancesByAgent: Map<string, Set<string>>;
  /** The instances that were expunged as unreachable and may return, by id, and their ids by run spec. */
  readonly expunged: Map<string, Instance>;
  readonly expungedOf: Map<PathId, Set<string>>;
  /** The last address written to the instances of each agent. */
  readonly agentAddresses: Map<string, string>;
  readonly autoscalers: Map<PathId, Autoscaler>;
  readonly skips: Map<PathId, Skips>;
  readonly agents: KnownAgents;
  /** Queued run specs that have left instances for agents without an offer, and how many of those stop waiting next. */
  readonly spreadWaits: Map<PathId, { readonly sinceMs: number; readonly instances: number }>;
  /** The ids of the instances that a rebalance moves, by run spec. */
  readonly moves: Map<PathId, { readonly ids: Set<string>; readonly progressAt: number }>;
  /** The current versions of run specs that run one instance on every agent. */
  readonly everyAgentSpecs: Map<PathId, RunSpec>;
  /** For those: the agents whose instance has ended and has no successor yet, and when that happened. */
  readonly vacancies: Map<PathId, Map<string, number>>;
  /** By stopping instance, the other agent on which the admission check has found room for its replacement. */
  readonly replacementAgents: Map<string, string>;
  /** The checks of replacements that have not passed, by run spec and key. */
  readonly checks: Map<PathId, Map<string, CheckState>>;
  readonly progress: Map<string, DeploymentProgress>;
  /** The deployment that affects each run spec. There is at most one. */
  readonly deploymentOf: Map<PathId, string>;
  readonly releases: ReleaseProgress;
  readonly servicePorts: ServicePorts;
  readonly offerTallies: OfferTallies;
  readonly offerControl: OfferControl;
  readonly reconciler: Reconciler;
  /**
   * Removed instances whose volumes must be destroyed when they are offered, by instance id. Offers in `role` are
   * requested until `untilMs`.
   */
  readonly orphanedVolumes: Map<string, { readonly role: string; readonly untilMs: number }>;
  /** When each instance's tasks were last sent a kill. */
  readonly lastCallAt: Map<string, number>;
  /** When to ask again that the volumes of each replaced member be set aside. Infinite while the request is in flight. */
  readonly setAsideAt: Map<string, number>;
  /** By the id of their inverse offer. */
  readonly notices: Map<string, PreemptionNotice>;
  /** The agents' maintenance windows, and the ids of their inverse offers. */
  readonly windows: Map<string, { readonly window: MaintenanceWindow; readonly offerIds: Set<string> }>;
  /** The agents whose window is near or has begun. */
  readonly maintenance: Set<string>;
  /** Draining agents. They let instances run for a while so that replacements can start first. */
  readonly draining: Set<string>;
  /** By run spec and instance: since when it has been on a draining agent. A failover starts the wait again. */
  readonly handovers: Map<PathId, ReadonlyMap<string, number>>;
  /** The principal whose request the current step executes. */
  user?: string | undefined;
  isSubscribed: boolean;
  subscribedAt: number;
  /** The leading master's region. */
  homeRegion: string | undefined;
  /** Timestamp of the newest version issued. */
  versionMs: number;
}

export interface CheckState {
  verdict?: AdmissionVerdict;
  /** Infinite while the request is in flight. */
  askAtMs: number;
  /** The current convergence has needed the check. */
  isNeeded: boolean;
}

/** Entries to persist, and the actions to run afterwards. */
export interface StepOutput {
  readonly entries: readonly StateEntry[];
  readonly actions: readonly Action[];
}

/** Data derived from a running deployment. */
export interface DeploymentProgress {
  /** Index of the step that scales, restarts or stops each run spec. */
  readonly stepOf: ReadonlyMap<PathId, number>;
  /** Run specs that get a rolling update. */
  readonly restarted: ReadonlySet<PathId>;
  /** Run specs that the current step still waits for. */
  pending: Set<PathId>;
  /** For each run spec that runs on every agent: the agents whose old instance was killed before a new one was ready. */
  readonly vacated: Map<PathId, Set<string | undefined>>;
  /** For each run spec whose outgoing version fails too: that version's backoff, in steady time. */
  readonly repairDelays: Map<
    PathId,
    { readonly ms: number; readonly until: number; readonly failures: number }
  >;
  /** For each run spec whose repairs are pending. */
  readonly repairWaits: Map<PathId, RepairWait>;
  /** For each run spec on every agent: the vacated agents that the new version's constraints exclude. */
  readonly abandoned: Map<PathId, Set<string>>;
  /** The pending run specs that wait only for old instances to exit. The value says whether all new instances serve already. */
  readonly stopping: Map<PathId, boolean>;
  /** The run specs whose new version must not start, because its strategy does not let it run beside the old one. */
  readonly unmixed: Set<PathId>;
}

export interface RepairWait {
  /** `yielding`: the new version stops instances and launches none. `futile`: that has not made enough room. */
  readonly phase: "waiting" | "yielding" | "futile";
  readonly until: number;
}

export function newCore(random: Random, placement: Core["placement"]): Core {
  return {
    state: new MutableState(),
    random,
    placement,
    nowMs: 0,
    wallMs: 0,
    guard: (_name, work) => work(),
    updatedInstances: new Set(),
    entries: [],
    actions: [],
    parts: [],
    dirty: new Set(),
    unwrittenStarts: new Map(),
    nextTurnAt: Number.NEGATIVE_INFINITY,
    updateWindows: new Map(),
    repairCount: 0,
    delayedRepairs: new Set(),
    isPaced: false,
    timers: new TimerQueue(),
    launchQueue: new Map(),
    queuedRoles: new QueuedRoles(),
    queuedByNamespace: new Map(),
    namespaces: NO_NAMESPACES,
    readyCounts: new Map(),
    instancesByAgent: new Map(),
    expunged: new Map(),
    expungedOf: new Map(),
    agentAddresses: new Map(),
    autoscalers: new Map(),
    skips: new Map(),
    agents: new KnownAgents(),
    spreadWaits: new Map(),
    moves: new Map(),
    everyAgentSpecs: new Map(),
    vacancies: new Map(),
    replacementAgents: new Map(),
    checks: new Map(),
    progress: new Map(),
    deploymentOf: new Map(),
    releases: { awaitedBy: new Map(), pending: new Map(), commitAt: new Map() },
    servicePorts: new ServicePorts(),
    offerTallies: new OfferTallies(),
    offerControl: new OfferControl(["*"], {
      repeatMs: OFFER_TIMEOUT_MS,
      intervalMsMin: REVIVE_INTERVAL_MS_MIN,
    }),
    reconciler: new Reconciler(LAUNCH_CONFIRM_TIMEOUT_MS),
    orphanedVolumes: new Map(),
    lastCallAt: new Map(),
    setAsideAt: new Map(),
    notices: new Map(),
    windows: new Map(),
    maintenance: new Set(),
    draining: new Set(),
    handovers: new Map(),
    isSubscribed: false,
    subscribedAt: 0,
    homeRegion: undefined,
    versionMs: 0,
  };
}

/** The name has the version, so that a new definition or a deletion is not set aside with the old one. */
export function guardSpec<Value>(core: Core, specId: PathId, work: () => Value): Value | undefined {
  const version = core.state.specs.get(specId)?.definition.version;
  return core.guard(
    () => `service ${specId} (${version === undefined ? "deleted" : `version ${version}`})`,
    work,
  );
}

export function persist(core: Core, entry: StateEntry): void {
  core.entries.push(entry);
}

export function sendCall(core: Core, action: SchedulerAction): void {
  core.actions.push(action);
}

/** Runs `work` and returns its output instead of adding it to the current part. */
export function captureOutput(core: Core, work: () => void): StepOutput {
  const { entries, actions } = core;
  core.entries = [];
  core.actions = [];
  work();
  const output = { entries: core.entries, actions: core.actions };
  core.entries = entries;
  core.actions = actions;
  return output;
}

/** Closes a part that holds all output so far. */
export function endPart(core: Core): void {
  core.parts.push({ entries: core.entries, actions: core.actions });
  core.entries = [];
  core.actions = [];
}

export function emitEvent(core: Core, eventType: string, fields: Readonly<Record<string, unknown>>): void {
  const event: MarathonEvent = { ...fields, eventType, timestamp: formatTimestamp(core.wallMs) };
  core.actions.push({ kind: "event", event });
}

/** Returns a version newer than all earlier ones, even if the clock went backwards. */
export function newVersion(core: Core): string {
  core.versionMs = Math.max(core.wallMs, core.versionMs + 1);
  return formatTimestamp(core.versionMs);
}

export function snapshotOf({ state, offerTallies }: Core): ServicesState {
  return state.snapshot(offerTallies.statistics());
}

/** Records that an instance of the run spec needs an offer. */
export function requestOffers(core: Core, spec: RunSpec): void {
  core.offerControl.request(roleOf(spec));
}

export function instancesOf(core: Core, specId: PathId): readonly Instance[] {
  return core.state.listInstances(specId);
}

/** Returns the version of the run spec that the instance was created from. */
export function specOf(core: Core, { specId, specVersion }: Instance): RunSpec | undefined {
  return core.state.versions.get(specId)?.get(specVersion);
}

/** When the instance entered its condition, in steady time. */
export function steadySince(instance: Instance): number {
  return toSteady(instance, instance.since);
}

/** The end of the run spec's launch backoff in steady time, or 0. */
export function delayedUntil(core: Core, specId: PathId): number {
  const delay = core.state.delays.get(specId);
  return delay === undefined ? 0 : toSteady(delay, delay.until);
}

/** Adds a value to a multimap. `removeFrom` deletes sets that become empty. */
export function addTo<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  sets.getOrInsertComputed(key, () => new Set()).add(value);
}

export function removeFrom<Key, Value>(sets: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const existing = sets.get(key);
  if (existing?.delete(value) === true && existing.size === 0) sets.delete(key);
}

export function isAgentLeaving({ maintenance, draining }: Core, agentId: string): boolean {
  return maintenance.has(agentId) || draining.has(agentId);
}
