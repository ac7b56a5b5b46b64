// Describes whether a resource request fits on any agent.
import { formatCount, formatResource } from "../format.ts";

/** Considers only resource amounts, not constraints or quotas. */
export type ResourceFit =
  | { readonly kind: "no-agents" | "nowhere-together" }
  | { readonly kind: "too-large"; readonly name: string; readonly wanted: number; readonly largest: number }
  | { readonly kind: "full" | "free"; readonly agents: number };

/** @param hasRequest whether the framework has declared the resources that it needs */
export function describeFit(fit: ResourceFit, hasRequest: boolean): string {
  if (!hasRequest && fit.kind === "full") return "The cluster has no free resources.";
  if (!hasRequest && fit.kind === "free") return "Resources are free, but the framework receives no offers.";
  switch (fit.kind) {
    case "no-agents":
      return "No agents are available.";
    case "too-large":
      return `Requests ${formatResource(fit.name, fit.wanted)}, but the largest agent has ${formatResource(fit.name, fit.largest)}.`;
    case "nowhere-together":
      return "No single agent has all of the requested resources.";
    case "full":
      return `Insufficient free resources on the ${formatCount(fit.agents, "agent")} large enough for the request.`;
    case "free":
      return `Enough resources are free on ${formatCount(fit.agents, "agent")}; placement is blocked for another reason.`;
  }
}
