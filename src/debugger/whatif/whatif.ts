// What-if analysis: how a recorded log would have differed under another allocation policy. The recorded policy (the
// baseline) and the other policy are both simulated with the same workload, so that they are comparable. The gap
// between the baseline and the actual history shows how accurate the simulation is.
import { asMillis, type RoleName } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { Entry } from "../../state/codec.ts";
import type { Event, RoleQuota, RoleWeight } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { type Policy, policyChanges, type RecordedPolicy, recordedSettings } from "../../state/policy.ts";
import { toWallTime } from "../../state/wall-time.ts";
import { stateFromSnapshot } from "../replay.ts";
import { EVENTS_MAX } from "./limits.ts";
import { diffOffers, type OfferDifferences } from "./offer-diff.ts";
import { record } from "./recording.ts";
import { simulate } from "./simulator.ts";
import type { OfferRecord, RunResult, RunStats } from "./stats.ts";

export interface PolicyOverride {
  /** Ignores the recorded weights and quotas: all weights are 1, and there are no guarantees or limits. */
  readonly plain: boolean;
  /** Settings that override the recorded ones for the whole run. */
  readonly settings: Partial<Policy>;
  readonly weights: readonly RoleWeight[];
  readonly quotas: readonly RoleQuota[];
}

export interface WhatifReport {
  /** Milliseconds since the epoch. */
  readonly from: number;
  readonly until: number;
  readonly policy: ReportedPolicy;
  /** False if the log is too old to record demand, so that tasks that never ran are missing. */
  readonly recordsDemand: boolean;
  readonly recorded: RunStats;
  readonly baseline: RunStats;
  readonly other: RunStats;
  /** Compares the offers of the two simulated runs. */
  readonly offers: OfferDifferences;
}

/** The requested policy, in serializable form. */
export interface ReportedPolicy extends Pick<PolicyOverride, "plain" | "weights" | "quotas"> {
  readonly settings: RecordedPolicy;
}

export interface Progress {
  readonly stage: "recording" | "recorded policy" | "other policy";
  readonly done: number;
  readonly total: number;
}

/**
 * @param snapshot the encoded state before the first entry
 * @returns the report, or an error message
 */
export function* whatif(
  snapshot: Uint8Array,
  entries: readonly Entry[],
  policy: PolicyOverride,
): Generator<Progress, Result<WhatifReport, string>> {
  const error = validateInput(snapshot, entries, policy);
  if (error !== null) return err(error);
  const start = restoreState(snapshot);
  const clocks = { time: start.time, wall: start.wall };
  const total = Math.max(1, entries.length);
  const recording = yield* withProgress("recording", total, record(start, entries));
  const span = Math.max(1, recording.until - recording.from);
  const baselineRun = simulate(restoreState(snapshot), recording, [], (event) => event);
  const baseline = yield* withProgress("recorded policy", span, baselineRun);
  const state = restoreState(snapshot);
  const otherRun = simulate(state, recording, policyEvents(state, policy), (event) =>
    applyOverride(event, policy),
  );
  const other = yield* withProgress("other policy", span, otherRun);
  return ok({
    from: toWallTime(clocks, recording.from),
    until: toWallTime(clocks, recording.until),
    policy: toReportedPolicy(policy),
    recordsDemand: recording.recordsDemand,
    recorded: recording.run.stats,
    baseline: baseline.stats,
    other: other.stats,
    offers: diffOffers(toWallClockOffers(clocks, baseline), toWallClockOffers(clocks, other)),
  });
}

/** Converts offer times from the cluster clock, on which the simulation runs, to wall-clock time. */
function toWallClockOffers(
  clocks: Pick<ClusterState, "time" | "wall">,
  { offers }: RunResult,
): readonly OfferRecord[] {
  return offers.map((offer) => ({ ...offer, at: toWallTime(clocks, asMillis(offer.at)) }));
}

