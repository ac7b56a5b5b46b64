// Creates, changes and removes services. The app decides whether a service exists, so a record is written before its app
// is created, and `synchronize` deletes a record that has none.

import { isDeepStrictEqual } from "node:util";
import { enqueue } from "../../../kernel/concurrency/enqueue.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { AGENT_ADDRESSES_POLL_MS_PER_AGENT } from "../../runtime/limits.ts";
import { toSteady, toWall, withSkew } from "../../runtime/steady-time.ts";
import { instancesOf, type ServicesState } from "../../services/public.ts";
import type { Engine, Table } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { checkStoredSize } from "../state/tables.ts";
import { isDeploying, needsRollback, serviceOf } from "./app-state.ts";
import { deployApp, imageOf, prepareApp } from "./deploy.ts";
import { checkVersion, swarmIdOf } from "./find.ts";
import { SERVICE_REVISIONS_KEPT } from "./limits.ts";
import {
  REVISION_LABEL,
  type Revision,
  type Service,
  type ServiceChange,
  type ServiceRecord,
  type SwarmServices,
} from "./model.ts";
import { listNodes } from "./nodes.ts";
import { portRequestsOf, updateBackends } from "./published-ports.ts";
import { callServices } from "./services-api.ts";
import { shownSpec } from "./spec/defaults.ts";
import { isJob, modeNameOf } from "./spec/mode.ts";
import { appIdOf, stackOf } from "./spec/names.ts";
import type { ServiceSpec } from "./spec/types.ts";

