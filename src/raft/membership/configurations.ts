// The history of configurations in the retained log. A configuration takes effect when its entry is appended (Raft
// paper, section 6), and reverts if the entry is truncated. A snapshot stores the configuration at its own index, which
// may not be the newest.
import { assert, assertDefined } from "../../kernel/assert.ts";
import type { LogIndex } from "../../kernel/ids.ts";
import type { RaftState } from "../state.ts";
import { type Entry, isMembershipEntry, type Membership } from "../types.ts";
import { type Configuration, configurationsIn } from "./membership-entry.ts";

/** The current configuration. */
export function currentConfiguration(state: RaftState): Configuration {
  return assertDefined(state.configurations.at(-1), "the configuration history must not be empty");
}

/** True while the newest configuration is not known to be committed. */
export function hasUncommittedConfiguration(state: RaftState): boolean {
  return currentConfiguration(state).index > state.commit;
}

/** Returns the membership at an index, which must not precede the base of the retained log. */
export function membershipAt(state: RaftState, index: LogIndex): Membership {
  const found = state.configurations.findLast((configuration) => configuration.index <= index);
  return assertDefined(found, "no membership is known for this index", { index }).membership;
}

/** Returns the previous membership, if it is still retained. */
export function previousMembership(state: RaftState): Membership | null {
  return state.configurations.at(-2)?.membership ?? null;
}

export function trackAppended(state: RaftState, entries: readonly Entry[]): void {
  if (!entries.some(isMembershipEntry)) return;
  const added = configurationsIn(entries);
  setConfigurations(state, [...state.configurations, ...added]);
}

export function trackTruncated(state: RaftState, first: LogIndex): void {
  if (currentConfiguration(state).index < first) return;
  setConfigurations(
    state,
    state.configurations.filter(({ index }) => index < first),
  );
}

/** Forgets the configurations that were replaced at or before the new base of the log. */
export function trackCompacted(state: RaftState, base: LogIndex): void {
  const position = state.configurations.findLastIndex(({ index }) => index <= base);
  if (position > 0) setConfigurations(state, state.configurations.slice(position));
}

export function setConfigurations(state: RaftState, configurations: readonly Configuration[]): void {
  assert(configurations.length > 0, "the configuration history must not be empty");
  state.configurations = configurations;
  state.membership = currentConfiguration(state).membership;
}
