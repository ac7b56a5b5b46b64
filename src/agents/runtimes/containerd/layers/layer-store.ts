// Writable layers that outlive their containers, and access to the files of layers and running containers. A layer is a
// snapshot with a record. Launches and file operations on a layer hold its lock, so that it is never mounted twice.

import type { FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { status } from "@grpc/grpc-js";
import { namespaceNameOf } from "../../../../access/namespaces.ts";
import type { FileChange, FileSystemId } from "../../../../contract/layers/api.ts";
import { delay } from "../../../../kernel/concurrency/timers.ts";
import { asId, type ContainerId } from "../../../../kernel/ids.ts";
import type { Clock } from "../../../../kernel/ports.ts";
import type {
  ContainerFiles,
  FileSettings,
  Layer,
  LayerOwner,
  LayerSpec,
} from "../../../files/container-files.ts";
import { FileError, missingLayer } from "../../../files/file-error.ts";
import type { FileTree } from "../../../files/file-tree.ts";
import { type ContainerSpec, RuntimeFailure, type WithoutSlot } from "../../../runtime.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS } from "../../limits.ts";
import { ignoreNotFound, isNotFound, isStatus } from "../client/connection.ts";
import { type Mount, removeSnapshot, snapshotMounts, snapshotUsage } from "../client/methods.ts";
import {
  type ContainerRoot,
  deleteStoppedTask,
  ensureImage,
  prepareRoot,
  startContainer,
} from "../containers.ts";
import { readImageRecord } from "../image-record.ts";
import { streamBlob } from "../images/content-store.ts";
import type { ReadyImage } from "../images/image-store.ts";
import type { Session } from "../session.ts";
import { rewriteSecretMount } from "../spec/mounts.ts";
import { applyToLayer, listChanges, withDiff } from "./layer-changes.ts";
import { type LayerRecord, LayerRecords } from "./layer-records.ts";
import { layerViewOf } from "./layer-view.ts";
import { Handles, openLayerTree, openRunningTree } from "./open-tree.ts";

type UseTree<T> = (tree: FileTree, settings: FileSettings) => Promise<T>;

export class LayerStore implements ContainerFiles {
  readonly #session: Session;
  readonly #clock: Clock;
  readonly #records: LayerRecords;
  /** By layer; each resolves when its lock is released. */
  readonly #locks = new Map<string, Promise<unknown>>();

  constructor(session: Session, clock: Clock) {
    this.#session = session;
    this.#clock = clock;
    this.#records = new LayerRecords(join(session.directory, "layers"));
  }

  /** Starts a container on the layer, which is created if necessary. @returns the result of `startContainer` */
  launch(spec: ContainerSpec, layer: LayerSpec, withoutSlot: WithoutSlot): Promise<number> {
    const launch = async () => {
      const { record, mounts } =
        (await this.#reuse(spec, layer)) ??
        (await this.#create(spec, layer, await ensureImage(this.#session, spec, withoutSlot)));
      const { image } = record;
      const updated = { ...record, owner: layer.owner, containerId: spec.id };
      const root: ContainerRoot = {
        image,
        mounts,
        snapshotKey: this.#key(layer.id),
        onPrepared: async (mounted, options) =>
          await this.#records.write({ ...updated, view: await layerViewOf(mounted, image, options) }, true),
      };
      return await startContainer(this.#session, spec, root, { clock: this.#clock, withoutSlot });
    };
    return this.#locked(layer.id, launch, withoutSlot);
  }

  async #reuse(spec: ContainerSpec, { id, owner, mustExist }: LayerSpec) {
    const record = await this.#records.read(id);
    const refuse = (problem: string) => new RuntimeFailure("launch-failed", `the layer ${id} ${problem}`);
    if (record !== undefined) {
      if (!isSameOwner(record.owner, owner)) throw refuse("belongs to another framework or namespace");
      if (record.reference !== spec.image) throw refuse(`was created from the image ${record.reference}`);
      if (record.snapshotter !== this.#session.snapshotter)
        throw refuse(`needs the snapshotter ${record.snapshotter}`);
      // After an agent restart, the same container may be launched again.
      if (record.containerId !== spec.id && (await this.#isRunning(record))) throw refuse("is in use");
      const mounts = await this.#mounts(record);
      if (mounts !== undefined) return { record, mounts };
    }
    if (mustExist !== true) return undefined;
    throw new RuntimeFailure("layer-missing", `the layer ${id} does not exist on this agent`);
  }

  /** The record comes first, so that every snapshot can be listed and removed. */
  async #create(
    { id: containerId, image: reference = "" }: ContainerSpec,
    { id, owner }: LayerSpec,
    image: ReadyImage,
  ) {
    const { snapshotter } = this.#session;
    const record = { id, owner, createdAt: this.#clock.wallMs(), reference, image, snapshotter, containerId };
    await this.#records.write(record, false);
    const prepare = () => prepareRoot(this.#session, this.#key(id), image);
    const mounts = await prepare().catch(async (error: unknown) => {
      // A power loss took the record of a snapshot that no container has used.
      if (!isStatus(error, status.ALREADY_EXISTS)) throw error;
      await this.#removeSnapshot(id, snapshotter);
      return await prepare();
    });
    return { record, mounts };
  }

  async list(): Promise<readonly Layer[]> {
    const layers = await Promise.all((await this.#records.ids()).map((id) => this.find(id)));
    return layers.filter((layer) => layer !== undefined);
  }

  async find(id: string): Promise<Layer | undefined> {
    const record = await this.#records.read(id);
    if (record === undefined) return undefined;
    const { owner, reference: image, createdAt, containerId } = record;
    const isRunning = (await this.#session.records.read(containerId))?.stage === "running";
    return { id, ...owner, image, createdAt, ...(isRunning ? { containerId } : {}) };
  }

  async size(id: string, unit: "size" | "inodes" = "size"): Promise<number> {
    const { connection, snapshotter } = this.#session;
    const usage = connection.call(snapshotUsage, { snapshotter, key: this.#key(id) });
    return (await orUndefined(usage))?.[unit] ?? 0;
  }

  remove(id: string): Promise<void> {
    return this.#locked(id, async () => {
      const record = await this.#records.read(id);
      if (record !== undefined && (await this.#isRunning(record)))
        throw new FileError(409, `the layer ${id} is in use by the container ${record.containerId}`);
      await this.#removeSnapshot(id, (record ?? this.#session).snapshotter);
      await this.#records.remove(id);
    });
  }

  async #removeSnapshot(id: string, snapshotter: string): Promise<void> {
    await ignoreNotFound(this.#session.connection.call(removeSnapshot, { snapshotter, key: this.#key(id) }));
  }

  changes(id: string): Promise<readonly FileChange[]> {
    return this.#withLayer(id, (record, mounts) => listChanges(this.#session.connection, record, mounts));
  }

  readDiff(id: string, send: (archive: AsyncIterable<Uint8Array>) => Promise<void>): Promise<void> {
    const { connection } = this.#session;
    return this.#withLayer(id, (record, mounts) =>
      withDiff(connection, record, mounts, (diff) => send(streamBlob(connection, diff))),
    );
  }

  applyDiff(id: string, archive: FileHandle): Promise<void> {
    return this.#withLayer(id, async (record, mounts) => {
      if (await this.#isRunning(record)) throw new FileError(409, `the layer ${id} is in use`);
      await applyToLayer(this.#session.connection, mounts, archive);
    });
  }

  rewriteSecret(container: string, index: number, content: Uint8Array): Promise<void> {
    return rewriteSecretMount(this.#session, container, index, content);
  }

  async withTree<T>(id: FileSystemId, use: UseTree<T>): Promise<T> {
    if ("layer" in id) return await this.#withLayerTree(id.layer, use);
    const container = asId<ContainerId>(id.container);
    const { files } = (await readImageRecord(this.#session, container)) ?? {};
    if (files === undefined) throw new FileError(501, "an older release of the agent started this container");
    return await withHandles(async (handles) => {
      const tree = await this.#settle(handles, container, files);
      if (tree === undefined) throw new FileError(409, `the container ${container} is not running`);
      return await use(tree, files);
    });
  }

  #withLayerTree<T>(id: string, use: UseTree<T>): Promise<T> {
    return this.#withLayer(id, ({ containerId, view }, mounts) =>
      withHandles(async (handles) => {
        if (view === undefined) throw new FileError(409, `no launch on the layer ${id} has succeeded`);
        const running = await this.#settle(handles, containerId, view.settings);
        return await use(running ?? (await openLayerTree(handles, mounts, view)), {
          ...view.settings,
          mounts: view.mounts,
        });
      }),
    );
  }

  #withLayer<T>(id: string, use: (record: LayerRecord, mounts: readonly Mount[]) => Promise<T>): Promise<T> {
    return this.#locked(id, async () => {
      const record = await this.#records.read(id);
      const mounts = record && (await this.#mounts(record));
      if (record === undefined || mounts === undefined) throw missingLayer(id);
      return await use(record, mounts);
    });
  }

  #isRunning({ containerId }: LayerRecord): Promise<boolean> {
    return withHandles(async (handles) => (await this.#settle(handles, containerId)) !== undefined);
  }

  /**
   * Waits until the container is running, or has exited and its root file system is unmounted.
   * @returns the files of a running container
   */
  async #settle(handles: Handles, id: ContainerId, settings?: FileSettings): Promise<FileTree | undefined> {
    for (let round = 0; round < SETTLE_ROUNDS; round++) {
      const record = await this.#session.records.read(id);
      if (record?.stage === "ended") await deleteStoppedTask(this.#session, id);
      if (record === undefined || record.stage === "ended") return undefined;
      const tree =
        record.stage === "running" ? await openRunningTree(handles, id, record.pid, settings) : undefined;
      if (tree !== undefined) return tree;
      await handles.close();
      await delay(this.#clock, SETTLE_POLL_MS);
    }
    throw new FileError(409, `the container ${id} is starting or stopping`);
  }

  /** Returns undefined if containerd has lost the snapshot. */
  async #mounts({ id, snapshotter }: LayerRecord): Promise<readonly Mount[] | undefined> {
    const response = this.#session.connection.call(snapshotMounts, { snapshotter, key: this.#key(id) });
    return (await orUndefined(response))?.mounts;
  }

  /** Several agents may share a containerd namespace. */
  #key(id: string): string {
    return `layer-${this.#session.agentKey}-${id}`;
  }

  async #locked<T>(id: string, work: () => Promise<T>, wait: WithoutSlot = (each) => each()): Promise<T> {
    while (this.#locks.has(id)) await wait(async () => await this.#locks.get(id));
    const result = work().finally(() => this.#locks.delete(id));
    this.#locks.set(
      id,
      result.catch(() => undefined),
    );
    return await result;
  }
}

function isSameOwner(a: LayerOwner, b: LayerOwner): boolean {
  const isSameFramework = a.principal === b.principal && a.frameworkName === b.frameworkName;
  return isSameFramework && namespaceNameOf(a.role) === namespaceNameOf(b.role);
}

async function withHandles<T>(use: (handles: Handles) => Promise<T>): Promise<T> {
  const handles = new Handles();
  return await use(handles).finally(() => handles.close());
}

function orUndefined<T>(response: Promise<T>): Promise<T | undefined> {
  return response.catch((error: unknown) => (isNotFound(error) ? undefined : Promise.reject(error)));
}
