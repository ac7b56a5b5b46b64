// Compares two states object by object, and reports which objects were added, removed or changed.

import { maxOf } from "../../kernel/lists.ts";
import type { ClusterState } from "../../state/model.ts";
import { storeIdOf } from "../../state/stores.ts";
import { CLUSTER_VARIABLES, type Tables, type Value } from "./tables.ts";

export interface Difference {
  /** The object's kind: `task`, `agent`, `leader` and so on. */
  readonly what: string;
  /** Null for singletons such as the leader. */
  readonly id: string | null;
  readonly change: "came" | "went" | "changed";
  /** The changed columns by name. For an added or removed object, all of its columns. */
  readonly fields: Readonly<Record<string, { readonly from: Value; readonly to: Value }>>;
}

/** The compared columns of every object, by kind and ID. Unlike the state, it can be retained. */
export type StateSummary = ReadonlyMap<string, ObjectSummary>;

interface ObjectSummary {
  readonly what: string;
  readonly id: string | null;
  readonly fields: Readonly<Record<string, Value>>;
}

/** Usage columns are left out, because they only repeat the changes of tasks and offers. */
const COMPARED_COLUMNS: Readonly<Record<string, readonly string[]>> = {
  services: ["state", "instances", "running", "healthy", "cause"],
  jobs: ["state", "active", "succeeded", "failed"],
  volumes: ["state", "agent", "size", "moving_to"],
  queue: ["kind", "tasks", "reason"],
  agents: ["host", "state", "kept_out", "cpus", "mem", "disk", "gpus"],
  frameworks: ["name", "state", "roles", "suppressed"],
  tasks: ["state", "framework", "agent", "kill_asked"],
  roles: ["weight"],
};

export function summarizeState(state: ClusterState, tables: Tables): StateSummary {
  const summary = new Map<string, ObjectSummary>();
  for (const name of ["leader", "term", "format"])
    summary.set(name, { what: name, id: null, fields: { value: CLUSTER_VARIABLES[name]?.(state) ?? null } });
  for (const [name, columns] of Object.entries(COMPARED_COLUMNS)) {
    const table = tables[name];
    if (table === undefined) continue;
    // Rows can share a name, as the waiting runs of one job do.
    const counts = new Map<string, number>();
    for (const row of table.rows(state)) {
      const id = String(row.cell("id") ?? row.cell("name"));
      const fields = Object.fromEntries(columns.map((column) => [column, row.cell(column)]));
      if (row.cell("id") === null) counts.set(id, (counts.get(id) ?? 0) + 1);
      summary.set(`${table.singular} ${id} ${counts.get(id)}`, { what: table.singular, id, fields });
    }
  }
  for (const store of state.stores.all.values()) {
    const versions = [...store.entries.values()].map(({ version }) => version);
    const fields = { keys: versions.length, version: maxOf(versions, 0) };
    summary.set(`store ${storeIdOf(store)}`, { what: "store", id: store.name, fields });
  }
  const { size } = state.offers;
  return summary.set("offers", { what: "offers", id: null, fields: { value: size } });
}

export function diffSummaries(before: StateSummary, after: StateSummary): readonly Difference[] {
  const differences: Difference[] = [];
  for (const [key, { what, id, fields }] of after) {
    const old = before.get(key);
    const names = Object.keys(fields).filter((name) => old?.fields[name] !== fields[name]);
    if (names.length === 0) continue;
    const changes = names.map((name) => [
      name,
      { from: old?.fields[name] ?? null, to: fields[name] ?? null },
    ]);
    differences.push({
      what,
      id,
      change: old === undefined ? "came" : "changed",
      fields: Object.fromEntries(changes),
    });
  }
  for (const [key, { what, id, fields }] of before) {
    if (after.has(key)) continue;
    const oldFields = Object.entries(fields).map(([name, from]) => [name, { from, to: null }]);
    differences.push({ what, id, change: "went", fields: Object.fromEntries(oldFields) });
  }
  return differences;
}

/** `task pi-3: state running → failed` */
export function formatDifference({ what, id, change, fields }: Difference): string {
  const name = id === null ? what : `${what} ${id}`;
  if (change !== "changed") {
    const side = change === "came" ? "to" : "from";
    const parts = Object.entries(fields).flatMap(([field, value]) => {
      const cell = value[side];
      return cell === null || cell === false || cell === "" || cell === "no" ? [] : [`${field} ${cell}`];
    });
    return `${change === "came" ? "+" : "-"} ${name}: ${parts.join(", ")}`;
  }
  const parts = Object.entries(fields).map(([field, { from, to }]) => {
    const values = `${formatValue(from)} → ${formatValue(to)}`;
    return field === "value" ? values : `${field} ${values}`;
  });
  return `  ${name}: ${parts.join(", ")}`;
}

function formatValue(value: Value): string {
  return value === null || value === "" ? "none" : String(value);
}
