// Describes a role's queued services for a sample of offers.
import { type SampledWork, sampleOf } from "../../../runtime/offer-sample.ts";
import type { OfferSample } from "../../../sdk/pure.ts";
import { needsOfSpec } from "../../placement/demand.ts";
import type { Core } from "../core.ts";
import { isPinned } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";

export function sampleFor(core: Core, role: string): OfferSample | undefined {
  return sampleOf(role, core.agents.counts, queuedIn(core, role));
}

function* queuedIn(
  { queuedRoles, state, homeRegion }: Core,
  role: string,
): Generator<SampledWork | undefined> {
  for (const id of queuedRoles.specsOf(role)) {
    const spec = state.specs.get(id);
    if (spec === undefined || isPinned(spec) || settingsOf(spec).constraints.length > 0) yield undefined;
    else yield { needs: needsOfSpec(spec, homeRegion), replicas: state.instancesOf.get(id)?.size ?? 1 };
  }
}
