// The containers and services that were created through the proxy, with the paths that their requests named. The proxy reads only
// these paths and others that its user has mounted, so it keeps them in a file of its own.
import type { RunKind, UploadedMount } from "../../../../frameworks/docker/uploads/api.ts";
import { Semaphore } from "../../../../kernel/concurrency/semaphore.ts";
import type { Bind } from "./binds.ts";
import type { Occasion } from "./copies/round.ts";
import type { Notice } from "./copies/warnings.ts";
import { Follower } from "./follower.ts";
import type { ProjectScope } from "./project.ts";
import { readMap, writeMap } from "./state-file.ts";
import type { Upload, VolumeUpload } from "./upload.ts";
import type { Workstation } from "./workstation.ts";

export interface Output {
  readonly upload: VolumeUpload;
  /** The paths that other containers had written before the start, each with a digest of its listing. */
  readonly foreign: readonly (readonly [key: string, digest: string])[];
}

export interface RoundTrip {
  /** Those that have not come back yet. */
  readonly outputs: readonly Output[];
  /** The proxy downloads them even if no client waits. It tries that once. */
  readonly isDue: boolean;
}

export interface Tracked {
  readonly uploads: readonly Upload[];
  /** Edits follow only from then on, because the first upload chooses the agent. */
  readonly isStarted: boolean;
  /** For resolving the mounts again at each start. Absent for a service, and if an older proxy created the container. */
  readonly request?: {
    readonly binds: readonly Bind[];
    readonly scope: ProjectScope;
    /** Without the content of secret files. */
    readonly mounts: readonly UploadedMount[];
    readonly isAutoRemoved: boolean;
    /** Absent if an older proxy created the container. */
    readonly runKind?: RunKind;
  };
  /** Of the latest start. Absent if an older proxy started the container. */
  readonly trip?: RoundTrip | undefined;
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
  readonly #workstation: Workstation;
  readonly #file: string;
  readonly #containers: Map<string, Tracked>;
  /** Replicas share one. */
  readonly #followers = new Map<string, Follower>();
  /** By volume. */
  readonly #syncs = new Map<string, Semaphore>();
  readonly #retained = new Set<{ readonly id: string }>();

  constructor(workstation: Workstation, file: string) {
    this.#workstation = workstation;
    this.#file = file;
    this.#containers = readMap(file);
    this.#updateFollowers();
  }

  get isEmpty(): boolean {
    return this.#containers.size === 0;
  }

  get(id: string): Tracked | undefined {
    return this.#containers.get(id);
  }

  set(id: string, tracked: Tracked): void {
    if (JSON.stringify(tracked) === JSON.stringify(this.get(id))) return;
    this.#containers.set(id, tracked);
    this.#save();
  }

  update(id: string, fields: Partial<Tracked>): void {
    const tracked = this.get(id);
    if (tracked !== undefined) this.set(id, { ...tracked, ...fields });
  }

  /** The foreground containers whose output the proxy has yet to download. */
  get due(): readonly string[] {
    return [...this.#containers].flatMap(([id, { trip }]) => (trip?.isDue ? id : []));
  }

  isRetained(id: string): boolean {
    return [...this.#retained].some((entry) => entry.id === id);
  }

  /** Resolves when the cluster has the current files, but for those that the notices name. */
  async sync(id: string, occasion: Occasion): Promise<readonly Notice[]> {
    const notices: (readonly Notice[])[] = [];
    // One at a time, because the first one places the container.
    for (const upload of this.get(id)?.uploads ?? [])
      notices.push(await this.#followerOf(upload).sync(occasion));
    return notices.flat();
  }

  /** Runs work between the uploads into a volume. */
  exclusively<T>(volume: string, work: () => Promise<T>): Promise<T> {
    return this.#syncsOf(volume).run(work);
  }

  /** Remembers a container during the work, even if it is removed. */
  retaining(id: string, work: () => Promise<void>): Promise<void> {
    const entry = { id };
    this.#retained.add(entry);
    return work().finally(() => this.#retained.delete(entry));
  }

  tick(): void {
    for (const { uploads, isStarted } of this.#containers.values())
      if (isStarted) for (const upload of uploads) this.#followerOf(upload).tick();
  }

  refresh(): void {
    for (const follower of this.#followers.values()) follower.refresh();
  }

  /** Stops following the containers that no longer exist. */
  async forgetRemoved(): Promise<void> {
    if (this.isEmpty) return;
    const removed = new Set(this.#containers.keys());
    const list = <Item>(path: string) =>
      this.#workstation.upstream.json<Item[]>("GET", path, { query: { all: "true" } });
    for (const { Id } of await list<{ Id: string }>("/containers/json")) removed.delete(Id);
    if ([...removed].some((key) => key.startsWith(serviceKey(""))))
      for (const { Spec } of await list<{ Spec: { Name: string } }>("/services"))
        removed.delete(serviceKey(Spec.Name));
    for (const { id } of this.#retained) removed.delete(id);
    for (const id of this.due) removed.delete(id);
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

  #syncsOf(volume: string): Semaphore {
    return this.#syncs.getOrInsertComputed(volume, () => new Semaphore(1));
  }

  #followerOf(upload: Upload): Follower {
    const key = JSON.stringify(upload);
    const follower =
      this.#followers.get(key) ??
      new Follower(
        this.#workstation,
        upload,
        "volume" in upload ? this.#syncsOf(upload.volume) : new Semaphore(1),
      );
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
    const volumes = new Set(all.map((upload) => "volume" in upload && upload.volume));
    for (const volume of this.#syncs.keys()) if (!volumes.has(volume)) this.#syncs.delete(volume);
  }

  #save(): void {
    this.#updateFollowers();
    writeMap(this.#file, this.#containers);
  }
}
