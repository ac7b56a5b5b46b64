// The global search: finds objects of every kind by a substring of their name or ID.

import type { ClusterState } from "../../state/model.ts";
import { canViewRole } from "../../state/visibility/hidden-roles.ts";
import { jobRows } from "./jobs.ts";
import { serviceRows } from "./services.ts";
import type { Inflate } from "./store-records.ts";
import { taskTitle } from "./tasks.ts";

export interface SearchHit {
  readonly kind: "service" | "job" | "framework" | "agent" | "role" | "task";
  readonly id: string;
  readonly name: string;
  readonly state: string | null;
  /** Set for tasks, because task IDs are unique only within a framework. */
  readonly frameworkId?: string;
}

/** The number of results per kind. */
const HITS_PER_KIND_MAX = 5;

export function searchObjects(state: ClusterState, text: string, inflate: Inflate): readonly SearchHit[] {
  const term = text.trim().toLowerCase();
  if (term === "") return [];
  const kinds = [services, jobs, frameworks, agents, roles, tasks];
  return kinds.flatMap((all) => bestMatches(all(state, inflate), term));
}

/** Prefix matches come before other substring matches. */
function bestMatches(all: Iterable<SearchHit>, term: string): readonly SearchHit[] {
  const prefixMatches: SearchHit[] = [];
  const otherMatches: SearchHit[] = [];
  for (const candidate of all) {
    const names = [candidate.name.toLowerCase().replace(/^\//, ""), candidate.id.toLowerCase()];
    if (names.some((name) => name.startsWith(term))) prefixMatches.push(candidate);
    else if (otherMatches.length < HITS_PER_KIND_MAX && names.some((name) => name.includes(term)))
      otherMatches.push(candidate);
    if (prefixMatches.length === HITS_PER_KIND_MAX) break;
  }
  return [...prefixMatches, ...otherMatches].slice(0, HITS_PER_KIND_MAX);
}

function* services(state: ClusterState, inflate: Inflate): Generator<SearchHit> {
  for (const row of serviceRows(state, inflate))
    yield { kind: "service", id: row.id, name: row.id, state: row.state };
}

function* jobs(state: ClusterState, inflate: Inflate): Generator<SearchHit> {
  for (const row of jobRows(state, inflate))
    yield { kind: "job", id: row.id, name: row.id, state: row.state };
}

function* frameworks({ frameworks: all, completedFrameworks }: ClusterState): Generator<SearchHit> {
  for (const { id, spec, connection } of [...all.values(), ...completedFrameworks.values()])
    yield { kind: "framework", id, name: spec.name, state: connection.kind };
}

function* agents({ agents: all }: ClusterState): Generator<SearchHit> {
  for (const { id, spec, connection } of all.values())
    yield { kind: "agent", id, name: `${spec.hostname}:${spec.port}`, state: connection.kind };
}

function* roles(state: ClusterState): Generator<SearchHit> {
  for (const name of state.allocator.roles.keys())
    if (canViewRole(state, name)) yield { kind: "role", id: name, name, state: null };
}

function* tasks(state: ClusterState): Generator<SearchHit> {
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()]) {
    const { id: frameworkId } = framework;
    for (const list of [framework.tasks.values(), framework.completedTasks.toReversed()])
      for (const task of list)
        yield { kind: "task", id: task.id, name: taskTitle(framework, task), state: task.state, frameworkId };
  }
}
