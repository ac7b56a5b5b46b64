// The global search: finds objects of every kind by a substring of their name or ID.
import type { ClusterState } from "../../state/model.ts";
import { jobRows } from "./jobs.ts";
import type { Inflate } from "./kept.ts";
import { serviceRows } from "./services.ts";

export interface Found {
  readonly kind: "service" | "job" | "framework" | "agent" | "role" | "task";
  readonly id: string;
  readonly name: string;
  readonly state: string | null;
  /** Set for tasks, because task IDs are unique only within a framework. */
  readonly frameworkId?: string;
}

/** The number of results per kind. */
const FOUND_MAX = 5;

export function find(state: ClusterState, text: string, inflate: Inflate): readonly Found[] {
  const word = text.trim().toLowerCase();
  if (word === "") return [];
  const kinds = [services, jobs, frameworks, agents, roles, tasks];
  return kinds.flatMap((all) => first(all(state, inflate), word));
}

/** Prefix matches come before other substring matches. */
function first(all: Iterable<Found>, word: string): readonly Found[] {
  const begin: Found[] = [];
  const hold: Found[] = [];
  for (const each of all) {
    const names = [each.name.toLowerCase().replace(/^\//, ""), each.id.toLowerCase()];
    if (names.some((name) => name.startsWith(word))) begin.push(each);
    else if (hold.length < FOUND_MAX && names.some((name) => name.includes(word))) hold.push(each);
    if (begin.length === FOUND_MAX) break;
  }
  return [...begin, ...hold].slice(0, FOUND_MAX);
}

function* services(state: ClusterState, inflate: Inflate): Generator<Found> {
  for (const row of serviceRows(state, inflate))
    yield { kind: "service", id: row.id, name: row.id, state: row.state };
}

function* jobs(state: ClusterState, inflate: Inflate): Generator<Found> {
  for (const row of jobRows(state, inflate))
    yield { kind: "job", id: row.id, name: row.id, state: row.state };
}

function* frameworks({ frameworks: all, completedFrameworks }: ClusterState): Generator<Found> {
  for (const { id, spec, connection } of [...all.values(), ...completedFrameworks.values()])
    yield { kind: "framework", id, name: spec.name, state: connection.kind };
}

function* agents({ agents: all }: ClusterState): Generator<Found> {
  for (const { id, spec, connection } of all.values())
    yield { kind: "agent", id, name: `${spec.hostname}:${spec.port}`, state: connection.kind };
}

function* roles({ allocator }: ClusterState): Generator<Found> {
  for (const name of allocator.roles.keys()) yield { kind: "role", id: name, name, state: null };
}

function* tasks(state: ClusterState): Generator<Found> {
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()]) {
    const { id: frameworkId } = framework;
    for (const { id, state: name } of framework.tasks.values())
      yield { kind: "task", id, name: id, state: name, frameworkId };
    for (const { id, state: name } of framework.completedTasks.toReversed())
      yield { kind: "task", id, name: id, state: name, frameworkId };
  }
}
