// The masters of a recorded moment: how many there were, and which of them were down.
import { conditionKey } from "../../state/health/conditions.ts";
import { laterEvents, type Recording } from "./recording.ts";

export interface RecordedMasters {
  readonly count: number;
  /** For each master that is down, the time from the moment until its return. Undefined if it does not return. */
  readonly downForMs: readonly (number | undefined)[];
  readonly note: string;
}

/** @param requested replaces the recorded number */
export function recordedMasters(recording: Recording, requested: number | undefined): RecordedMasters {
  const known = recording.voters.length;
  if (known === 0) {
    const count = requested ?? fewestMasters(recording);
    const note = `the log does not record the number of masters, so the fork has ${count}; the option "masters" sets it`;
    return { count, downForMs: [], note };
  }
  const had = `the cluster had ${known === 1 ? "1 master" : `${known} masters`}`;
  if (requested !== undefined && requested !== known)
    return { count: requested, downForMs: [], note: `${had}, but the fork has ${requested}, as requested` };
  // A majority has committed the entry, even if a condition has not been cleared yet.
  const downForMs = downTimes(recording).slice(0, (known - 1) >> 1);
  const down =
    downForMs.length === 0 ? "" : `; those that were down (${downForMs.length}) return only as recorded`;
  return { count: known, downForMs, note: `${had}, and so does the fork${down}` };
}

/** A fork must not survive a fault with masters that the cluster may not have had. */
function fewestMasters({ state, earlier, later }: Recording): number {
  const leaders = [...earlier, ...later].flatMap(({ events }) =>
    events.flatMap((event) => (event.kind === "LeaderElected" ? event.memberId : [])),
  );
  const others = new Set(leaders.filter((id) => id !== state.leader?.memberId));
  return 1 + 2 * Math.ceil(others.size / 2);
}

/** The longest come first. */
function downTimes(recording: Recording): RecordedMasters["downForMs"] {
  const cleared = [...laterEvents(recording)].flatMap(({ event, afterMs }) =>
    event.kind === "ConditionCleared" ? { key: conditionKey(event.condition), afterMs } : [],
  );
  return recording.voters
    .map((id) => conditionKey({ subject: "master", id, type: "down" }))
    .filter((key) => recording.state.conditions.has(key))
    .map((key) => cleared.find((each) => each.key === key)?.afterMs)
    .sort((a = 0, b = 0) => a - b)
    .reverse();
}
