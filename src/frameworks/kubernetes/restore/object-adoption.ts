// Keeps a restore from stopping pods. A kubelet stops the pods that the API server lacks, so the etcd adapter starts only
// after the restored store has received the current objects: from an API server that has survived, or else from the nodes.
import { delay } from "../../../kernel/concurrency/timers.ts";
import { deferred } from "../../../kernel/deferred.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import type { ExecutorRef, SchedulerAction } from "../../runtime/core.ts";
import type { SteadyClock } from "../../runtime/steady-time.ts";
import { StoreWriter } from "../../runtime/store-writer.ts";
import type { Restore } from "../../runtime/survivors.ts";
import type { KeyStore } from "../../sdk/index.ts";
import { eventFields } from "../client/events.ts";
import type { Manifest, Pod } from "../client/types.ts";
import type { ExecutorStatus } from "../core/status.ts";
import { nameOf } from "../etcd/keyspace.ts";
import { Records } from "../etcd/records.ts";
import { nodeNameOf } from "../model.ts";
import type { ListPods, PodReport } from "../protocol.ts";
import type { Cache } from "./api-cache.ts";
import { API_CACHE_WAIT_MS, EVENT_TTL_MS, SOURCE_RETRY_MS } from "./limits.ts";
import {
  type Backup,
  type Changes,
  mergeObjects,
  mergePods,
  type NodeReports,
  ORPHAN_LABEL,
} from "./merge.ts";
import { decodeObject, encodeObject, keyOf } from "./objects.ts";

/** Identifies the latest restore after which the objects were adopted. */
const ADOPTED_KEY = "adopted";

type Member = Pick<ExecutorStatus, "executorId" | "agentId" | "hostname" | "apiServer">;

export interface ObjectAdoptionOptions {
  /** `kubernetes-NAME.data`. */
  readonly store: KeyStore;
  readonly restore: Pick<Restore, "counterBase">;
  readonly leaseVersion: number;
  readonly clock: SteadyClock;
  readonly logger: Logger;
  members(): { readonly replicas: readonly Member[]; readonly nodes: readonly Member[] };
  readCache(apiServer: string, signal: AbortSignal): Promise<Cache>;
  send(action: SchedulerAction): void;
}

export async function needsAdoption(
  store: KeyStore,
  restore: Pick<Restore, "counterBase">,
): Promise<boolean> {
  return (await store.get(ADOPTED_KEY))?.value !== String(restore.counterBase);
}

export class ObjectAdoption {
  readonly #options: ObjectAdoptionOptions;
  readonly #subscribed = deferred();
  readonly #stopping = new AbortController();
  /** By `reporterOf`. The pods are by UID. */
  readonly #reports = new Map<string, { count: number; readonly pods: Map<string, Pod> }>();

  constructor(options: ObjectAdoptionOptions) {
    this.#options = options;
  }

  /** By now, the core has adopted the executors that the backup lacks. */
  onSubscribed(): void {
    this.#subscribed.resolve();
  }

