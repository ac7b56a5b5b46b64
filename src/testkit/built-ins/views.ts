// What a test sees of services, jobs, volumes and the queue: the web UI's views of the masters' state. They need no running
// services process.

import { inflateValue as inflate } from "../../api/store/inflate.ts";
import { reportLines } from "../../explain/causes/format.ts";
import { readRecord, readRecords } from "../../explain/stores/store-records.ts";
import { ConfigStore, configKeysIn, hasConfigs } from "../../frameworks/runtime/config-store.ts";
import { type Outcome, outcomeOf } from "../../frameworks/services/core/deployments/outcomes.ts";
import { isServing } from "../../frameworks/services/core/instances/serving.ts";
import { versionOf } from "../../frameworks/services/core/run-spec.ts";
import type { Instance, RunSpec } from "../../frameworks/services/model.ts";
import type { StoredDeployment } from "../../frameworks/services/store/records.ts";
import { absolutePath } from "../../frameworks/shared/definitions/paths.ts";
import { diagnoseByName, queueView } from "../../history/index.ts";
import { jobRows } from "../../history/views/jobs.ts";
import { serviceRows } from "../../history/views/services.ts";
import { jobIdIn } from "../../kernel/built-in/task-ids.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import type { ClusterState } from "../../state/model.ts";
import { suggest } from "../options.ts";
import type { ClusterWorld } from "../world.ts";
import type { JobView, QueueView, ServiceView, VolumeView } from "./types.ts";

export class WorkloadViews {
  /** The services that the test has looked at since this set was cleared. */
  readonly viewed = new Set<string>();
  readonly #world: ClusterWorld;
  readonly #services = cached(readServices);
  readonly #jobs = cached(readJobs);
  readonly #deploying = cached(readDeploying);

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  /** The scheduler learns late that a machine is lost, so the containers decide which instances count. */
  service(name: string): ServiceView {
    const { probes } = this.#world;
    const path = absolutePath(name.trim());
    const all = this.#services(this.#world.state());
    const { row, instances, definition } = all.get(path) ?? notFound("service", path, [...all.keys()]);
    const running = instances.filter(({ taskIds }) => taskIds.some((id) => probes.isRunning(id)));
    const healthy = running.filter(
      (each) => each.isServing && each.taskIds.every((id) => probes.isServing(id)),
    );
    this.viewed.add(path);
    return {
      path,
      state: row.state,
      instances: row.wanted,
      running: running.length,
      healthy: healthy.length,
      waiting: row.waiting,
      deploying: this.deploymentOf(path) !== undefined,
      canaries: healthy.filter(({ id }) => row.canaries?.instances.includes(id)).length,
      paused: this.deploymentOf(path)?.pausedAt !== undefined,
      agents: running.map(({ agent }) => agent).sort(),
      members: instances
        .flatMap((each) =>
          each.member === undefined
            ? []
            : { number: each.member, agent: each.agent, healthy: healthy.includes(each) },
        )
        .sort((a, b) => a.number - b.number),
      definition,
    };
  }

  deploymentOf(path: string): StoredDeployment | undefined {
    return this.#deploying(this.#world.state()).get(path);
  }

  /** Undefined if the service does not exist. */
  desiredVersionOf(path: string): string | undefined {
    return readRecord(this.#world.state(), "marathon", `wanted/${path}`, inflate);
  }

  outcomeOf(path: string, version: string): Outcome | undefined {
    const specAt = (each: string) =>
      readRecord(this.#world.state(), "marathon", `spec/${path}@${each}`, inflate);
    const [sent, deployment] = [specAt(version), this.deploymentOf(path)];
    const runningOf = (spec: RunSpec) =>
      deployment?.after[path] === versionOf(spec) ? deployment.id : undefined;
    return sent && outcomeOf(sent, specAt, runningOf);
  }

  job(name: string): JobView {
    const all = this.#jobs(this.#world.state());
    return (
      all.get(jobIdIn(name.trim())) ??
      notFound(
        "job",
        name,
        [...all.values()].map(({ path }) => path),
      )
    );
  }

  queue(): readonly QueueView[] {
    const { rows } = queueView(
      this.#world.state(),
      this.#wallMs(),
      { limit: Number.MAX_SAFE_INTEGER },
      inflate,
    );
    return rows.map(({ kind, name, count, message }) => ({ kind, name, count, reason: message }));
  }

  volumes(): readonly VolumeView[] {
    return [...this.#world.state().namedVolumes.values()].map(({ name, hostname }) => ({
      name,
      agent: hostname,
    }));
  }