export class DockerServices implements SwarmServices {
  readonly #engine: Engine;
  readonly #records: Table<ServiceRecord>;
  /** The latest change of each service, by namespace and name. */
  readonly #changes = new Map<string, Promise<unknown>>();
  #recordNodesAt = Number.NEGATIVE_INFINITY;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#records = engine.table("services");
  }

  list(namespace: string): readonly Service[] {
    return this.#records.list(namespace).flatMap((record) => serviceOf(record, this.#state()) ?? []);
  }

  create(change: ServiceChange, spec: ServiceSpec): Promise<string> {
    const { namespace } = change.caller;
    const { clock, random } = this.#engine;
    const name = spec.Name;
    return this.#inOrder({ namespace, name }, async () => {
      const appId = this.#freeAppId(namespace, spec);
      const now = clock.wallMs();
      const id = swarmIdOf(name, `${now} ${random.uint32()} ${random.uint32()}`);
      const image = await imageOf(this.#engine, namespace, spec);
      const revision = { spec, image, ...(isJob(spec) && { iteration: 0 }) };
      const { config, digest } = await prepareApp(
        { ...change, engine: this.#engine, serviceId: id },
        revision,
      );
      const warnings = stackOf(spec) === "" ? [] : (change.warnings ?? []);
      const stale = this.#records.get(namespace, name);
      const refusal = stale && this.#engine.servicesApi.services()?.quarantine?.refusalFor(stale.appId);
      if (refusal !== undefined) throw refusal;
      if (stale !== undefined) await this.#forget(stale);
      try {
        const ports = await this.#engine.ports.reserve(namespace, id, portRequestsOf(spec));
        const record = {
          id,
          namespace,
          name,
          appId,
          ...revision,
          digest,
          ports,
          ...(warnings.length > 0 && { warnings }),
          index: 1,
          createdAt: now,
          updatedAt: now,
        };
        await this.#records.put(namespace, name, record);
        await deployApp(this.#engine, change.caller, record, { config });
        this.#emit("create", record);
      } catch (error) {
        await this.#forget({ id, namespace, name });
        throw error;
      }
      return id;
    });
  }

  update(change: ServiceChange, requested: Service, spec: ServiceSpec): Promise<void> {
    return this.#inOrder(requested, async () => {
      const service = this.#current(requested);
      if (spec.Name !== service.name) throw invalid("renaming services is not supported");
      if (modeNameOf(spec) !== modeNameOf(service.spec)) throw invalid("service mode change is not allowed");
      // Scaling keeps the image even if its tag has moved.
      const isScaling =
        isDeepStrictEqual(shownSpec(spec).TaskTemplate, shownSpec(service.spec).TaskTemplate) &&
        !isDeepStrictEqual(spec.Mode, service.spec.Mode);
      const image = isScaling ? service.image : await imageOf(this.#engine, service.namespace, spec);
      await this.#change(change, service, { spec, image, iteration: nextIteration(service) });
    });
  }

  rollBack(change: ServiceChange, requested: Service, reason: string): Promise<void> {
    return this.#inOrder(requested, async () => {
      const service = this.#current(requested);
      if (service.previous === undefined)
        throw invalid(`service ${service.name} does not have a previous spec`);
      await this.#change(change, service, { ...service.previous, iteration: nextIteration(service) }, reason);
    });
  }

  remove(caller: Caller, service: Service): Promise<void> {
    return this.#inOrder(service, async () => {
      await callServices(this.#engine, caller, { method: "DELETE", path: `/v2/apps${service.appId}` });
      await this.#forget(service);
      this.#emit("remove", service);
    });
  }

  async synchronize(isAffected: (appId: string) => boolean): Promise<void> {
    const { servicesApi, logger } = this.#engine;
    const records = servicesApi.services() === undefined ? [] : this.#records.all();
    const report = (error: unknown) =>
      logger.warn("docker.service-not-synchronized", { error: errorMessage(error) });
    const idle = records.filter((record) => isAffected(record.appId) && !this.#changes.has(keyOf(record)));
    await Promise.all(
      idle.map((record) => this.#inOrder(record, () => this.#synchronize(record)).catch(report)),
    );
    if (records.length > 0) void this.#recordNodes();
  }

  /** The masters do not list an unreachable agent, so it must be known before. A larger cluster is listed less often. */
  async #recordNodes(): Promise<void> {
    const { clock } = this.#engine;
    if (clock.monotonicMs() < this.#recordNodesAt) return;
    this.#recordNodesAt = Number.POSITIVE_INFINITY;
    const nodes = await listNodes(this.#engine).catch(() => []);
    this.#recordNodesAt = clock.monotonicMs() + AGENT_ADDRESSES_POLL_MS_PER_AGENT * nodes.length;
  }

  async #synchronize(record: ServiceRecord): Promise<void> {
    const { namespace, name, previous, update } = record;
    if (this.#engine.servicesApi.services()?.quarantine?.refusalFor(record.appId) !== undefined) return;
    const service = serviceOf(record, this.#state());
    if (service === undefined) return await this.#forget(record).then(() => this.#emit("remove", record));
    void this.#engine.tasks.refresh(service);
    await updateBackends(this.#engine, service);
    const caller = { namespace, principal: null, rights: null, isRedacted: false, address: null };
    const change = { caller, warn: () => undefined };
    const digest = service.app.labels[REVISION_LABEL];
    const restored = record.replaced?.find((each) => each.digest === digest && digest !== record.digest);
    if (restored !== undefined) {
      const spec = { ...restored.spec, Mode: service.spec.Mode };
      await this.#change(change, service, { ...restored, spec }, "the app was rolled back");
    } else if (previous !== undefined && needsRollback(service)) {
      await this.#change(
        change,
        service,
        previous,
        "update rolled back due to failure or early termination of a task",
      );
    } else if (update !== undefined && update.completedAt === undefined && !isDeploying(service)) {
      // Both times of the update share one skew.
      const now = this.#engine.clock.now();
      const startedAt = toWall(now, toSteady(update, update.startedAt));
      const completed = withSkew({ ...update, startedAt, completedAt: now.wallMs }, now);
      await this.#records.put(namespace, name, { ...record, update: completed });
    }
  }

  /** @param rollback the reason, if the change is a rollback */
  async #change(change: ServiceChange, service: Service, next: Omit<Revision, "digest">, rollback?: string) {
    const engine = this.#engine;
    const { app, state, warnings: _, ...before } = service;
    const { namespace, name, id } = before;
    const { spec, image, iteration } = next;
    const { config, digest } = await prepareApp({ ...change, engine, serviceId: id }, next);
    const replacesTasks = digest !== app.labels[REVISION_LABEL] || image !== before.image;
    const now = engine.clock.now();
    const touched = { ...before, index: before.index + 1, updatedAt: now.wallMs };
    // A repeated deployment keeps the spec to which a rollback returns.
    if (
      !replacesTasks &&
      rollback === undefined &&
      isDeepStrictEqual(shownSpec(spec), shownSpec(before.spec))
    )
      return await this.#records.put(namespace, name, touched).then(() => this.#emit("update", touched));
    const previous = {
      spec: before.spec,
      image: before.image,
      digest: before.digest,
      iteration: before.iteration,
    };
    const { replaced = [] } = before;
    const record: ServiceRecord = {
      ...touched,
      spec,
      image,
      digest,
      iteration,
      previous,
      replaced:
        digest === before.digest ? replaced : [previous, ...replaced].slice(0, SERVICE_REVISIONS_KEPT),
      update:
        !isJob(spec) && (replacesTasks || rollback !== undefined)
          ? withSkew({ startedAt: now.wallMs, rollback }, now)
          : undefined,
    };
    checkStoredSize(record);
    const ports = await engine.ports.reserve(namespace, id, portRequestsOf(spec));
    try {
      const taskCount = instancesOf(state, app.id).length;
      await deployApp(engine, change.caller, record, {
        config: replacesTasks ? config : undefined,
        app,
        taskCount,
      });
    } catch (error) {
      await engine.ports.reserve(namespace, id, before.ports);
      throw error;
    }
    await this.#records.put(namespace, name, { ...record, ports });
    const changed = serviceOf({ ...record, ports }, this.#state());
    if (changed !== undefined) await updateBackends(engine, changed);
    this.#emit("update", record);
  }

  #freeAppId(namespace: string, spec: ServiceSpec): string {
    const appId = appIdOf(namespace, spec);
    const stack = stackOf(spec);
    if (this.list(namespace).some(({ name }) => name === spec.Name))
      throw new EngineError(
        409,
        `name conflicts with an existing object: service ${spec.Name} already exists`,
      );
    if (this.#state().desired.specs.has(appId))
      throw new EngineError(409, `service ${spec.Name} would be the app ${appId}, which already exists`);
    if (namespace === "" && this.#engine.namespaces.current.policies.has(stack))
      throw new EngineError(
        409,
        `${stack} is a namespace: rename the stack, or run tepui docker context --namespace ${stack}`,
      );
    return appId;
  }

  #current({ namespace, name, id, index }: Service): Service {
    const record = this.#records.get(namespace, name);
    const service = record?.id === id ? serviceOf(record, this.#state()) : undefined;
    if (service === undefined) throw new EngineError(404, `service ${name} not found`);
    checkVersion(service.index, index);
    return service;
  }

  async #forget({ namespace, name, id }: Pick<ServiceRecord, "namespace" | "name" | "id">): Promise<void> {
    await this.#engine.ports.release(namespace, id);
    const deleted = this.#records.delete(namespace, name);
    this.#engine.tasks.forget({ namespace, id });
    await deleted;
  }

  #state(): ServicesState {
    const services = this.#engine.servicesApi.services();
    if (services === undefined) throw new EngineError(503, "the services scheduler is still starting");
    return services.state();
  }

  #inOrder<Result>(
    service: Pick<Service, "namespace" | "name">,
    work: () => Promise<Result>,
  ): Promise<Result> {
    return enqueue(this.#changes, keyOf(service), work);
  }

  #emit(action: string, { namespace, id, name }: ServiceRecord): void {
    this.#engine.events.emit({ namespace, type: "service", action, id, attributes: { name } });
  }
}

function nextIteration({ iteration }: Service): number | undefined {
  return iteration === undefined ? undefined : iteration + 1;
}

function keyOf({ namespace, name }: Pick<Service, "namespace" | "name">): string {
  return `${namespace}/${name}`;
}
