// Adjusts a store that was restored from a backup, before the core loads it.

import { withSkew } from "../../../runtime/steady-time.ts";
import type { Deployment } from "../../model.ts";
import { type Core, persist } from "../core.ts";
import type { StateEntry } from "../state/entries.ts";

export function adjustToRestore(core: Core, entries: Iterable<StateEntry>): Iterable<StateEntry> {
  const { restore } = core;
  if (restore?.isNew !== true) return entries;
  return [...entries].map((entry) => {
    const next = adjusted(core, entry, restore.counterBase);
    if (next !== entry) persist(core, next);
    return next;
  });
}

/**
 * Later launches get task ids that nobody has seen. Timeouts start again, because their cause may have ended since the
 * backup: they would roll back a finished deployment, remove a renewed preview, or give up an instance whose agent has returned.
 */
function adjusted(core: Core, entry: StateEntry, idBase: number): StateEntry {
  if (entry.kind === "deployment" && entry.value !== undefined)
    return { ...entry, value: withSkew({ ...withoutPauses(entry.value), startedAt: core.wallMs }, core) };
  if (entry.kind === "release" && entry.value?.expiry !== undefined) {
    const { expiry } = entry.value;
    const at = core.wallMs + expiry.afterSeconds * 1_000;
    return { ...entry, value: { ...entry.value, expiry: withSkew({ ...expiry, at }, core) } };
  }
  if (entry.kind === "autoscaler" && entry.value !== undefined)
    return { ...entry, value: { ...entry.value, lower: [] } };
  if (entry.kind !== "instance" || entry.value === undefined) return entry;
  const instance = { ...entry.value, idBase };
  const isRunning = instance.condition === "Running";
  return { ...entry, value: isRunning ? instance : withSkew({ ...instance, since: core.wallMs }, core) };
}

function withoutPauses({ pausedAt: _at, pausedMs: _ms, ...deployment }: Deployment): Deployment {
  if (deployment.canaries === undefined) return deployment;
  const canaries = Object.entries(deployment.canaries).map(([id, { healthySince: _, ...each }]) => [
    id,
    each,
  ]);
  return { ...deployment, canaries: Object.fromEntries(canaries) };
}
