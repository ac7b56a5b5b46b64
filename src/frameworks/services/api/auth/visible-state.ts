// The state of the services as one client may see it.

import { visibleDefinition } from "../../../shared/auth/redaction.ts";
import type { Rights } from "../../../shared/auth/rights.ts";
import { cachedCheck, VisibleMap } from "../../../shared/auth/visible-map.ts";
import { parentsOf, ROOT } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState, OfferStatistics, RunSpec, ServicesState } from "../../model.ts";

export function visibleState(state: ServicesState, rights: Rights): ServicesState {
  const { desired, instances, deployments } = state;
  const { mayViewAll, isMember } = rights;
  const mayView = mayViewAll ? () => true : cachedCheck(rights.mayView);
  const byPath = <Value>(all: ReadonlyMap<PathId, Value>, show = (value: Value) => value) =>
    new VisibleMap(all, (value, id) => (mayView(id) ? show(value) : undefined));
  const redact = (spec: RunSpec) => visibleDefinition(spec, spec.definition.id, rights);
  let groups = mayViewAll ? desired.groups : undefined;
  return {
    ...state,
    desired: {
      specs: byPath(desired.specs, redact),
      get groups() {
        groups ??= visibleDesiredState(desired, mayView).groups;
        return groups;
      },
    },
    versions: byPath(state.versions, (specs) => new VisibleMap(specs, redact)),
    instances: new VisibleMap(instances, (each) => (mayView(each.specId) ? each : undefined)),
    instancesOf: byPath(state.instancesOf),
    deployments: new VisibleMap(deployments, (each) => (each.after.keys().every(mayView) ? each : undefined)),
    // Their handlers decide what a client sees of them.
    applications: new Map(),
    delays: byPath(state.delays),
    lastFailures: byPath(state.lastFailures),
    offers: byPath(state.offers, (each) => (isMember ? withOwnOffers(each, rights) : each)),
  };
}

export function visibleDesiredState(desired: DesiredState, mayView: (id: PathId) => boolean): DesiredState {
  const specs = filterKeys(desired.specs, mayView);
  const ancestors = new Set([ROOT, ...[...specs.keys()].flatMap(parentsOf)]);
  return { specs, groups: filterKeys(desired.groups, (id) => ancestors.has(id) || mayView(id)) };
}

/** An offer for another role shows that role's name, reservations and volumes. */
function withOwnOffers(statistics: OfferStatistics, { mayView }: Rights): OfferStatistics {
  const unusedOffers = statistics.unusedOffers.filter(({ offer }) =>
    mayView(`/${offer.allocation_info?.role}`),
  );
  return { ...statistics, unusedOffers };
}

function filterKeys<Value>(
  all: ReadonlyMap<PathId, Value>,
  predicate: (id: PathId) => boolean,
): ReadonlyMap<PathId, Value> {
  return new Map([...all].filter(([id]) => predicate(id)));
}
