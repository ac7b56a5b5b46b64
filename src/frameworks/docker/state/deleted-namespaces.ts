// Forgets the events and the build cache of a deleted namespace. They are not among its contents, so its purge leaves them.
import type { CachedBuild } from "../build/cache.ts";
import type { EngineBase } from "../engine.ts";

export function forgetDeletedNamespaces({
  namespaces,
  events,
  table,
  signal,
}: Pick<EngineBase, "namespaces" | "events" | "table" | "signal">): void {
  const builds = table<CachedBuild>("builds");
  let previous = namespaces.current;
  const unwatch = namespaces.watch((next) => {
    for (const name of previous.policies.keys()) {
      if (next.policies.has(name)) continue;
      events.forget(name);
      // A failed write ends the term.
      for (const { key } of builds.list(name)) builds.delete(name, key).catch(() => undefined);
    }
    previous = next;
  });
  signal.addEventListener("abort", unwatch);
}
