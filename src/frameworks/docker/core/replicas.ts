// The containers of one Compose service are replicas, and are spread like the instances of a service.
import type { Offer } from "../../../contract/types.ts";
import { type Location, spreadOver } from "../../../placement/rank.ts";
import { placeOf } from "../../shared/placement/place-of.ts";
import type { CoreState, Tracked } from "./model.ts";

/** Undefined for a container that Compose did not create. */
export function replicaSetOf({ namespace, definition }: Tracked): string | undefined {
  const { "com.docker.compose.project": project, "com.docker.compose.service": service } =
    definition.config.Labels;
  return service === undefined ? undefined : `${namespace} ${project} ${service}`;
}

/** Tries the offers until `launch` succeeds. Among agents with equally many replicas, their order is kept. */
export function launchSpread<Plan extends { readonly offer: Offer }>(
  { replicaSets, containers }: CoreState,
  container: Tracked,
  plans: readonly Plan[],
  launch: (plan: Plan) => boolean,
): boolean {
  const ids = replicaSets.get(replicaSetOf(container) ?? "");
  if (ids === undefined || ids.size < 2) return plans.some(launch);
  const candidates = plans.map((plan) => ({ plan, place: placeOf(plan.offer), isPreferred: true }));
  // Only an offer tells an agent's zone.
  const places = new Map(candidates.map(({ place }) => [place.agentId, place]));
  const replicas = [...ids].flatMap(
    (id): Location | readonly [] => places.get(containers.get(id)?.home?.agentId ?? "") ?? [],
  );
  return spreadOver(candidates, replicas, 1, ({ plan }) => (launch(plan) ? "placed" : "never")) > 0;
}