  onMessage(from: ExecutorRef, data: Uint8Array): void {
    const message = parseReport(data);
    if (message === undefined) return;
    const report = this.#reports.getOrInsert(reporterOf(from), { count: 0, pods: new Map() });
    report.count = message.count;
    if (message.pod !== undefined) report.pods.set(message.pod.metadata.uid, message.pod);
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Resolves when the store can be served. If it fails, the next term repeats it, and finds the sources unchanged. */
  async run(): Promise<void> {
    const { store, restore, leaseVersion, logger } = this.#options;
    await this.#subscribed.promise;
    const cache = await this.#awaitCache();
    this.#stopping.signal.throwIfAborted();
    const writer = await StoreWriter.claim(store, leaseVersion);
    const records = new Records();
    const { kvs } = records.load((await store.list()).entries);
    const backup: Backup = new Map(
      kvs.flatMap((kv) => {
        const object = decodeObject(kv);
        return object === undefined
          ? []
          : [[nameOf(kv.key), { ...object, revision: kv.modRevision }] as const];
      }),
    );
    const changes = cache ? mergeObjects(backup, cache.objects) : mergePods(backup, this.#nodeReports());
    const revision = kvs.reduce((highest, { modRevision }) => Math.max(highest, modRevision), 0);
    await writer.write(this.#writesFor(records, changes, revision));
    await writer.write([[[ADOPTED_KEY, String(restore.counterBase)]]]);
    this.#reports.clear();
    logger.info("adopted Kubernetes objects after a restore", {
      source: cache ? "API server" : "nodes",
      written: changes.put.length,
      removed: changes.remove.length,
    });
  }

  /** Undefined if no API server has survived. The nodes have reported their pods by then. */
  async #awaitCache(): Promise<Cache | undefined> {
    const { clock } = this.#options;
    const { signal } = this.#stopping;
    const deadlineMs = clock.monotonicMs() + API_CACHE_WAIT_MS;
    while (!signal.aborted && clock.monotonicMs() < deadlineMs) {
      this.#askNodes();
      const cache = await this.#newestCache(signal);
      if (cache !== undefined) return cache;
      await delay(clock, SOURCE_RETRY_MS);
    }
    return undefined;
  }

  async #newestCache(signal: AbortSignal): Promise<Cache | undefined> {
    const { members, readCache, logger } = this.#options;
    const read = (apiServer: string) =>
      readCache(apiServer, signal).catch((error: unknown) => {
        logger.debug("cannot read an API server's cache", { apiServer, error: errorMessage(error) });
        return [];
      });
    const caches = await Promise.all(
      members()
        .replicas.flatMap(({ apiServer }) => apiServer ?? [])
        .map(read),
    );
    return caches.flat().sort((a, b) => b.revision - a.revision)[0];
  }

  #askNodes(): void {
    const data = new TextEncoder().encode(JSON.stringify({ kind: "list-pods" } satisfies ListPods));
    for (const { executorId, agentId } of this.#options.members().nodes)
      if (this.#podsOf({ executorId, agentId }) === undefined)
        this.#options.send({ kind: "message", executorId, agentId, data });
  }

  /** Undefined until all of the node's messages have arrived. */
  #podsOf(node: ExecutorRef): readonly Pod[] | undefined {
    const report = this.#reports.get(reporterOf(node));
    return report !== undefined && report.pods.size >= report.count ? [...report.pods.values()] : undefined;
  }

  #nodeReports(): NodeReports {
    const pods = new Map<string, readonly Pod[]>();
    const silent = new Set<string>();
    for (const node of this.#options.members().nodes) {
      const name = nodeNameOf(node.hostname);
      const reported = this.#podsOf(node)?.filter(({ spec }) => spec.nodeName === name);
      if (reported === undefined) silent.add(name);
      else pods.set(name, reported);
    }
    if (silent.size > 0)
      this.#options.logger.warn("cannot adopt the newer pods of some nodes", { nodes: [...silent].join() });
    return { pods, silent };
  }

  /** The revisions only have to be unused. The adapter raises them to the restore's. */
  #writesFor(records: Records, { put, remove }: Changes, highestRevision: number) {
    const { nowMs, wallMs } = this.#options.clock.now();
    const events = put.flatMap((object) => orphanEventOf(object, wallMs) ?? []);
    return [
      ...[...put, ...events].flatMap((object, index) => {
        const revision = highestRevision + 1 + index;
        return records.writesFor(keyOf(object), {
          key: Buffer.from(keyOf(object)),
          value: encodeObject(object),
          createRevision: revision,
          modRevision: revision,
          version: 1,
          lease: object.kind === "Event" ? Math.ceil(nowMs) + EVENT_TTL_MS : 0,
        });
      }),
      ...remove.flatMap((key) => records.writesFor(key, undefined)),
    ];
  }
}

function reporterOf({ agentId, executorId }: ExecutorRef): string {
  return `${agentId}/${executorId}`;
}

function parseReport(data: Uint8Array): PodReport | undefined {
  try {
    const message: PodReport = JSON.parse(new TextDecoder().decode(data));
    const isValid =
      message.pod === undefined || Boolean(message.pod.metadata.uid && message.pod.spec.nodeName);
    return message.kind === "pod" && isValid ? message : undefined;
  } catch {
    return undefined;
  }
}

function orphanEventOf({ apiVersion, kind, metadata }: Manifest, wallMs: number): Manifest | undefined {
  const { namespace, name, uid, labels } = metadata;
  if (labels?.[ORPHAN_LABEL] === undefined || namespace === undefined) return undefined;
  const message =
    "The restored backup has no owner for this object. Create its owner again, or delete the object.";
  return {
    ...eventFields(
      { apiVersion, kind, namespace, name, uid },
      { type: "Warning", reason: "Orphaned", message },
      wallMs,
    ),
    metadata: { namespace, name: `${uid}.orphan`, uid: `orphan-${uid}` },
  };
}
