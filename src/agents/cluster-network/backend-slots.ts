// Assigns backends to the consecutive slots in which the rules of ruleset.ts look for them.
import { BACKENDS_MAX } from "./limits.ts";

/**
 * A backend keeps its slot if that slot still exists, and the other backends fill the gaps. Removing a backend therefore
 * moves at most one other. A backend that is listed twice gets two slots.
 * @param old the previous result
 */
export function assignSlots(old: readonly string[], backends: readonly string[]): readonly string[] {
  const unassigned = new Map<string, number>();
  for (const backend of backends) unassigned.set(backend, (unassigned.get(backend) ?? 0) + 1);
  const take = (backend: string) => {
    const count = unassigned.get(backend) ?? 0;
    unassigned.set(backend, count - 1);
    return count > 0;
  };
  const length = Math.min(backends.length, BACKENDS_MAX);
  const kept = old.slice(0, length).map((backend) => (take(backend) ? backend : undefined));
  const others = backends.filter(take).values();
  return Array.from({ length }, (_, slot) => kept[slot] ?? others.next().value ?? "");
}
