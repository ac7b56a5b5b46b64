// Creates, resizes and removes the cgroups of namespaces.
import { existsSync, mkdirSync } from "node:fs";
import { join, relative } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import { maxOf } from "../../../kernel/lists.ts";
import {
  type NamespaceGroup,
  type NamespaceGroups,
  type NamespaceGroupUsage,
  requestBytesOf,
  requestedBytes,
} from "../../runtime.ts";
import { sendSignal } from "../proc.ts";
import { cgroupPids, dirsIn, enableControllers, readText, removeEmptyCgroups } from "./cgroups.ts";
import { unreclaimableBytes } from "./memory.ts";
import { type Hierarchy, parseCgroupMounts } from "./mounts.ts";
import {
  cgroupNamesOf,
  isRevocableCgroup,
  namespaceDir,
  namespaceSettings,
  namespacesBelow,
} from "./namespace-cgroups.ts";
import { resizeCgroup } from "./resize.ts";

type Subtree = Hierarchy & { readonly parent: string };

export class NamespaceParents implements NamespaceGroups {
  /** The names of the namespaces' cgroups. */
  readonly names: Set<string> = new Set();
  readonly #subtrees: () => readonly Subtree[];
  readonly #prepare: () => Promise<void>;
  /** The settings that each directory has. */
  readonly #written = new Map<string, string>();
  /** The containers that were killed at the limit burst, with their cgroup or their pod's. */
  readonly #killed = new Map<string, string>();
  /** Changes are serialized, so that older totals do not overwrite newer ones. */
  #last: Promise<unknown> = Promise.resolve();

  /** @param prepare creates the agent's parent cgroup */
  constructor(subtrees: () => readonly Subtree[], prepare: () => Promise<void>) {
    this.#subtrees = subtrees;
    this.#prepare = prepare;
  }