  /** Returns the lines that `tepui why` prints for a service, a job or a group; none for any other name. */
  diagnose(name: string): readonly string[] {
    for (const candidate of [name, jobIdIn(name), `${name}/`]) {
      const found = diagnoseByName(this.#world.state(), candidate, inflate, this.#wallMs());
      if (found.length > 0) return found.flatMap((each) => reportLines(each));
    }
    return [];
  }

  why(name: string): string {
    const lines = this.diagnose(name.trim());
    if (lines.length > 0) return lines.join("\n");
    const state = this.#world.state();
    const jobs = [...this.#jobs(state).values()].map(({ path }) => path);
    return notFound("service or job", name, [...this.#services(state).keys(), ...jobs]);
  }

  #wallMs(): number {
    return this.#world.operator.connection.platform.clock.wallMs();
  }
}

function notFound(kind: string, name: string, known: readonly string[]): never {
  throw new Error(`there is no ${kind} "${name}"${suggest(name, known) || "; cluster.apply() creates one"}`);
}

/** A condition is evaluated far more often than the state changes. */
function cached<Value>(read: (state: ClusterState) => Value): (state: ClusterState) => Value {
  let last: { state: ClusterState; eventCount: number; value: Value } | undefined;
  return (state) => {
    if (last?.state !== state || last.eventCount !== state.eventCount)
      last = { state, eventCount: state.eventCount, value: read(state) };
    return last.value;
  };
}

function readServices(state: ClusterState) {
  const specOf = (id: string, version: string) =>
    readRecord(state, "marathon", `spec/${id}@${version}`, inflate);
  const byService = Map.groupBy(
    readRecords(state, "marathon", "instance/", inflate),
    ([, { specId }]) => specId,
  );
  const describe = (instance: Instance) => {
    const spec = specOf(instance.specId, instance.specVersion);
    // A container of a pod may finish while the others keep serving.
    const tasks = Object.values(instance.tasks).filter((task) => task.state !== "TASK_FINISHED");
    return {
      id: instance.id,
      member: instance.member?.number,
      agent: instance.place?.host ?? "",
      taskIds: tasks.map(({ id }) => id),
      isServing: spec === undefined || isServing(spec, instance),
    };
  };
  return new Map(
    [...serviceRows(state, inflate)].map((row) => {
      const instances = (byService.get(row.id) ?? []).map(([, instance]) => describe(instance));
      // Without its version, a changed copy of the definition can be applied.
      const {
        version: _,
        versionInfo: __,
        ...definition
      } = { version: undefined, versionInfo: undefined, ...specOf(row.id, row.version)?.definition };
      return [row.id, { row, instances, definition: withConfigContents(state, definition) }] as const;
    }),
  );
}

/** A stored definition has only the keys of its config files. */
function withConfigContents<Definition>(state: ClusterState, definition: Definition): Definition {
  const value = JSON.stringify(definition);
  if (!hasConfigs(value)) return definition;
  const stored = findBuiltInStore(state, "marathon")?.entries;
  const files = configKeysIn(value).map((key) => ({ key, value: stored?.get(key)?.value ?? "", version: 0 }));
  const [inlined] = new ConfigStore([{ key: "definition", value, version: 0 }, ...files]).entries;
  return JSON.parse(inlined?.value ?? value);
}

function readDeploying(state: ClusterState): ReadonlyMap<string, StoredDeployment> {
  const deployments = [...readRecords(state, "marathon", "deployment/", inflate)];
  return new Map(
    deployments.flatMap(([, each]) => each.steps.flat().map(({ specId }) => [specId, each] as const)),
  );
}

function readJobs(state: ClusterState): ReadonlyMap<string, JobView> {
  return new Map(
    [...jobRows(state, inflate)].map(({ id, name, state: jobState, active, succeeded, failed }) => [
      id,
      { path: name, state: jobState, active, succeeded, failed },
    ]),
  );
}
