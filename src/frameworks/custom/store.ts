// The layout of a user's framework in its store.
import type { StoreWrite } from "../runtime/store-writer.ts";
import type { StoreEntry } from "../sdk/index.ts";
import { MANAGED_JSON_CHARACTERS_MAX } from "./limits.ts";
import type { Progress, Step, StoredEntry, TaskRecord, WorkloadRecord } from "./model.ts";

function keyOf(entry: StoredEntry): string {
  if (entry.kind === "framework") return entry.kind;
  return entry.kind === "task" ? `task${entry.path}/${entry.index}` : entry.kind + entry.path;
}

export function encode(entry: StoredEntry): StoreWrite {
  const key = keyOf(entry);
  if (entry.value === undefined) return [key, undefined];
  // The space keeps `ConfigStore` from taking a user's field for a list of config files.
  const value = JSON.stringify(entry.value).replaceAll('"configs":[', '"configs": [');
  if (entry.kind === "framework") return [key, value];
  const { unreadyTasks }: Progress = entry.kind === "progress" ? entry.value : {};
  return [key, { value, declares: { paths: [entry.path], ...(unreadyTasks && { unreadyTasks }) } }];
}

export function decodeWorkloads(stored: readonly StoreEntry[]): Map<string, WorkloadRecord> {
  const entriesOf = (kind: StoredEntry["kind"]) =>
    stored
      .filter(({ key }) => key.startsWith(`${kind}/`))
      .map(({ key, value }) => ({ path: key.slice(kind.length), value: parseFrozen(value) }));
  const workloads = new Map<string, WorkloadRecord>();
  for (const { path, value } of entriesOf("workload"))
    workloads.set(path, { path, definition: value as never, progress: {}, tasks: new Map() });
  for (const { path, value } of entriesOf("progress")) {
    const workload = workloads.get(path);
    if (workload !== undefined) workload.progress = value as Progress;
  }
  for (const { path, value } of entriesOf("task")) {
    const task = value as TaskRecord;
    workloads.get(path.slice(0, path.lastIndexOf("/")))?.tasks.set(task.index, task);
  }
  return workloads;
}

/** Schedules a decision for the workload, at the end of the step. */
export function markChanged({ changed }: Step, path: string): Map<string, StoredEntry> {
  const entries = changed.get(path) ?? new Map();
  changed.set(path, entries);
  return entries;
}

export function save(step: Step, entry: StoredEntry): void {
  markChanged(step, entry.kind === "framework" ? "" : entry.path).set(keyOf(entry), entry);
}

export function saveTask(step: Step, { path, tasks }: WorkloadRecord, task: TaskRecord): void {
  tasks.set(task.index, task);
  save(step, { kind: "task", path, index: task.index, value: task });
}

/**
 * Returns a value as the next leader will read it, so that a core behaves the same before and after a failover.
 * @throws Error if it is too large
 */
export function asStored(value: unknown, name: string): unknown {
  const json = JSON.stringify(value);
  if (json.length > MANAGED_JSON_CHARACTERS_MAX)
    throw new Error(
      `the ${name} is longer than ${MANAGED_JSON_CHARACTERS_MAX} characters (MANAGED_JSON_CHARACTERS_MAX)`,
    );
  return parseFrozen(json);
}

/** A change in place would never reach the store, so it throws. */
function parseFrozen(json: string): unknown {
  return JSON.parse(json, (_, value) => Object.freeze(value));
}