  /** Finds the cgroups of an earlier agent process. */
  recover(): void {
    for (const { parent } of this.#subtrees())
      for (const name of namespacesBelow(parent)) this.names.add(name);
  }

  join(id: ContainerId, current: () => NamespaceGroup): Promise<void> {
    return this.#serialized(async () => {
      await this.#prepare();
      const group = current();
      const [regular, revocable] = cgroupNamesOf(group.name);
      const name = group.containers.get(id)?.revocable ? revocable : regular;
      this.names.add(name);
      for (const subtree of this.#subtrees()) {
        const dir = namespaceDir(subtree.parent, name);
        if (mkdirSync(dir, { recursive: true }) !== undefined) this.#written.delete(dir);
        enableControllers(subtree, dir);
        mkdirSync(join(dir, id), { recursive: true });
      }
      await this.#resize(this.#partOf(group, name));
    });
  }

  update(current: (name: string) => NamespaceGroup): Promise<void> {
    return this.#serialized(async () => {
      for (const [id, dir] of this.#killed) if (!existsSync(dir)) this.#killed.delete(id);
      for (const name of this.names) {
        const group = current(cgroupNamesOf(name)[0]);
        this.#removeUnused({ ...group, name });
        await this.#resize(this.#partOf(group, name));
      }
    });
  }

  /** "namespace" if the agent, in place of the kernel, has killed the container at the limit burst. */
  outOfMemory(id: string): false | "namespace" {
    return this.#killed.has(id) && "namespace";
  }

  processesOf(name: string): number {
    return cgroupNamesOf(name).reduce((sum, each) => sum + this.#processesIn(each), 0);
  }

  usage(): readonly NamespaceGroupUsage[] {
    const namespaces = new Set([...this.names].map((name) => cgroupNamesOf(name)[0]));
    return [...namespaces].map((name) => {
      const cgroups = cgroupNamesOf(name);
      const counts = cgroups.flatMap((each) =>
        dirsIn(this.#dirOf("pids", each) ?? "").map((id) => this.#processesIn(each, id)),
      );
      const memoryBytes = cgroups.reduce((sum, each) => sum + this.#memoryIn(each), 0);
      return { name, memoryBytes, processes: this.processesOf(name), pids: maxOf(counts, 0) };
    });
  }

  /**
   * The limits of one of a namespace's two cgroups. Each gets the processes that the other leaves. Only the revocable
   * one gives up memory, so that its containers die first.
   */
  #partOf(group: NamespaceGroup, name: string): NamespaceGroup {
    const [regular, revocable] = cgroupNamesOf(name);
    const other = name === regular ? revocable : regular;
    if (!this.names.has(other)) return { ...group, name };
    const processes = remainder(group.processes, this.#processesIn(other));
    const dir = this.#dirOf("memory", regular);
    if (name === regular || dir === undefined) return { ...group, name, processes };
    const excess = this.#memoryIn(regular) - requestedBytes({ containers: containersIn(dir, group) });
    return { ...group, name, processes, burstBytes: remainder(group.burstBytes, Math.max(0, excess)) };
  }

  #memoryIn(name: string): number {
    const subtree = this.#subtrees().find(({ controllers }) => controllers.includes("memory"));
    return subtree === undefined
      ? 0
      : unreclaimableBytes(subtree.version, namespaceDir(subtree.parent, name));
  }

  #dirOf(controller: "pids" | "memory", name: string): string | undefined {
    const subtree = this.#subtrees().find(({ controllers }) => controllers.includes(controller));
    return subtree && namespaceDir(subtree.parent, name);
  }

  #processesIn(name: string, container = ""): number {
    const dir = this.#dirOf("pids", name);
    return dir === undefined ? 0 : Number(readText(join(dir, container, "pids.current")));
  }

  /** Removes the namespaces' cgroups that have no containers. */
  removeEmpty(): void {
    for (const name of this.names) this.#remove(name);
  }

  /** Removes the empty cgroups that failed launches have left. */
  #removeUnused({ name, containers }: NamespaceGroup): void {
    for (const { parent } of this.#subtrees()) {
      const dir = namespaceDir(parent, name);
      const unused = dirsIn(dir).filter((id) => !containers.has(id as ContainerId));
      removeEmptyCgroups(unused.map((id) => join(dir, id)));
    }
    if (containers.size === 0 || isRevocableCgroup(name)) this.#remove(name);
  }

  #remove(name: string): void {
    const dirs = this.#subtrees().map(({ parent }) => namespaceDir(parent, name));
    if (dirs.some((dir) => dirsIn(dir).length > 0) || removeEmptyCgroups(dirs).length > 0) return;
    this.names.delete(name);
    for (const dir of dirs) this.#written.delete(dir);
    // runc also creates the cgroup in the hierarchies that the agent does not use.
    const paths = this.#subtrees().map(({ mount, parent }) => relative(mount, namespaceDir(parent, name)));
    for (const mount of parseCgroupMounts(readText("/proc/self/mountinfo")))
      removeEmptyCgroups(paths.map((path) => join(mount.path, path)));
  }

  async #resize(group: NamespaceGroup): Promise<void> {
    for (const subtree of this.#subtrees()) {
      const dir = namespaceDir(subtree.parent, group.name);
      const containers = containersIn(dir, group);
      if (containers.size === 0) continue;
      const settings = namespaceSettings(subtree, { ...group, containers });
      if (this.#written.get(dir) === JSON.stringify(settings)) continue;
      try {
        await resizeCgroup(dir, settings);
        this.#written.set(dir, JSON.stringify(settings));
      } catch (error) {
        // cgroup v1 refuses a memory limit below the usage. The next round tries again.
        if ((error as NodeJS.ErrnoException).code !== "EBUSY") throw error;
        if (isRevocableCgroup(group.name)) await this.#killLargestExcess(dir, containers);
      }
    }
  }

  /** Does on cgroup v1 what the kernel does on v2 when a limit falls below the usage. */
  async #killLargestExcess(dir: string, containers: NamespaceGroup["containers"]): Promise<void> {
    const [victim] = [...containers]
      .map(([id, limits]) => ({ id, excess: unreclaimableBytes(1, join(dir, id)) - requestBytesOf(limits) }))
      .sort((a, b) => b.excess - a.excess);
    if (victim === undefined || victim.excess <= 0) return;
    const pids = await cgroupPids([join(dir, victim.id)]);
    if (pids.length === 0) return;
    // The children of a pod's cgroup are its containers.
    const members = dirsIn(join(dir, victim.id));
    for (const id of [victim.id, ...members]) this.#killed.set(id, join(dir, victim.id));
    sendSignal(pids, "SIGKILL");
  }

  #serialized(work: () => Promise<void>): Promise<void> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined);
    return done;
  }
}

/** A container that started before the namespace had these limits stays outside. */
function containersIn(dir: string, { containers }: NamespaceGroup): NamespaceGroup["containers"] {
  return new Map([...containers].filter(([id]) => existsSync(join(dir, id))));
}

function remainder(limit: number | undefined, used: number): number | undefined {
  return limit === undefined ? undefined : Math.max(0, limit - used);
}
