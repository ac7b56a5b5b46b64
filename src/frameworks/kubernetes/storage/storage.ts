// The provisioner of the StorageClass `tepui`: creates a named volume on the agent that kube-scheduler has selected for a
// claim, expands it with the claim, and removes it when its PersistentVolume is released with the reclaim policy Delete.

import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import type { Restore } from "../../runtime/survivors.ts";
import { FrameworkError, type Volumes } from "../../sdk/index.ts";
import type { KubernetesClient } from "../client/client.ts";
import { type EventText, eventOf } from "../client/events.ts";
import { Informer } from "../client/informer.ts";
import { Reconciler } from "../client/reconciler.ts";
import type { Pod } from "../client/types.ts";
import { nodeNameOf } from "../model.ts";
import { type PodClaims, type PodVolume, STORAGE_CLASS } from "./claims.ts";
import { followVolume } from "./moved-volumes.ts";
import {
  AGENT_ANNOTATION,
  type Claim,
  DEFAULT_STORAGE_CLASS,
  isVolumeOf,
  isVolumeOfNamesake,
  needsExpansion,
  PERSISTENT_VOLUMES,
  PROVISIONER,
  PROVISIONER_ANNOTATION,
  type ProvisionedVolume,
  persistentVolumeNameOf,
  persistentVolumeOf,
  SELECTED_NODE_ANNOTATION,
  type StorageClass,
  sizeMbOf,
  VOLUME_ANNOTATION,
  type VolumeOwner,
  volumeNameOf,
  whyUnsupported,
} from "./objects.ts";
import { claimNamesOf, claimsOf } from "./pod-claims.ts";

const CLASSES = "/apis/storage.k8s.io/v1/storageclasses";
/** The key under which the volumes of waiting pods are compared with the masters' listing, and how often. */
const MOVES = "moves";
const MOVES_CHECK_MS = 1_000;
/** The masters date a volume that they adopt to its agent's return. A later volume was not lost in the restore. */
const VOLUME_ADOPTION_MS_MAX = 3_600_000;

export interface StorageOptions {
  readonly spec: VolumeOwner;
  readonly client: KubernetesClient;
  readonly volumes: Pick<Volumes, "create" | "gather" | "list" | "remove" | "resize">;
  readonly clock: { wallMs(): number };
  readonly logger: Logger;
  readonly restore?: Restore | undefined;
  agentOf(nodeName: string): string | undefined;
}

export interface PodStorage {
  readonly volumes: readonly PodVolume[];
  /** The agent that has the volumes, and that needs a node for the pod. Null if it has none yet. */
  readonly agentId: string | null;
}

