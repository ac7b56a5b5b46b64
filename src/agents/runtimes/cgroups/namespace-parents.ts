// Creates, resizes and removes the cgroups of namespaces.
import { existsSync, mkdirSync } from "node:fs";
import { join, relative } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import { maxOf } from "../../../kernel/lists.ts";
import type { NamespaceGroup, NamespaceGroups, NamespaceGroupUsage } from "../../runtime.ts";
import { dirsIn, enableControllers, readText, removeEmptyCgroups } from "./cgroups.ts";
import { type Hierarchy, parseCgroupMounts } from "./mounts.ts";
import { namespaceDir, namespaceSettings, namespacesBelow } from "./namespace-cgroups.ts";
import { resizeCgroup } from "./resize.ts";

type Subtree = Hierarchy & { readonly parent: string };

export class NamespaceParents implements NamespaceGroups {
  /** The namespaces that have a cgroup. */
  readonly names: Set<string> = new Set();
  readonly #subtrees: () => readonly Subtree[];
  readonly #prepare: () => Promise<void>;
  /** The settings that each directory has. */
  readonly #written = new Map<string, string>();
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
      this.names.add(group.name);
      for (const subtree of this.#subtrees()) {
        const dir = namespaceDir(subtree.parent, group.name);
        if (mkdirSync(dir, { recursive: true }) !== undefined) this.#written.delete(dir);
        enableControllers(subtree, dir);
        mkdirSync(join(dir, id), { recursive: true });
      }
      await this.#resize(group);
    });
  }

  update(current: (name: string) => NamespaceGroup): Promise<void> {
    return this.#serialized(async () => {
      for (const name of this.names) {
        const group = current(name);
        this.#removeUnused(group);
        await this.#resize(group);
      }
    });
  }

  processesOf(name: string): number {
    return Number(this.#read("pids", name, "pids.current"));
  }

  usage(): readonly NamespaceGroupUsage[] {
    return [...this.names].map((name) => {
      const [, anonymous = 0] =
        /^(?:total_rss|anon) (\d+)/m.exec(this.#read("memory", name, "memory.stat")) ?? [];
      const dir = this.#dirOf("pids", name);
      const containers = dir === undefined ? [] : dirsIn(dir);
      const pids = maxOf(
        containers.map((id) => Number(this.#read("pids", name, join(id, "pids.current")))),
        0,
      );
      return { name, memoryBytes: Number(anonymous), processes: this.processesOf(name), pids };
    });
  }

  #dirOf(controller: "pids" | "memory", name: string): string | undefined {
    const subtree = this.#subtrees().find(({ controllers }) => controllers.includes(controller));
    return subtree && namespaceDir(subtree.parent, name);
  }

  #read(controller: "pids" | "memory", name: string, file: string): string {
    const dir = this.#dirOf(controller, name);
    return dir === undefined ? "" : readText(join(dir, file));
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
    if (containers.size === 0) this.#remove(name);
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
      // A container that started before the namespace had these limits stays outside.
      const inside = [...group.containers].filter(([id]) => existsSync(join(dir, id)));
      if (inside.length === 0) continue;
      const settings = namespaceSettings(subtree, { ...group, containers: new Map(inside) });
      if (this.#written.get(dir) === JSON.stringify(settings)) continue;
      try {
        await resizeCgroup(dir, settings);
        this.#written.set(dir, JSON.stringify(settings));
      } catch (error) {
        // cgroup v1 refuses a memory limit below the usage. The next round tries again.
        if ((error as NodeJS.ErrnoException).code !== "EBUSY") throw error;
      }
    }
  }

  #serialized(work: () => Promise<void>): Promise<void> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined);
    return done;
  }
}