function* withProgress<Value>(
  stage: Progress["stage"],
  total: number,
  work: Generator<number, Value>,
): Generator<Progress, Value> {
  for (;;) {
    const next = work.next();
    if (next.done === true) return next.value;
    yield { stage, done: Math.min(total, Math.max(0, next.value)), total };
  }
}

function toReportedPolicy({ plain, weights, quotas, settings }: PolicyOverride): ReportedPolicy {
  return { plain, weights, quotas, settings: recordedSettings(settings) };
}

function restoreState(snapshot: Uint8Array): ClusterState {
  const state = stateFromSnapshot(snapshot);
  if (!state.ok) throw new Error(state.error.message);
  return state.value;
}

function validateInput(
  snapshot: Uint8Array,
  entries: readonly Entry[],
  policy: PolicyOverride,
): string | null {
  const state = stateFromSnapshot(snapshot);
  if (!state.ok) return `cannot decode the state: ${state.error.message}`;
  const events = entries.reduce((sum, entry) => sum + entry.events.length, 0);
  if (events > EVENTS_MAX)
    return `${events} events exceed the limit of ${EVENTS_MAX}; narrow the range with --from or --to`;
  const known = rolesOf(state.value, entries);
  const named = [...policy.weights, ...policy.quotas].map(({ role }) => role);
  const unknown = named.find((role) => !isKnown(role, known));
  if (unknown === undefined) return null;
  const names = known.size === 0 ? "none" : [...known].sort().slice(0, 20).join(", ");
  return `no framework has the role "${unknown}" in this part of the log; known roles: ${names}`;
}

function rolesOf(state: ClusterState, entries: readonly Entry[]): ReadonlySet<string> {
  const roles = new Set<string>();
  for (const { spec } of state.frameworks.values()) for (const role of spec.roles) roles.add(role);
  for (const { events } of entries)
    for (const event of events)
      if (event.kind === "FrameworkSubscribed" || event.kind === "FrameworkUpdated")
        for (const role of event.spec.roles) roles.add(role);
  return roles;
}

/** Whether the role is known, or is an ancestor of a known role. */
function isKnown(role: RoleName, known: ReadonlySet<string>): boolean {
  return known.has(role) || [...known].some((each) => each.startsWith(`${role}/`));
}

function policyEvents(
  state: ClusterState,
  { plain, settings, weights, quotas }: PolicyOverride,
): readonly Event[] {
  const weightResets = plain ? [...state.weights.keys()].map((role) => ({ role, weightMillis: 1_000 })) : [];
  const quotaResets = plain ? [...state.allocator.quotas.keys()].map((role) => ({ role, quota: null })) : [];
  const events: Event[] = [];
  if (weightResets.length + weights.length > 0)
    events.push({ kind: "WeightsUpdated", weights: [...weightResets, ...weights] });
  if (quotaResets.length + quotas.length > 0)
    events.push({ kind: "QuotasUpdated", quotas: [...quotaResets, ...quotas] });
  const changes = policyChanges(state.policy, { ...state.policy, ...settings });
  if (Object.keys(changes).length > 0) events.push({ kind: "PolicyChanged", changes });
  return events;
}

/** Removes from a recorded change the roles and settings that the other policy overrides. */
function applyOverride(event: Event, { plain, settings, weights, quotas }: PolicyOverride): Event | null {
  if (event.kind === "WeightsUpdated") {
    const rest = event.weights.filter(({ role }) => !plain && !weights.some((each) => each.role === role));
    return rest.length === 0 ? null : { ...event, weights: rest };
  }
  if (event.kind === "QuotasUpdated") {
    const rest = event.quotas.filter(({ role }) => !plain && !quotas.some((each) => each.role === role));
    return rest.length === 0 ? null : { ...event, quotas: rest };
  }
  if (event.kind === "PolicyChanged") {
    const rest = Object.entries(event.changes).filter(([name]) => !Object.hasOwn(settings, name));
    return rest.length === 0 ? null : { ...event, changes: Object.fromEntries(rest) as RecordedPolicy };
  }
  return event;
}
