// Decides when a few offers are enough for a role. A service goes to the same agents as with all offers if each zone
// offers as many agents as the service has instances (see `shortlistOf`).
import { scalarOf } from "../../../../placement/resources/resources.ts";
import type { OfferSample } from "../../../sdk/pure.ts";
import { needsOfSpec } from "../../placement/demand.ts";
import type { Core } from "../core.ts";
import { SAMPLE_OFFERS_MAX, SAMPLE_OFFERS_MIN } from "../limits.ts";
import { isPinned } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";

/** Returns undefined if the role needs the offers of all agents, or if a sample would not be much smaller. */
export function sampleFor(core: Core, role: string): OfferSample | undefined {
  const [specId, other] = core.queuedRoles.specsOf(role);
  const spec = specId === undefined || other !== undefined ? undefined : core.state.specs.get(specId);
  if (spec === undefined || isPinned(spec) || settingsOf(spec).constraints.length > 0) return undefined;
  const { resources } = needsOfSpec(spec, core.homeRegion);
  const { zones, agents } = core.agents.counts;
  const agentsPerZone = Math.max(
    core.state.instancesOf.get(spec.definition.id)?.size ?? 1,
    Math.floor(SAMPLE_OFFERS_MIN / zones),
  );
  const isSmall = agents > SAMPLE_OFFERS_MIN && zones * agentsPerZone < Math.min(agents, SAMPLE_OFFERS_MAX);
  if (!isSmall || scalarOf(resources, "gpus") > 0) return undefined;
  return {
    role,
    agentsPerZone,
    cpus: scalarOf(resources, "cpus") / 1_000,
    mem: scalarOf(resources, "mem") / 1_000,
  };
}
