// The containers and services that were created through the proxy, with the paths that their requests named. The proxy reads only
// these paths, so it keeps them in a file of its own and never takes them from the cluster.
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { errorMessage, hasCode } from "../../../../kernel/errors.ts";
import { Follower } from "./follower.ts";
import type { Upload } from "./upload.ts";
import type { Upstream } from "./upstream.ts";

interface Tracked {
  readonly uploads: readonly Upload[];
  /** Edits follow only from then on, because the first upload chooses the agent. */
  readonly isStarted: boolean;
}

export interface PathStatus {
  readonly source: string;
  readonly volume: string | undefined;
  readonly problem: string | undefined;
}

/** Stands in for a container's id. */
export function serviceKey(name: string): string {
  return `service ${name}`;
}

export class Tracker {
  readonly #upstream: Upstream;
  readonly #file: string;
  readonly #containers: Map<string, Tracked>;
  /** Replicas share one. */
  readonly #followers = new Map<string, Follower>();

  constructor(upstream: Upstream, file: string) {
    this.#upstream = upstream;
    this.#file = file;
    this.#containers = readContainers(file);
    this.#updateFollowers();
  }

  get isEmpty(): boolean {
    return this.#containers.size === 0;
  }

  uploadsOf(id: string): readonly Upload[] {
    return this.#containers.get(id)?.uploads ?? [];
  }

  add(id: string, uploads: readonly Upload[], isStarted = false): void {
    this.#containers.set(id, { uploads, isStarted });
    this.#save();
  }

  /** Resolves when the cluster has the current files. */
  async prepareStart(id: string): Promise<void> {
    const { uploads = [], isStarted } = this.#containers.get(id) ?? {};
    // One at a time, because the first one places the container.
    for (const upload of uploads) await this.#followerOf(upload).sync(id);
    if (isStarted || !this.#containers.has(id)) return;
    this.#containers.set(id, { uploads, isStarted: true });
    this.#save();
  }

  tick(): void {
    for (const { uploads, isStarted } of this.#containers.values())
      if (isStarted) for (const upload of uploads) this.#followerOf(upload).tick();
  }

  /** Stops following the containers that no longer exist. */
  async forgetRemoved(): Promise<void> {
    if (this.isEmpty) return;
    const removed = new Set(this.#containers.keys());
    const list = <Item>(path: string) => this.#upstream.json<Item[]>("GET", path, { query: { all: "true" } });
    for (const { Id } of await list<{ Id: string }>("/containers/json")) removed.delete(Id);
    if ([...removed].some((key) => key.startsWith(serviceKey(""))))
      for (const { Spec } of await list<{ Spec: { Name: string } }>("/services"))
        removed.delete(serviceKey(Spec.Name));
    for (const id of removed) this.#containers.delete(id);
    if (removed.size > 0) this.#save();
  }

  status(): readonly PathStatus[] {
    return [...this.#followers.values()].map(({ upload, problem }) => ({
      source: upload.source,
      volume: "volume" in upload ? upload.volume : undefined,
      problem,
    }));
  }

  close(): void {
    for (const follower of this.#followers.values()) follower.close();
  }

  #followerOf(upload: Upload): Follower {
    const key = JSON.stringify(upload);
    const follower = this.#followers.get(key) ?? new Follower(this.#upstream, upload);
    this.#followers.set(key, follower);
    return follower;
  }

  #updateFollowers(): void {
    const all = [...this.#containers.values()].flatMap(({ uploads }) => uploads);
    const needed = new Set(all.map((upload) => this.#followerOf(upload)));
    for (const [key, follower] of this.#followers) {
      if (needed.has(follower)) continue;
      follower.close();
      this.#followers.delete(key);
    }
  }

  #save(): void {
    this.#updateFollowers();
    writeFileSync(`${this.#file}.tmp`, JSON.stringify([...this.#containers]), { mode: 0o600, flush: true });
    renameSync(`${this.#file}.tmp`, this.#file);
  }
}

function readContainers(file: string): Map<string, Tracked> {
  try {
    return new Map(JSON.parse(readFileSync(file, "utf8")));
  } catch (error) {
    if (hasCode(error, "ENOENT")) return new Map();
    throw new Error(
      `cannot read ${file}: ${errorMessage(error)}. Delete it, and create the containers again`,
    );
  }
}
