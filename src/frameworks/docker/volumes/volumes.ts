// A namespace's volumes: the records of those that Docker's clients created, and the masters' named volumes. A record's
// named volume appears at the first launch, on the agent of that container.

import { driverProblem, isOnCeph, type VolumeInfo, volumePath } from "../../../contract/named-volumes.ts";
import { FrameworkError, type Volumes as NamedVolumes } from "../../sdk/index.ts";
import type { Engine, Table, Volumes } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError } from "../http/errors.ts";
import type { Container } from "../model.ts";
import { userRequestOf } from "../state/audit.ts";
import { driverOf, isShared, type Volume, type VolumeRecord, type VolumeSpec } from "./model.ts";
import { clusterVolumeName, dockerVolumeName } from "./names.ts";
import { ANONYMOUS_LABEL, checkClusterName } from "./request.ts";

type Named = Pick<NamedVolumes, "list" | "remove" | "exemptFromBackups">;
type Owner = Pick<Caller, "namespace" | "principal">;

export class DockerVolumes implements Volumes {
  readonly #engine: Engine;
  readonly #named: Named;
  readonly #records: Table<VolumeRecord>;

  constructor(engine: Engine, named: Named) {
    this.#engine = engine;
    this.#named = named;
    this.#records = engine.table("volumes");
  }

  recorded(namespace: string, name: string): VolumeRecord | undefined {
    return this.#records.get(namespace, name);
  }

  /** A restore may have brought a volume from Ceph to an agent, and a mount with its former driver would wait forever. */
  async specsOf(namespace: string): Promise<(name: string) => VolumeSpec | undefined> {
    const placed = this.#records.list(namespace).some(isOnCeph) ? await this.#namedVolumes(namespace) : [];
    const local = new Set(placed.flatMap((each) => (isOnCeph(each) ? [] : each.name)));
    return (name) => {
      const record = this.recorded(namespace, name);
      if (record === undefined || !local.has(clusterVolumeName(namespace, name))) return record;
      return { name, labels: record.labels, options: record.options };
    };
  }

