// What-if analysis: how a recorded log would have differed under another allocation policy. The recorded policy (the
// baseline) and the other policy are both simulated with the same workload, so that they are comparable. The gap
// between the baseline and the actual history shows how accurate the simulation is.
import { asMillis, type RoleName } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { Entry } from "../../state/codec.ts";
import type { Event, RoleQuota, RoleWeight } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { type Policy, policyChanges, type RecordedPolicy, recordedSettings } from "../../state/policy.ts";
import { shownAt } from "../../state/shown-times.ts";
import { stateOf } from "../replay.ts";
import { simulate } from "./arm.ts";
import type { Figures, OfferNote, Run } from "./figures.ts";
import { EVENTS_MAX } from "./limits.ts";
import { type OfferDifferences, offersThatDiffer } from "./offers-that-differ.ts";
import { record } from "./recording.ts";

export interface OtherPolicy {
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
  readonly recorded: Figures;
  readonly baseline: Figures;
  readonly other: Figures;
  /** Compares the offers of the two simulated runs. */
  readonly offers: OfferDifferences;
}

/** The requested policy, in serializable form. */
export interface ReportedPolicy extends Pick<OtherPolicy, "plain" | "weights" | "quotas"> {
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
  policy: OtherPolicy,
): Generator<Progress, Result<WhatifReport, string>> {
  const problem = problemOf(snapshot, entries, policy);
  if (problem !== null) return err(problem);
  const start = fresh(snapshot);
  const clocks = { time: start.time, wall: start.wall };
  const total = Math.max(1, entries.length);
  const recording = yield* staged("recording", total, record(start, entries));
  const span = Math.max(1, recording.until - recording.from);
  const same = simulate(fresh(snapshot), recording, [], (event) => event);
  const baseline = yield* staged("recorded policy", span, same);
  const state = fresh(snapshot);
  const changed = simulate(state, recording, policyEvents(state, policy), (event) =>
    overridden(event, policy),
  );
  const other = yield* staged("other policy", span, changed);
  return ok({
    from: shownAt(clocks, recording.from),
    until: shownAt(clocks, recording.until),
    policy: recordable(policy),
    recorded: recording.run.figures,
    baseline: baseline.figures,
    other: other.figures,
    offers: offersThatDiffer(shownNotes(clocks, baseline), shownNotes(clocks, other)),
  });
}

/** Converts offer times from the cluster clock, on which the simulation runs, to wall-clock time. */
function shownNotes(clocks: Pick<ClusterState, "time" | "wall">, { offers }: Run): readonly OfferNote[] {
  return offers.map((note) => ({ ...note, at: shownAt(clocks, asMillis(note.at)) }));
}

function* staged<Value>(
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

function recordable({ plain, weights, quotas, settings }: OtherPolicy): ReportedPolicy {
  return { plain, weights, quotas, settings: recordedSettings(settings) };
}

function fresh(snapshot: Uint8Array): ClusterState {
  const state = stateOf(snapshot);
  if (!state.ok) throw new Error(state.error.message);
  return state.value;
}

function problemOf(snapshot: Uint8Array, entries: readonly Entry[], policy: OtherPolicy): string | null {
  const state = stateOf(snapshot);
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
  { plain, settings, weights, quotas }: OtherPolicy,
): readonly Event[] {
  const ones = plain ? [...state.weights.keys()].map((role) => ({ role, weightMillis: 1_000 })) : [];
  const none = plain ? [...state.allocator.quotas.keys()].map((role) => ({ role, quota: null })) : [];
  const events: Event[] = [];
  if (ones.length + weights.length > 0)
    events.push({ kind: "WeightsUpdated", weights: [...ones, ...weights] });
  if (none.length + quotas.length > 0) events.push({ kind: "QuotasUpdated", quotas: [...none, ...quotas] });
  const changes = policyChanges(state.policy, { ...state.policy, ...settings });
  if (Object.keys(changes).length > 0) events.push({ kind: "PolicyChanged", changes });
  return events;
}

/** Removes from a recorded change the roles and settings that the other policy overrides. */
function overridden(event: Event, { plain, settings, weights, quotas }: OtherPolicy): Event | null {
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
