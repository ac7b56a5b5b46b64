// Whether new instances may take the place of old ones. Without checks, one that ends right after its start looks for a moment as if it
// worked: nothing that runs is given up for such a version.

import { minOf } from "../../../kernel/lists.ts";
import type { Instance, RunSpec } from "../model.ts";
import type { Core } from "./core.ts";
import { isReady } from "./instances.ts";
import { PROOF_MS } from "./limits.ts";
import { hasHealthChecks, hasReadinessChecks } from "./spec.ts";

/** Those that work. Of a version that nobody checks one has to run for a while, and stands for all. */
export function provenOf(core: Core, spec: RunSpec, current: readonly Instance[]): readonly Instance[] {
  const ready = current.filter((each) => isReady(core, each));
  if (ready.length === 0 || hasHealthChecks(spec) || hasReadinessChecks(spec)) return ready;
  const provenAt = minOf(ready.map(({ since }) => since)) + PROOF_MS;
  if (core.nowMs >= provenAt) return ready;
  core.wakes.add(provenAt, spec.definition.id);
  return [];
}
