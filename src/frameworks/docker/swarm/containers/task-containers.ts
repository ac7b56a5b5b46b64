// The containers of services' tasks. They are derived from the apps' instances, and nothing about them is stored.
import { instancesOf } from "../../../services/public.ts";
import { containerEvent } from "../../core/events.ts";
import type { AgentSummary, Engine, ResolvedImage } from "../../engine.ts";
import { appAt } from "../app-state.ts";
import type { Service, TaskContainer, TaskContainers, TaskWatcher } from "../model.ts";
import { tasksOf } from "../tasks.ts";
import { containerOf } from "./convert.ts";

interface Entry {
  /** What the containers were derived from. The scheduler's records are immutable. */
  inputs: readonly unknown[];
  containers: readonly TaskContainer[];
  images: ReadonlyMap<string, ResolvedImage | undefined>;
  refreshed: Promise<void>;
}

export class ServiceContainers implements TaskContainers {
  readonly #engine: Engine;
  /** By namespace and service id. */
  readonly #entries = new Map<string, Map<string, Entry>>();
  readonly #byId = new Map<string, TaskContainer>();
  readonly #watchers: TaskWatcher[] = [];
  readonly #since: number;
  #agents:
    | { readonly listed: readonly AgentSummary[]; readonly byId: ReadonlyMap<string, AgentSummary> }
    | undefined;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#since = engine.clock.wallMs();
  }

  async list(namespace: string): Promise<readonly TaskContainer[]> {
    const { servicesApi, services } = this.#engine;
    if (servicesApi.services() !== undefined)
      await Promise.all(services.list(namespace).map((service) => this.refresh(service)));
    return this.known(namespace);
  }

  known(namespace: string): readonly TaskContainer[] {
    return [...(this.#entries.get(namespace)?.values() ?? [])].flatMap(({ containers }) => containers);
  }

  get(id: string): TaskContainer | undefined {
    return this.#byId.get(id);
  }

  watch(watcher: TaskWatcher): void {
    this.#watchers.push(watcher);
  }

  /** Callers pass the current state, so running the refreshes in order never returns to an older one. */
  refresh(service: Service): Promise<void> {
    const entries = this.#entries.getOrInsertComputed(service.namespace, () => new Map());
    const entry = entries.getOrInsert(service.id, {
      inputs: [],
      containers: [],
      images: new Map(),
      refreshed: Promise.resolve(),
    });
    // Without the masters, the containers stay as they were.
    entry.refreshed = entry.refreshed.then(() => this.#derive(service, entry)).catch(() => undefined);
    return entry.refreshed;
  }

  forget({ namespace, id }: Pick<Service, "namespace" | "id">): void {
    const entries = this.#entries.get(namespace);
    const entry = entries?.get(id);
    entries?.delete(id);
    if (entries?.size === 0) this.#entries.delete(namespace);
    if (entry !== undefined) this.#replace(entry, []);
  }

  async #derive(service: Service, entry: Entry): Promise<void> {
    const { agents, networks } = this.#engine;
    const { state, appId, namespace, id, index, app } = service;
    const instances = instancesOf(state, appId);
    const inputs = [index, app, state.lastFailures.get(appId), ...instances];
    if (inputs.length === entry.inputs.length && inputs.every((each, at) => each === entry.inputs[at]))
      return;
    const tasks = tasksOf(service).filter(({ taskId }) => taskId !== undefined);
    const imageOf = (version: string) => appAt(service, version).container?.docker?.image ?? "";
    const [listed, available, images] = await Promise.all([
      agents.list(),
      networks.list(namespace),
      this.#resolveImages(namespace, new Set(tasks.map(({ version }) => imageOf(version))), entry),
    ]);
    if (this.#entries.get(namespace)?.get(id) !== entry) return;
    const byId = this.#agentsById(listed);
    const containers = tasks.flatMap((task) => {
      const surroundings = { agent: byId.get(task.agentId ?? ""), networks: available };
      return containerOf(task, { ...surroundings, image: images.get(imageOf(task.version)) }) ?? [];
    });
    // The list of agents can be a few seconds old.
    const isComplete = tasks.every(({ live, agentId = "" }) => live === undefined || byId.has(agentId));
    Object.assign(entry, { inputs: isComplete ? inputs : [], images });
    this.#replace(entry, containers);
  }

  /** All services share one index of each listing. */
  #agentsById(listed: readonly AgentSummary[]): ReadonlyMap<string, AgentSummary> {
    if (this.#agents?.listed !== listed)
      this.#agents = { listed, byId: new Map(listed.map((each) => [each.id, each])) };
    return this.#agents.byId;
  }

  async #resolveImages(
    namespace: string,
    names: ReadonlySet<string>,
    { images }: Entry,
  ): Promise<Entry["images"]> {
    const resolve = async (name: string) =>
      images.has(name)
        ? images.get(name)
        : await this.#engine.images.resolve(namespace, name).catch(() => undefined);
    return new Map(await Promise.all([...names].map(async (name) => [name, await resolve(name)] as const)));
  }

  #replace(entry: Entry, containers: readonly TaskContainer[]): void {
    const before = new Map(entry.containers.map((each) => [each.id, each]));
    entry.containers = containers;
    for (const after of containers) {
      this.#byId.set(after.id, after);
      this.#report(before.get(after.id), after);
      before.delete(after.id);
    }
    for (const removed of before.values()) {
      this.#byId.delete(removed.id);
      this.#report(removed, undefined);
    }
  }

  #report(before: TaskContainer | undefined, after: TaskContainer | undefined): void {
    const container = after ?? before;
    if (container === undefined) return;
    const emit = (action: string, attributes = {}) =>
      this.#engine.events.emit(containerEvent(container, action, attributes));
    // An earlier leader has reported the older containers.
    const isNew = before === undefined && (container.startedAt ?? 0) >= this.#since;
    if (isNew) for (const action of ["create", "start"]) emit(action);
    if (
      after?.health !== undefined &&
      after.health.status !== "starting" &&
      after.health.status !== before?.health?.status
    )
      emit(`health_status: ${after.health.status}`);
    if ((isNew || before?.status === "running") && after?.status !== "running")
      emit("die", { exitCode: String(container.exitCode) });
    if (after === undefined) emit("destroy");
    for (const watcher of this.#watchers) watcher(before, after);
  }
}
