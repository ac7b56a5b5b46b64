// Which of the known agents could run an instance.
import { NETWORK_ATTRIBUTE } from "../../../../kernel/network-names.ts";
import { satisfies } from "../../../../placement/constraints/evaluate.ts";
import { matchRegex } from "../../../../placement/constraints/regex.ts";
import { avoidsGpus } from "../../../../placement/room.ts";
import { siteOfPlace } from "../../../shared/placement/place-of.ts";
import type { RunSpec } from "../../model.ts";
import { needsOfSpec } from "../../placement/demand.ts";
import { type Core, isAgentLeaving } from "../core.ts";
import type { KnownAgent } from "./known-agents.ts";

/** A guess without an offer, which alone shows the networks that an agent supports. */
export function isSuitable(core: Core, spec: RunSpec, { place, hasGpus }: KnownAgent): boolean {
  const needs = needsOfSpec(spec, core.homeRegion);
  if (isAgentLeaving(core, place.agentId) || (hasGpus && !core.agents.allHaveGpus && avoidsGpus(needs)))
    return false;
  const groups = needs.constraints?.map((group) =>
    group.filter(({ selector }) => selector.kind !== "attribute" || selector.name !== NETWORK_ATTRIBUTE),
  );
  return groups === undefined || satisfies(groups, siteOfPlace(place), matchRegex);
}
