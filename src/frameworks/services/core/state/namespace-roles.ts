// Moves services into the role of a namespace that was created after them, and other services out of it. Every stored
// version is rewritten without a deployment, so tasks keep running and no rollback restores the old role.
import { confinedRole, type Namespaces } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { Deployment, RunSpec } from "../../model.ts";
import { type Core, instancesOf, persist, requestOffers } from "../core.ts";
import { countQueued, queuedSpecId } from "../instances/instances.ts";
import { isResident, roleOf } from "../run-spec.ts";

export function confineRoles(core: Core, namespaces: Namespaces): void {
  const confine = (spec: RunSpec): RunSpec => confined(spec, namespaces);
  for (const id of [...core.state.versions.keys()]) confineVersions(core, id, confine);
  for (const deployment of [...core.state.deployments.values()]) confineDeployment(core, deployment, confine);
}

function confineVersions(core: Core, id: PathId, confine: (spec: RunSpec) => RunSpec): void {
  const outdated = [...(core.state.versions.get(id) ?? [])].filter(([, spec]) => confine(spec) !== spec);
  if (outdated.length === 0) return;
  const queued = instancesOf(core, id).filter((instance) => queuedSpecId(instance) !== undefined);
  for (const instance of queued) countQueued(core, instance, -1);
  for (const [version, spec] of outdated) {
    const value = confine(spec);
    core.state.replaceVersion(id, version, value);
    persist(core, { kind: "spec", id, version, value });
  }
  for (const instance of queued) countQueued(core, instance, 1);
  core.dirty.add(id);
  const current = core.state.specs.get(id);
  if (current === undefined) return;
  core.state.specs.set(id, confine(current));
  requestOffers(core, confine(current));
}

function confineDeployment(core: Core, deployment: Deployment, confine: (spec: RunSpec) => RunSpec): void {
  const { id, before, after } = deployment;
  if ([...before.values(), ...after.values()].every((spec) => spec === (spec && confine(spec)))) return;
  const confineAll = (specs: Deployment["before"]) =>
    new Map([...specs].map(([specId, spec]) => [specId, spec && confine(spec)]));
  const value = { ...deployment, before: confineAll(before), after: confineAll(after) };
  core.state.deployments.set(id, value);
  persist(core, { kind: "deployment", id, value });
}

/** A resident service keeps its role, because its volumes are offered to no other. */
function confined(spec: RunSpec, namespaces: Namespaces): RunSpec {
  const previous = roleOf(spec);
  const role = confinedRole(spec.definition.id, previous, namespaces);
  if (role === previous || isResident(spec)) return spec;
  const replace = (roles: readonly string[]) => roles.map((each) => (each === "*" ? each : role));
  if (spec.kind === "app") {
    const { acceptedResourceRoles: roles } = spec.definition;
    const accepted = roles === undefined ? {} : { acceptedResourceRoles: replace(roles) };
    return { ...spec, definition: { ...spec.definition, role, ...accepted } };
  }
  const { scheduling } = spec.definition;
  const roles = scheduling.placement?.acceptedResourceRoles;
  const placement = roles && {
    placement: { ...scheduling.placement, acceptedResourceRoles: replace(roles) },
  };
  return { ...spec, definition: { ...spec.definition, role, scheduling: { ...scheduling, ...placement } } };
}
