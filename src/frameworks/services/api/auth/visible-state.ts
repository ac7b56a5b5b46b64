// The state of the services as one client may see it.

import { visibleDefinition } from "../../../shared/auth/redaction.ts";
import type { Rights } from "../../../shared/auth/rights.ts";
import { parentsOf, ROOT } from "../../../shared/definitions/paths.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState, OfferStatistics, RunSpec, ServicesState } from "../../model.ts";

export function visibleState(state: ServicesState, rights: Rights): ServicesState {
  const visible = rights.mayViewAll ? state : filterState(state, rights.mayView);
  const { desired, versions, offers } = visible;
  const redact = (spec: RunSpec) => visibleDefinition(spec, spec.definition.id, rights);
  return {
    ...visible,
    desired: { ...desired, specs: mapValues(desired.specs, redact) },
    versions: mapValues(versions, (specs) => mapValues(specs, redact)),
    offers: rights.isMember ? mapValues(offers, (statistics) => withOwnOffers(statistics, rights)) : offers,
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

function mapValues<Value>(all: ReadonlyMap<string, Value>, map: (value: Value) => Value): Map<string, Value> {
  return new Map([...all].map(([key, value]) => [key, map(value)]));
}

function filterState(state: ServicesState, mayView: (id: PathId) => boolean): ServicesState {
  const { desired, deployments, instances } = state;
  const instancesOf = filterKeys(state.instancesOf, mayView);
  return {
    ...state,
    desired: visibleDesiredState(desired, mayView),
    versions: filterKeys(state.versions, mayView),
    instances: new Map([...instances].filter(([, { specId }]) => instancesOf.has(specId))),
    instancesOf,
    deployments: new Map([...deployments].filter(([, { after }]) => [...after.keys()].every(mayView))),
    delays: filterKeys(state.delays, mayView),
    lastFailures: filterKeys(state.lastFailures, mayView),
    offers: filterKeys(state.offers, mayView),
  };
}

function filterKeys<Value>(
  all: ReadonlyMap<PathId, Value>,
  predicate: (id: PathId) => boolean,
): ReadonlyMap<PathId, Value> {
  return new Map([...all].filter(([id]) => predicate(id)));
}
