// The web UI's lists of services, jobs, volumes and waiting work, as tables of the debugger.
import { defineTable, type Tables, type Value } from "../../debugger/index.ts";
import { type Inflate, instancesBySpec } from "../../explain/stores/store-records.ts";
import type { ClusterState } from "../../state/model.ts";
import { type JobRow, jobRows } from "../views/jobs.ts";
import { volumeRows } from "../views/pool/volumes.ts";
import type { QueueRow } from "../views/queue/model.ts";
import { queueView } from "../views/queue/view.ts";
import { countHealthy, type ServiceRow, serviceIds, serviceRowReader } from "../views/services.ts";

export function viewTables(inflate: Inflate): Tables {
  return {
    services: services(inflate),
    jobs: jobs(inflate),
    volumes: volumes(inflate),
    queue: queue(inflate),
  };
}

/** A search reads one service after every entry, so a row and its diagnosis are computed only if they are needed. */
interface LazyService {
  readonly id: string;
  row(): ServiceRow | undefined;
  healthy(): number;
}

function* lazyServices(state: ClusterState, inflate: Inflate): Generator<LazyService> {
  const reader = once(() => serviceRowReader(state, inflate));
  const instances = once(() => instancesBySpec(state, inflate));
  for (const id of serviceIds(state, inflate))
    yield {
      id,
      row: once(() => reader()(id)),
      healthy: () => countHealthy(state, instances().get(id) ?? [], inflate),
    };
}

function services(inflate: Inflate) {
  const field =
    (name: Exclude<keyof ServiceRow, "canaries">) =>
    ({ row }: LazyService): Value =>
      row()?.[name] ?? null;
  return defineTable<LazyService>({
    singular: "service",
    states: ["running", "starting", "deploying", "waiting", "unhealthy", "failing", "stopped"],
    startedState: "running",
    items: (state) => lazyServices(state, inflate),
    names: ({ id }) => spellingsOf(id),
    columns: {
      name: ({ id }) => id.slice(1),
      state: field("state"),
      instances: field("wanted"),
      running: field("running"),
      healthy: ({ healthy }) => healthy(),
      unhealthy: field("unhealthy"),
      waiting: field("waiting"),
      cpus: field("cpus"),
      mem: field("mem"),
      role: field("role"),
      version: field("version"),
      cause: field("cause"),
      runs: field("runs"),
    },
  });
}

function jobs(inflate: Inflate) {
  return defineTable<JobRow>({
    singular: "job",
    states: ["running", "waiting", "succeeded", "failed", "stopped"],
    items: (state) => jobRows(state, inflate),
    names: ({ id, name }) => [id, ...spellingsOf(name)],
    columns: {
      name: ({ name }) => withoutSlash(name),
      state: ({ state }) => state,
      active: ({ active }) => active,
      succeeded: ({ succeeded }) => succeeded,
      failed: ({ failed }) => failed,
      cpus: ({ cpus }) => cpus,
      mem: ({ mem }) => mem,
      schedule: ({ when }) => when,
      runs: ({ runs }) => runs,
    },
  });
}

function volumes(inflate: Inflate) {
  return defineTable<ReturnType<typeof volumeRows>[number]>({
    singular: "volume",
    states: ["available", "unavailable", "lost"],
    items: (state) => volumeRows(state, inflate),
    names: ({ id, name }) => [id, ...spellingsOf(name)],
    columns: {
      name: ({ name }) => name,
      state: ({ state }) => state,
      agent: ({ agent }) => agent,
      size: ({ sizeMb }) => sizeMb,
      tasks: ({ tasks }) => tasks,
      moving_to: ({ movingTo }) => movingTo,
      reason: ({ reason }) => reason,
    },
  });
}

function queue(inflate: Inflate) {
  return defineTable<QueueRow>({
    singular: "queued",
    items: (state) => queueRows(state, inflate),
    names: ({ id, name, workload }) => [id ?? workload, workload, ...spellingsOf(name)],
    columns: {
      position: ({ position }) => position,
      name: ({ name }) => withoutSlash(name),
      kind: ({ kind }) => kind,
      role: ({ role }) => role,
      tasks: ({ count }) => count,
      cpus: ({ resources }) => resources.cpus ?? 0,
      mem: ({ resources }) => resources.mem ?? 0,
      gpus: ({ resources }) => resources.gpus ?? 0,
      /** Seconds. */
      wait: ({ waitMs }) => (waitMs === null ? null : waitMs / 1_000),
      reason: ({ reason }) => reason,
      message: ({ message }) => message,
    },
  });
}

function* queueRows(state: ClusterState, inflate: Inflate): Generator<QueueRow> {
  for (let offset = 0, total = 1; offset < total;) {
    const page = queueView(state, state.wall, { offset, limit: Infinity }, inflate);
    yield* page.rows;
    [offset, total] = [offset + page.rows.length, page.total];
  }
}

function withoutSlash(path: string): string {
  return path.replace(/^\//, "");
}

function spellingsOf(path: string): readonly string[] {
  const name = withoutSlash(path);
  return [name, `/${name}`];
}

function once<Result>(compute: () => Result): () => Result {
  let cached: { readonly result: Result } | undefined;
  return () => {
    cached ??= { result: compute() };
    return cached.result;
  };
}
