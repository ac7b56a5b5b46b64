// Watches one mounted path, and uploads its edits.

import { type FSWatcher, watch } from "node:fs";
import { Semaphore } from "../../../../frameworks/sdk/semaphore.ts";
import { PROXY_RESCAN_MS, PROXY_RETRY_MS, PROXY_UNWATCHED_RESCAN_MS } from "./limits.ts";
import { type LocalFile, lstatIfPresent, scan, stampOf } from "./scan.ts";
import {
  type Comparison,
  compare,
  sendChanges,
  sendSecretFile,
  type Upload,
  uploadError,
  type VolumeUpload,
} from "./upload.ts";
import type { Upstream } from "./upstream.ts";
import { describeKept } from "./warnings.ts";

export class Follower {
  readonly upload: Upload;
  /** Why the container's copy differs from the local one. */
  problem: string | undefined;
  readonly #upstream: Upstream;
  /** By inode, since a directory that was replaced needs a new one. Undefined if it cannot be watched. */
  readonly #watchers = new Map<string, FSWatcher | undefined>();
  readonly #syncs = new Semaphore(1);
  #pending = 0;
  #isClosed = false;
  #rootStamp = "";
  #dueMs = 0;
  #last: Comparison | undefined;

  constructor(upstream: Upstream, upload: Upload) {
    this.#upstream = upstream;
    this.upload = upload;
  }

  /** Starts an upload if something may have changed. The path itself is polled, because it may be missing or replaced. */
  tick(): void {
    if (
      this.#pending === 0 &&
      (performance.now() >= this.#dueMs || this.#rootStamp !== this.#readRootStamp())
    )
      this.sync().catch(() => undefined);
  }

  /** @param container is about to start, so the cluster's copy is checked even if nothing has changed here */
  sync(container?: string): Promise<void> {
    this.#pending++;
    return this.#syncs.run(() => this.#sync(container)).finally(() => this.#pending--);
  }

  close(): void {
    this.#isClosed = true;
    this.#watch([]);
  }

  async #sync(container: string | undefined): Promise<void> {
    const { upload } = this;
    this.#rootStamp = this.#readRootStamp();
    this.#dueMs = Number.POSITIVE_INFINITY;
    try {
      if ("volume" in upload) await this.#syncVolume(upload, container);
      else await sendSecretFile(this.#upstream, upload).then(() => (this.problem = undefined));
    } catch (error) {
      const failure = uploadError(upload.source, error);
      [this.problem, this.#last] = [failure.message, undefined];
      this.#dueIn(PROXY_RETRY_MS);
      throw failure;
    }
  }

  async #syncVolume(upload: VolumeUpload, container: string | undefined): Promise<void> {
    if (container !== undefined || (await this.#hasChanged(upload))) {
      const found = await compare(this.#upstream, upload);
      const directories = [...found.files.values()].filter(({ stats }) => stats.isDirectory());
      this.#watch(directories.map(({ path, stats }) => [`${stats.ino} ${stats.birthtimeMs} ${path}`, path]));
      const isSent = await sendChanges(this.#upstream, upload, found, container);
      // The next round shows what the agent has kept, and sends what changed meanwhile.
      if (isSent) this.#dueIn(0);
      [this.problem, this.#last] = [describeKept(upload, found.state), isSent ? undefined : found];
    }
    this.#dueIn(
      [...this.#watchers.values()].includes(undefined) ? PROXY_UNWATCHED_RESCAN_MS : PROXY_RESCAN_MS,
    );
  }

  /** Spares the cluster a request. Only the cluster knows if a container's directory has become empty, or a conflict has ended. */
  async #hasChanged({ real, subpath }: VolumeUpload): Promise<boolean> {
    if (this.#last === undefined || this.#last.skipped.has(subpath) || this.#last.state.kept.length > 0)
      return true;
    const { files: before, skipped } = this.#last;
    const files = await scan(real, subpath, skipped);
    const isSame = ([key, { stamp, stats }]: [string, LocalFile]) =>
      before.get(key)?.stamp === stamp && before.get(key)?.stats.birthtimeMs === stats.birthtimeMs;
    return files.size !== before.size || ![...files].every(isSame);
  }

  #watch(directories: readonly (readonly [id: string, path: string])[]): void {
    const wanted = new Map(this.#isClosed ? [] : directories);
    for (const [id, watcher] of this.#watchers) {
      if (wanted.has(id)) continue;
      watcher?.close();
      this.#watchers.delete(id);
    }
    for (const [id, path] of wanted) {
      if (this.#watchers.has(id)) continue;
      this.#watchers.set(
        id,
        watchIfPossible(path, () => this.#dueIn(0)),
      );
      // The directory may have changed between the scan and now.
      this.#dueIn(0);
    }
  }

  #dueIn(ms: number): void {
    this.#dueMs = Math.min(this.#dueMs, performance.now() + ms);
  }

  #readRootStamp(): string {
    try {
      const stats = lstatIfPresent(this.upload.real);
      return stats === undefined ? "missing" : stampOf(stats);
    } catch {
      return "unreadable";
    }
  }
}

function watchIfPossible(path: string, onChange: () => void): FSWatcher | undefined {
  try {
    return watch(path, onChange).on("error", onChange);
  } catch {
    return undefined;
  }
}
