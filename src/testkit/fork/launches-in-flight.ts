// The services and the jobs store a launch before they send it. A fork between those two entries would lose the launch, which
// fails a job that has no retries.
import { applyEntry } from "../../debugger/index.ts";
import type { IndexedEntry } from "../../debugger/session/debug-log.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";

/**
 * Applies entries until the services and the jobs hold no offer that they are about to accept. Never passes a change of a
 * definition, because a test may want the moment just before it.
 * @param next the entries that follow the state
 * @returns how many of them were applied
 */
export function completeLaunches(state: ClusterState, next: readonly IndexedEntry[]): number {
  let applied = 0;
  for (const [at, { content }] of next.entries()) {
    if (content.events.some(changesDefinition)) break;
    if (!content.events.some((event) => acceptsHeldOffer(state, event))) continue;
    for (const entry of next.slice(applied, at + 1)) applyEntry(state, entry.content);
    applied = at + 1;
  }
  return applied;
}

function acceptsHeldOffer({ frameworks, offers }: ClusterState, event: Event): boolean {
  if (event.kind !== "OffersAccepted") return false;
  const { workloads } = workloadsOf(frameworks.get(event.frameworkId)?.spec);
  return workloads !== undefined && event.offerIds.some((id) => offers.has(id));
}

function changesDefinition(event: Event): boolean {
  if (event.kind !== "StoreChanged") return false;
  const keys = [...event.put.map(({ key }) => key), ...event.deleted];
  return (
    event.onBehalfOf !== undefined || keys.some((key) => key.startsWith("wanted/") || key.startsWith("job/"))
  );
}
