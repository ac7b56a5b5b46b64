// Matches an instance against an offer. Returns the operations that launch it, or the first reject reason in Marathon's
// order.

import type { Offer } from "../../../contract/types.ts";
import { ineligibilityOf } from "../../runtime/eligibility.ts";
import { Constraints } from "../../shared/placement/constraints.ts";
import { networkNamesOf } from "../../shared/placement/networks.ts";
import type { Place, RemainingOffer } from "../../shared/placement/place.ts";
import { placeOf } from "../../shared/placement/place-of.ts";
import { roleOf, UNRESERVED } from "../../shared/placement/reservations.ts";
import { ResourcePool } from "../../shared/placement/resource-pool.ts";
import { secretsOf } from "../../shared/tasks/secrets.ts";
import { withDelegatedChecks } from "../checks/delegation.ts";
import { configVersionOf, hasReadinessChecks } from "../core/run-spec.ts";
import { usesVolumeOptions } from "../definitions/mounted-volumes.ts";
import type { PlaceInstance, Placement, PlacementRequest } from "../interfaces.ts";
import type { RejectReason, RunSpec } from "../model.ts";
import { allocate, preferenceOf } from "./resources/allocate.ts";
import { findVolumes } from "./resources/volumes.ts";
import { constraintsOf, hasRegionConstraint } from "./spec-constraints.ts";
import { launchApp } from "./task-info/app-task.ts";
import { launchPod } from "./task-info/pod-tasks.ts";

/** The returned function holds only caches. Its result depends only on its arguments. */
export function newPlacement(): PlaceInstance {
  const constraints = new Constraints();
  return (offered, request) => {
    const place = placeOf(offered.offer);
    const reason = findRejectReason(offered, request, place, constraints);
    return reason === undefined ? placeAt(offered, request, place, constraints) : reject(reason);
  };
}

function reject(reason: RejectReason): Placement {
  return { kind: "rejected", reason };
}

/** Runs the checks that do not depend on resource amounts. */
function findRejectReason(
  { offer, resources: unused }: RemainingOffer,
  { spec, instance, peers, nowMs, homeRegion }: PlacementRequest,
  place: Place,
  constraints: Constraints,
): RejectReason | undefined {
  const { role, networks } = spec.definition;
  const region = homeRegion === undefined || hasRegionConstraint(spec) ? undefined : homeRegion;
  const needs = {
    role,
    networks: networkNamesOf(networks),
    region,
    usesVolumeOptions: () => usesVolumeOptions(spec.definition),
  };
  const obstacle = ineligibilityOf(offer, needs, nowMs)?.kind;
  if (obstacle === "role" || !hasAcceptedResources(offer, spec)) return "UnfulfilledRole";
  const others = { instances: peers, since: configVersionOf(spec) };
  if (
    obstacle === "region" ||
    obstacle === "network" ||
    obstacle === "volume-options" ||
    !constraints.areMet(constraintsOf(spec), place, others)
  )
    return "UnfulfilledConstraint";
  if (findVolumes(instance.place?.volumes ?? [], unused ?? []) === null)
    return "NoCorrespondingReservationFound";
  return obstacle === "maintenance" ? "AgentMaintenance" : undefined;
}

function hasAcceptedResources({ resources = [] }: Offer, spec: RunSpec): boolean {
  const accepted = acceptedRolesOf(spec);
  return resources.some((each) => accepted.has(roleOf(each)));
}

function acceptedRolesOf({ kind, definition }: RunSpec): ReadonlySet<string> {
  const roles =
    kind === "app"
      ? definition.acceptedResourceRoles
      : definition.scheduling?.placement?.acceptedResourceRoles;
  return new Set(roles === undefined || roles.length === 0 ? [UNRESERVED, definition.role] : roles);
}

function placeAt(
  { offer, resources: unused = [] }: RemainingOffer,
  request: PlacementRequest,
  place: Place,
  constraints: Constraints,
): Placement {
  const { spec, nowMs } = request;
  const pool = new ResourcePool(unused, preferenceOf(request, acceptedRolesOf(spec)));
  const allocation = allocate(offer, pool, request, constraints);
  if (typeof allocation === "string") return reject(allocation);
  const secretOf = secretsOf(spec.definition.secrets, request.secret);
  const grant = { ...allocation, offer, place, request, secretOf };
  const launch =
    spec.kind === "app"
      ? launchApp(withDelegatedChecks(spec.definition, place), grant)
      : launchPod(spec.definition, grant);
  // Persisted before the launch, so that DNS never sees a running task without its readiness state.
  const readiness = hasReadinessChecks(spec) ? { isReady: false } : {};
  return {
    kind: "placed",
    operations: [...allocation.operations, launch.operation],
    place: { ...place, volumes: allocation.localVolumes },
    tasks: Object.fromEntries(
      Object.entries(launch.tasks).map(([name, task]) => [
        name,
        { ...task, ...readiness, ipAddresses: [], stagedAt: nowMs },
      ]),
    ),
    remaining: { offer, resources: pool.resources },
  };
}
