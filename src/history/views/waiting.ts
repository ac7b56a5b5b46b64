// The view of pending workloads: their resource requests, and whether any agent can fit them.

import { type Minimum, scalarOf } from "../../allocator/index.ts";
import { causeLine } from "../../frameworks/diagnosis/text.ts";
import type { ClusterState, Framework } from "../../state/model.ts";
import { diagnosesOf } from "./diagnoses.ts";
import { jobRows } from "./jobs.ts";
import type { Inflate } from "./kept.ts";
import { serviceRows } from "./services.ts";

/** Amounts by resource name; empty if the framework has not declared a request. */
export type Needs = Readonly<Record<string, number>>;

export interface Waiting {
  readonly kind: "framework" | "service" | "job";
  readonly id: string;
  readonly name: string;
  /** The framework that receives the offers for this workload. */
  readonly frameworkId: string;
  readonly needs: Needs;
  readonly room: Room;
}

export type Waiter = Omit<Waiting, "room">;

/** Whether the request fits on any agent, considering only resource amounts. */
export type Room =
  | { readonly kind: "no-agents" }
  /** No agent has more than `largest` of the resource `name`, even without tasks. */
  | { readonly kind: "too-large"; readonly name: string; readonly wanted: number; readonly largest: number }
  /** No single agent has all of the requested resources. */
  | { readonly kind: "nowhere-together" }
  /** This many agents are large enough, but none has enough free resources. */
  | { readonly kind: "full"; readonly agents: number }
  /** This many agents have enough free resources, so something else blocks the placement. */
  | { readonly kind: "free"; readonly agents: number };

const MILLIS = 1_000;
const SHOWN_MAX = 20;
/** The framework names of the built-in schedulers. Their services and jobs are listed individually. */
export const KEEPERS = { service: "marathon", job: "jobs" } as const;

/** Returns the first rows and the total count. */
export function waitingView(state: ClusterState, inflate: Inflate) {
  const all = [...waiters(state, inflate)];
  const rows: readonly Waiting[] = all
    .slice(0, SHOWN_MAX)
    .map((each) => ({ ...each, room: roomFor(state, each.needs), causes: causesOf(state, each, inflate) }));
  return { total: all.length, rows };
}

function causesOf(state: ClusterState, { kind, name }: Waiter, inflate: Inflate): readonly string[] {
  if (kind === "framework") return [];
  return (
    diagnosesOf(state, name, inflate)
      .find((each) => each.kind === kind)
      ?.causes.map(causeLine) ?? []
  );
}

/**
 * Finds a pending service or job by name. It has no task yet that could identify it. Service IDs start with a slash.
 */
export function keptWaiter(state: ClusterState, name: string, inflate: Inflate): Waiter | null {
  const isMeant = (each: Waiter) => each.kind !== "framework" && [name, `/${name}`].includes(each.name);
  return [...waiters(state, inflate)].find(isMeant) ?? null;
}

/** Formats a request as a resource string: `cpus:1;mem:128`. */
export function needsText(needs: Needs): string {
  return Object.entries(needs)
    .map(([name, amount]) => `${name}:${amount}`)
    .join(";");
}

function* waiters(state: ClusterState, inflate: Inflate): Generator<Waiter> {
  for (const framework of state.frameworks.values()) {
    const { id, spec } = framework;
    if (!asksInVain(framework) || Object.values<string>(KEEPERS).includes(spec.name)) continue;
    const needs = needsOf(spec.minimums?.[0]?.minimum);
    if (Object.keys(needs).length === 0 && !hasNothing(state, framework)) continue;
    yield { kind: "framework", id, name: spec.name.replace(/^run /, ""), frameworkId: id, needs };
  }
  yield* waitingOf("service", serviceRows(state, inflate));
  yield* waitingOf("job", jobRows(state, inflate));
}

interface KeptRow {
  readonly id: string;
  readonly state: string;
  readonly cpus: number;
  readonly mem: number;
}

function* waitingOf(kind: "service" | "job", rows: Iterable<KeptRow>): Generator<Waiter> {
  for (const { id, state, cpus, mem } of rows)
    if (state === "waiting") yield { kind, id, name: id, frameworkId: KEEPERS[kind], needs: { cpus, mem } };
}

/** Whether the framework is connected and requests offers, but has none. */
export function asksInVain({ spec, connection, suppressedRoles, offers }: Framework): boolean {
  const asks = spec.roles.some((role) => !suppressedRoles.includes(role));
  return connection.kind === "connected" && asks && offers.size === 0;
}

/** Whether the framework has no tasks and no filters. A framework that declines offers is assumed to need nothing. */
function hasNothing({ allocator }: ClusterState, { id, tasks }: Framework): boolean {
  const clients = allocator.frameworks.get(id)?.clients.values() ?? [];
  return (
    tasks.size === 0 && [...clients].every((client) => allocator.clients.get(client)?.filtered.size === 0)
  );
}

export function needsOf(minimum: Minimum | undefined): Needs {
  const [first = {}] = minimum ?? [];
  return Object.fromEntries(Object.entries(first).map(([name, millis]) => [name, millis / MILLIS]));
}

export function roomFor({ allocator }: ClusterState, needs: Needs): Room {
  const wanted = Object.entries(needs).map(([name, amount]) => [name, amount * MILLIS] as const);
  const largest = new Map<string, number>();
  const counts = { agents: 0, able: 0, free: 0 };
  for (const { total, free, active } of allocator.agents.values()) {
    if (!active) continue;
    counts.agents += 1;
    const isAble = wanted.filter(([name, millis]) => {
      const has = scalarOf(total, name);
      largest.set(name, Math.max(largest.get(name) ?? 0, has));
      return has >= millis;
    });
    if (isAble.length < wanted.length) continue;
    counts.able += 1;
    if (free.length > 0 && wanted.every(([name, millis]) => scalarOf(free, name) >= millis)) counts.free += 1;
  }
  if (counts.agents === 0) return { kind: "no-agents" };
  if (counts.free > 0) return { kind: "free", agents: counts.free };
  if (counts.able > 0) return { kind: "full", agents: counts.able };
  const [name, millis] = wanted.find(([each, amount]) => (largest.get(each) ?? 0) < amount) ?? ["", 0];
  return name === ""
    ? { kind: "nowhere-together" }
    : { kind: "too-large", name, wanted: millis / MILLIS, largest: (largest.get(name) ?? 0) / MILLIS };
}