export class Storage {
  /** Resolves when `volumesOf` knows the existing volumes. */
  readonly synced: Promise<void>;
  readonly #options: StorageOptions;
  /** Its keys are the UIDs of claims and PersistentVolumes, `STORAGE_CLASS` and `MOVES`. */
  readonly #reconciler: Reconciler;
  readonly #claims: Informer<Claim>;
  readonly #persistentVolumes: Informer<ProvisionedVolume>;
  readonly #classes: Informer<StorageClass>;
  readonly #byName = {
    claims: new Map<string, Claim>(),
    volumes: new Map<string, ProvisionedVolume>(),
    classes: new Map<string, StorageClass>(),
  };
  /** The PersistentVolumes that are not released, by `NAMESPACE/CLAIM`. */
  readonly #byClaim = new Map<string, ProvisionedVolume>();
  /** The PersistentVolumes of each pod that has waited since the last check, by the pod's UID. */
  readonly #awaited = new Map<string, readonly ProvisionedVolume[]>();
  /** For these pods, a move to one agent has started. One that fails is not repeated. */
  readonly #gathered = new Set<string>();
  #movesTimer: NodeJS.Timeout | undefined;

  constructor(options: StorageOptions) {
    const { client, logger } = options;
    this.#options = options;
    this.#reconciler = new Reconciler(
      (key) => this.#reconcile(key),
      (key, error) => logger.warn("kubernetes.storage-failed", { key, error: errorMessage(error) }),
    );
    const changed = ({ metadata }: Claim | ProvisionedVolume) => this.#reconciler.add(metadata.uid);
    const { claims, volumes, classes } = this.#byName;
    this.#claims = new Informer<Claim>(client, "/api/v1/persistentvolumeclaims", {
      changed(claim) {
        claims.set(`${claim.metadata.namespace}/${claim.metadata.name}`, claim);
        changed(claim);
      },
      deleted: ({ metadata }) => claims.delete(`${metadata.namespace}/${metadata.name}`),
    });
    this.#classes = new Informer<StorageClass>(client, CLASSES, {
      changed: (each) => classes.set(each.metadata.name, each),
      deleted: ({ metadata }) => classes.delete(metadata.name),
    });
    const { promise, resolve: synced } = Promise.withResolvers<void>();
    this.synced = promise;
    this.#persistentVolumes = new Informer<ProvisionedVolume>(client, PERSISTENT_VOLUMES, {
      changed: (volume) => {
        volumes.set(volume.metadata.name, volume);
        this.#index(volume, volume.status?.phase !== "Released");
        changed(volume);
      },
      deleted: (volume) => {
        volumes.delete(volume.metadata.name);
        this.#index(volume, false);
      },
      synced,
    });
    void this.synced.then(() => this.#reconciler.add(STORAGE_CLASS));
  }

  claimsOf(pod: Pod): PodClaims {
    return claimsOf(pod, this.#byName);
  }

  volumesOf(pod: Pod): PodStorage {
    const { metadata } = pod;
    const found = claimNamesOf(pod).flatMap(
      (claim) => this.#byClaim.get(`${metadata.namespace}/${claim}`) ?? [],
    );
    if (found.length > 0) this.#await(metadata.uid, found);
    return {
      volumes: found.map((volume) => ({
        name: volume.metadata.annotations?.[VOLUME_ANNOTATION] ?? "",
        directory: volume.spec.local?.path.split("/").at(-1) ?? "",
      })),
      agentId: found[0]?.metadata.annotations?.[AGENT_ANNOTATION] ?? null,
    };
  }

  stop(): void {
    for (const each of [this.#claims, this.#classes, this.#persistentVolumes, this.#reconciler]) each.stop();
    clearTimeout(this.#movesTimer);
  }

  #await(pod: string, volumes: readonly ProvisionedVolume[]): void {
    this.#awaited.set(pod, volumes);
    this.#movesTimer ??= setTimeout(() => {
      this.#movesTimer = undefined;
      this.#reconciler.add(MOVES);
    }, MOVES_CHECK_MS).unref();
  }

  async #followMoves(): Promise<void> {
    const { client, volumes, spec } = this.#options;
    // Users can write the annotation, and the framework may move the volumes of all namespaces.
    const own = (await volumes.list()).volumes.filter(({ name }) => isVolumeOf(spec, name));
    const byName = new Map(own.map((volume) => [volume.name, volume]));
    for (const [pod, persistent] of [...this.#awaited]) {
      const named = persistent.map(({ metadata }) =>
        byName.get(metadata.annotations?.[VOLUME_ANNOTATION] ?? ""),
      );
      for (const [i, each] of persistent.entries()) {
        const volume = named[i];
        const { name, annotations } = each.metadata;
        if (volume?.status !== "available" || volume.agentId === annotations?.[AGENT_ANNOTATION]) continue;
        await followVolume(client, name, volume);
        await this.#reportMove(each, volume.hostname);
      }
      this.#awaited.delete(pod);
      const found = named.filter((volume) => volume !== undefined);
      const isGathering = !this.#gathered.has(pod) && (await volumes.gather(found));
      if (isGathering) this.#gathered.add(pod);
      if (isGathering || found.some(({ move }) => move !== undefined)) this.#await(pod, persistent);
      else if (found.every(({ agentId }) => agentId === found[0]?.agentId)) this.#gathered.delete(pod);
    }
  }

  /** The framework may have failed between the two steps of `followVolume`. The reclaim policy is then unknown. */
  async #replaceLostVolume(claim: Claim): Promise<void> {
    const { client, volumes, spec } = this.#options;
    if ((await client.get(`${PERSISTENT_VOLUMES}/${claim.spec.volumeName}`)) !== undefined) return;
    const found = (await volumes.list()).volumes.find(({ name }) => name === volumeNameOf(spec, claim));
    if (found === undefined) return;
    const place = { volume: found.name, agentId: found.agentId, nodeName: nodeNameOf(found.hostname) };
    await client.create(PERSISTENT_VOLUMES, persistentVolumeOf(claim, { ...place, reclaimPolicy: "Retain" }));
  }

  #index(volume: ProvisionedVolume, isUsable: boolean): void {
    const { claimRef } = volume.spec;
    if (claimRef === undefined || volume.metadata.annotations?.[VOLUME_ANNOTATION] === undefined) return;
    const key = `${claimRef.namespace}/${claimRef.name}`;
    if (isUsable) this.#byClaim.set(key, volume);
    else if (this.#byClaim.get(key)?.metadata.uid === volume.metadata.uid) this.#byClaim.delete(key);
  }

  async #reconcile(key: string): Promise<void> {
    const claim = this.#claims.items.get(key);
    const volume = this.#persistentVolumes.items.get(key);
    if (key === STORAGE_CLASS) await this.#createClass();
    else if (key === MOVES) await this.#followMoves();
    else if (claim?.status?.phase === "Lost" && claim.spec.volumeName === persistentVolumeNameOf(claim))
      await this.#replaceLostVolume(claim);
    else if (claim !== undefined && needsExpansion(claim)) await this.#expand(claim);
    else if (claim !== undefined) await this.#provision(claim);
    else if (volume !== undefined) await this.#reclaim(volume);
  }

  /** An existing class keeps its settings, because users may have chosen another default. */
  async #createClass(): Promise<void> {
    const { client } = this.#options;
    const path = `${CLASSES}/${STORAGE_CLASS}`;
    const found = await client.get<{ allowVolumeExpansion?: boolean }>(path);
    if (found === undefined) await client.create(CLASSES, DEFAULT_STORAGE_CLASS);
    else if (found.allowVolumeExpansion === undefined)
      await client.patch(path, { allowVolumeExpansion: true });
  }

  /** The claim's status changes last, so that the next term repeats an interrupted expansion. */
  async #expand(claim: Claim): Promise<void> {
    const { client, volumes, spec } = this.#options;
    const path = `${PERSISTENT_VOLUMES}/${claim.spec.volumeName}`;
    const name = (await client.get<ProvisionedVolume>(path))?.metadata.annotations?.[VOLUME_ANNOTATION];
    // Users can write the annotation, and the framework may resize the volumes of all namespaces.
    if (name === undefined || !isVolumeOf(spec, name)) return;
    try {
      const volume = (await volumes.list()).volumes.find((each) => each.name === name);
      if ((volume?.sizeMb ?? 0) < sizeMbOf(claim)) await volumes.resize(name, sizeMbOf(claim));
    } catch (error) {
      await this.#warn(claim, errorMessage(error), "VolumeResizeFailed");
      throw error;
    }
    const capacity = { storage: claim.spec.resources.requests.storage };
    await client.patch(path, { spec: { capacity } });
    await client.patch(`${claimPath(claim)}/status`, { status: { capacity } });
  }

  async #provision(claim: Claim): Promise<void> {
    const { client } = this.#options;
    const { annotations = {}, deletionTimestamp } = claim.metadata;
    const isWaiting = !claim.spec.volumeName && deletionTimestamp === undefined;
    if (!isWaiting || annotations[PROVISIONER_ANNOTATION] !== PROVISIONER) return;
    const unsupported = whyUnsupported(claim);
    if (unsupported !== null) return await this.#warn(claim, unsupported);
    if ((await client.get(`${PERSISTENT_VOLUMES}/${persistentVolumeNameOf(claim)}`)) !== undefined) return;
    const nodeName = annotations[SELECTED_NODE_ANNOTATION];
    if (nodeName === undefined) return await this.#checkBindingMode(claim);
    const refusal = await this.#createVolume(claim, nodeName);
    if (refusal === null) return;
    await this.#warn(claim, refusal);
    // kube-scheduler then selects a node again.
    await client.patch(claimPath(claim), { metadata: { annotations: { [SELECTED_NODE_ANNOTATION]: null } } });
  }

  /** A claim also lacks a node after a refusal, whose event must stay. */
  async #checkBindingMode(claim: Claim): Promise<void> {
    const path = `${CLASSES}/${claim.spec.storageClassName}`;
    const found = await this.#options.client.get<{ volumeBindingMode?: string }>(path);
    if (found?.volumeBindingMode !== "WaitForFirstConsumer")
      await this.#warn(
        claim,
        "Waiting for a node: the StorageClass must have volumeBindingMode WaitForFirstConsumer",
      );
  }

  /** Returns why the node's agent cannot have the volume, or null. */
  async #createVolume(claim: Claim, nodeName: string): Promise<string | null> {
    const { client, volumes, spec, agentOf } = this.#options;
    const agentId = agentOf(nodeName);
    if (agentId === undefined) return `The node ${nodeName} no longer exists`;
    const found = await client.get<{ reclaimPolicy?: string }>(`${CLASSES}/${claim.spec.storageClassName}`);
    const lost = await this.#findLostVolume(claim);
    const place = lost ?? { volume: volumeNameOf(spec, claim), agentId, nodeName };
    try {
      if (lost === undefined) await volumes.create(place.volume, { size: sizeMbOf(claim), agent: agentId });
    } catch (error) {
      if (hasMasterStatus(error, 400, 403, 404, 409)) return errorMessage(error);
      throw error;
    }
    const reclaimPolicy = found?.reclaimPolicy ?? "Delete";
    await client.create(PERSISTENT_VOLUMES, persistentVolumeOf(claim, { ...place, reclaimPolicy }));
    return null;
  }

  /** A claim that is created again after a restore has lost it gets its data back, even on another node. */
  async #findLostVolume(claim: Claim) {
    const { volumes, spec, restore } = this.#options;
    if (restore === undefined) return undefined;
    await this.synced;
    const known = new Set(
      [...this.#persistentVolumes.items.values()].map(
        ({ metadata }) => metadata.annotations?.[VOLUME_ANNOTATION],
      ),
    );
    const lost = (await volumes.list()).volumes.find(
      ({ name, createdAt }) =>
        createdAt > restore.backupAt &&
        createdAt < restore.at + VOLUME_ADOPTION_MS_MAX &&
        isVolumeOfNamesake(spec, claim, name) &&
        !known.has(name),
    );
    return lost && { volume: lost.name, agentId: lost.agentId, nodeName: nodeNameOf(lost.hostname) };
  }

  /** Fails, and is retried, while the pod's task still mounts the volume. */
  async #reclaim({ metadata, spec, status }: ProvisionedVolume): Promise<void> {
    const { client, volumes } = this.#options;
    const name = metadata.annotations?.[VOLUME_ANNOTATION];
    const isDue = status?.phase === "Released" && spec.persistentVolumeReclaimPolicy === "Delete";
    // Users can write the annotation, and the framework may remove the volumes of all namespaces.
    if (!isDue || name === undefined || !isVolumeOf(this.#options.spec, name)) return;
    await removeVolume(volumes, name);
    await client.delete(`${PERSISTENT_VOLUMES}/${metadata.name}`, { preconditions: { uid: metadata.uid } });
  }

  #warn(claim: Claim, message: string, reason = "ProvisioningFailed"): Promise<void> {
    return this.#post(claim, { type: "Warning", reason, message });
  }

  /** One event for each reason, because a failure is retried for as long as it lasts. */
  async #post(claim: Claim, text: EventText): Promise<void> {
    const { client, clock } = this.#options;
    await client.apply(
      eventOf("PersistentVolumeClaim", claim, text, clock.wallMs(), `.${text.reason.toLowerCase()}`),
    );
  }

  /** Kubernetes reports the claim as lost while its PersistentVolume is replaced. */
  async #reportMove({ spec }: ProvisionedVolume, hostname: string): Promise<void> {
    const claim = this.#claims.items.get(spec.claimRef?.uid ?? "");
    const message = `The volume has moved to ${hostname} with all its data. Ignore the event ClaimLost`;
    if (claim !== undefined) await this.#post(claim, { type: "Normal", reason: "VolumeMoved", message });
  }
}

/** Removes the volumes that a deleted cluster has provisioned, including retained ones. Fails while a task uses one. */
export async function removeClusterVolumes(
  volumes: Pick<Volumes, "list" | "remove">,
  spec: StorageOptions["spec"],
): Promise<void> {
  for (const { name } of (await volumes.list()).volumes)
    if (isVolumeOf(spec, name)) await removeVolume(volumes, name);
}

async function removeVolume(volumes: Pick<Volumes, "remove">, name: string): Promise<void> {
  try {
    await volumes.remove(name);
  } catch (error) {
    if (!hasMasterStatus(error, 404)) throw error;
  }
}

function hasMasterStatus(error: unknown, ...statuses: readonly number[]): boolean {
  return error instanceof FrameworkError && statuses.includes(error.status ?? 0);
}

function claimPath({ metadata }: Claim): string {
  return `/api/v1/namespaces/${metadata.namespace}/persistentvolumeclaims/${metadata.name}`;
}
