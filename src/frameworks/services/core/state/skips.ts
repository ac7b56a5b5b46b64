// Records what the scheduler decides not to do for a run spec.
import { isSkipDue, type SkipReason, skipAt, withSkip } from "../../../../kernel/declarations/skips.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { type Core, persist } from "../core.ts";

export function recordSkip(core: Core, id: PathId, reason: SkipReason, about?: string): void {
  const [before, skip] = [core.skips.get(id)?.skips, skipAt(core.wallMs, reason, about)];
  if (!core.state.specs.has(id) || !isSkipDue(before, skip)) return;
  const value = { skips: withSkip(before, skip) };
  core.skips.set(id, value);
  persist(core, { kind: "skips", id, value });
}

export function forgetSkips(core: Core, id: PathId): void {
  if (core.skips.delete(id)) persist(core, { kind: "skips", id, value: undefined });
}
