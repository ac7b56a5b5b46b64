// Links a filtered state to the whole one. Lending and victim selection depend on all tasks, so their explanations are
// computed on the whole state, and then reduced to what the user may view.
import type { FrameworkId } from "../../kernel/ids.ts";
import type { ClusterState } from "../model.ts";

/** Waiting work, or the work for which a task was preempted. */
export interface NamedWork {
  readonly frameworkId: FrameworkId;
  readonly role: string;
  readonly name: string;
}

interface Origin {
  readonly state: ClusterState;
  readonly canViewWork: (work: NamedWork) => boolean;
  /** Without it, the user may view none. */
  readonly canViewSecret?: (path: string) => boolean;
}

/** A symbol, so that no serialization of a filtered state includes the whole one. */
const ORIGIN = Symbol("origin");

type LinkedState = ClusterState & { readonly [ORIGIN]?: Origin };

export function withOrigin(filtered: ClusterState, origin: Origin): ClusterState {
  const linked: LinkedState = { ...filtered, [ORIGIN]: origin };
  return linked;
}

export function unfilteredState(state: ClusterState): ClusterState {
  return (state as LinkedState)[ORIGIN]?.state ?? state;
}

export function canViewWork(state: ClusterState, work: NamedWork): boolean {
  return (state as LinkedState)[ORIGIN]?.canViewWork(work) ?? true;
}

export function canViewSecret(state: ClusterState, path: string): boolean {
  const origin = (state as LinkedState)[ORIGIN];
  return origin === undefined || origin.canViewSecret?.(path) === true;
}