  async list({ namespace, rights }: Pick<Caller, "namespace" | "rights">): Promise<readonly Volume[]> {
    const volumes = new Map<string, Volume>();
    const named = await this.#namedVolumes(namespace);
    for (const record of this.#records.list(namespace)) volumes.set(record.name, record);
    for (const placed of named) {
      const name = dockerVolumeName(namespace, placed.name);
      // A service's volume of the same name is another one.
      if (isShared(volumes.get(name) ?? { options: {} })) continue;
      const foreign = {
        name,
        labels: {},
        options: {},
        createdAt: placed.createdAt,
        isForeign: true,
      } as const;
      if (volumes.has(name) || rights?.mayView(volumePath(placed.name)) !== false)
        volumes.set(name, { ...(volumes.get(name) ?? foreign), placed });
    }
    return [...volumes.values()];
  }

  async ensure(caller: Caller, spec: VolumeSpec): Promise<Volume> {
    const { namespace } = caller;
    const clusterName = clusterVolumeName(namespace, spec.name);
    checkClusterName(clusterName);
    authorize(caller, spec.name);
    if (isOnCeph(spec)) await this.checkDriver(caller, spec);
    // A foreign volume gets no record, so that prune never removes it.
    const mayBeForeign = !isAnonymous(spec) && this.recorded(namespace, spec.name) === undefined;
    const found = mayBeForeign ? (await this.list(caller)).find(({ name }) => name === spec.name) : undefined;
    const existing = found ?? this.recorded(namespace, spec.name);
    if (existing !== undefined) return existing;
    const record = { ...spec, createdAt: this.#engine.clock.wallMs() };
    const request = userRequestOf(caller, "created volume", spec.name);
    await this.#records.put(namespace, spec.name, record, { request });
    this.#emit(namespace, "create", spec);
    return record;
  }

  async checkDriver(caller: Caller, spec: Pick<VolumeSpec, "name" | "driver">): Promise<void> {
    const [{ rbd }, volumes] = await Promise.all([this.#named.list(), this.list(caller)]);
    const existing = volumes.find(({ name }) => name === spec.name);
    const name = clusterVolumeName(caller.namespace, spec.name);
    const problem = driverProblem({ ...spec, name }, existing?.placed, rbd);
    if (problem !== null) throw new EngineError(409, problem);
    if (existing !== undefined && driverOf(existing) !== driverOf(spec))
      throw new EngineError(
        409,
        `volume ${spec.name} already exists with the driver "${driverOf(existing)}"`,
      );
  }

  async save(caller: Caller, record: VolumeRecord): Promise<void> {
    const { namespace } = caller;
    checkClusterName(clusterVolumeName(namespace, record.name));
    authorize(caller, record.name);
    const isNew = this.recorded(namespace, record.name) === undefined;
    const request = isNew ? userRequestOf(caller, "created volume", record.name) : undefined;
    await this.#records.put(namespace, record.name, record, { request });
    if (isNew) this.#emit(namespace, "create", record);
  }

  usersOf(namespace: string): ReadonlyMap<string, readonly string[]> {
    const users = new Map<string, string[]>();
    for (const { id, definition } of this.#engine.containers.list(namespace))
      for (const name of new Set(definition.mounts.flatMap(({ Name }) => Name ?? []))) {
        users.getOrInsert(name, []).push(id);
      }
    return users;
  }

  async remove(caller: Caller, volume: Volume): Promise<void> {
    authorize(caller, volume.name);
    const users =
      this.usersOf(caller.namespace).get(volume.name) ?? volume.placed?.users.map(({ taskId }) => taskId);
    if (users !== undefined && users.length > 0)
      throw new EngineError(409, `remove ${volume.name}: volume is in use - [${users.join(", ")}]`);
    await this.#destroy(caller, volume);
  }

  /** As in Docker, a volume that the container mounts by its name stays, even if that name was generated. */
  async removeAnonymous({ id, namespace, definition }: Container): Promise<void> {
    const { Binds = [], Mounts = [] } = definition.hostConfig;
    const byName = new Set([
      ...Binds.map((spec) => spec.split(":")[0]),
      ...Mounts.map(({ Source }) => Source),
    ]);
    const records = definition.mounts
      .flatMap(({ Name }) =>
        Name === undefined || byName.has(Name) ? [] : (this.recorded(namespace, Name) ?? []),
      )
      .filter(isAnonymous);
    if (records.length === 0) return;
    const users = this.usersOf(namespace);
    const unused = records.filter(({ name }) => (users.get(name) ?? []).every((user) => user === id));
    await Promise.all(unused.map((record) => this.#destroy({ namespace, principal: null }, record)));
  }

  async #destroy(owner: Owner, volume: Volume): Promise<void> {
    const { name, labels, options, createdAt } = volume;
    const { namespace } = owner;
    if (!isShared({ options })) await this.#removeData(namespace, name);
    const request = userRequestOf(owner, "removed volume", name);
    // The masters saw only this process, so a foreign volume needs a store write to name the user in the audit log.
    if (request !== undefined && this.recorded(namespace, name) === undefined)
      await this.#records.put(namespace, name, { name, labels, options, createdAt });
    await this.#records.delete(namespace, name, { request });
    this.#emit(namespace, "destroy", volume);
  }

  exemptFromBackups(namespace: string, name: string): Promise<void> {
    return this.#named.exemptFromBackups(clusterVolumeName(namespace, name));
  }

  async #removeData(namespace: string, name: string): Promise<void> {
    await this.#named.remove(clusterVolumeName(namespace, name)).catch((error: unknown) => {
      if (!(error instanceof FrameworkError)) throw error;
      if (error.status !== 404)
        throw new EngineError(error.status ?? 503, `remove ${name}: ${error.message}`);
    });
  }

  /** Outside namespaces, the volumes are those of the principal that the framework shares with services and jobs. */
  async #namedVolumes(namespace: string): Promise<readonly VolumeInfo[]> {
    const frameworkId = namespace === "" ? this.#engine.frameworkId() : undefined;
    const { volumes, servicesOwners = [] } = await this.#named.list(frameworkId);
    return volumes.filter(
      (volume) =>
        (volume.namespace ?? "") === namespace &&
        (namespace !== "" || frameworkId !== undefined || servicesOwners.includes(volume.owner)),
    );
  }

  #emit(namespace: string, action: string, volume: VolumeSpec): void {
    const attributes = { driver: driverOf(volume) };
    this.#engine.events.emit({ namespace, type: "volume", action, id: volume.name, attributes });
  }
}

export function isAnonymous({ labels }: VolumeSpec): boolean {
  return Object.hasOwn(labels, ANONYMOUS_LABEL);
}

function authorize({ namespace, rights }: Caller, name: string): void {
  const rejection = rights?.checkLaunch({
    users: [],
    secrets: [],
    volumes: [clusterVolumeName(namespace, name)],
  });
  if (rejection !== undefined) throw new EngineError(rejection.status, rejection.body.message);
}
