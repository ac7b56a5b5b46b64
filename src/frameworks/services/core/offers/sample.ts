// Describes a role's queued services for a sample of offers.
import { spreadOver } from "../../../../placement/rank.ts";
import { fitsInto } from "../../../../placement/room.ts";
import { SAMPLE_OFFERS_MAX } from "../../../runtime/limits.ts";
import { type SampledWork, sampleOf } from "../../../runtime/offer-sample.ts";
import type { OfferSample } from "../../../sdk/pure.ts";
import type { RunSpec } from "../../model.ts";
import { needsOfSpec } from "../../placement/demand.ts";
import type { Core } from "../core.ts";
import { withWindow } from "../instances/leaving-agents.ts";
import { isPinned } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";
import { isSuitable, replicasOf } from "../spread/replicas.ts";

export function sampleFor(core: Core, role: string): OfferSample | undefined {
  return sampleOf(role, core.agents.counts, queuedIn(core, role), () => bestAgentsFor(core, role));
}

/** Spreads the queued instances over the known agents. Returns undefined if they need many, or if some find none. */
function bestAgentsFor(core: Core, role: string): readonly string[] | undefined {
  const specs = [...core.queuedRoles.specsOf(role)].flatMap((id) => core.state.specs.get(id) ?? []);
  const queuedOf = ({ definition }: RunSpec) => core.launchQueue.get(definition.id)?.size ?? 0;
  const total = specs.reduce((sum, spec) => sum + queuedOf(spec), 0);
  if (total > Math.min(SAMPLE_OFFERS_MAX, core.agents.counts.agents / 2)) return undefined;
  const candidates = core.agents
    .rotated(total)
    .map((agent) => ({ agent, place: withWindow(core, agent.place) }));
  const chosen = new Set<string>();
  for (const spec of specs) {
    const needs = needsOfSpec(spec, core.homeRegion);
    const replicas = replicasOf(core, spec).map(({ place }) => place);
    const placed = spreadOver(candidates, replicas, queuedOf(spec), ({ agent, place: { agentId } }) => {
      const isOpen = !core.agents.isSilent(agentId, core.nowMs) && isSuitable(core, spec, agent);
      if (!isOpen || !fitsInto(needs, agent.room)) return "never";
      chosen.add(agentId);
      return "placed";
    });
    if (placed < queuedOf(spec)) return undefined;
  }
  return chosen.size > 0 ? [...chosen] : undefined;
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
