// Matches an instance against an offer. Returns the operations that launch it, or the first reject reason in Marathon's
// order.

import { assertDefined } from "../../../kernel/assert.ts";
import { matchRegex } from "../../../placement/constraints/regex.ts";
import { selectDisks } from "../../../placement/disks.ts";
import type { Resource } from "../../../placement/resources/resources.ts";
import { checkOffer, type OfferRefusal, type OpenOffer } from "../../sdk/placement/offer.ts";
import { placeOf } from "../../shared/placement/place-of.ts";
import { roleOf } from "../../shared/placement/reservations.ts";
import { secretsOf } from "../../shared/tasks/secrets.ts";
import { REJECT_REASONS } from "../core/offers/offer-tally.ts";
import { hasReadinessChecks, isResident } from "../core/run-spec.ts";
import { settingsOf } from "../core/settings/settings.ts";
import type { InstanceMatch, PlacementRequest } from "../interfaces.ts";
import type { RejectReason } from "../model.ts";
import { acceptedRolesOf, needsOfInstance } from "./demand.ts";
import { allocate } from "./resources/allocate.ts";
import { findVolumes } from "./resources/volumes.ts";
import { launchApp } from "./task-info/app-task.ts";
import { launchPod } from "./task-info/pod-tasks.ts";

const SHORTAGES: Readonly<Record<string, RejectReason>> = {
  cpus: "InsufficientCpus",
  mem: "InsufficientMemory",
  disk: "InsufficientDisk",
  gpus: "InsufficientGpus",
};

/** Any other refusal is an `UnfulfilledConstraint`. */
const REASONS: { readonly [Kind in OfferRefusal["kind"]]?: RejectReason } = {
  role: "UnfulfilledRole",
  maintenance: "AgentMaintenance",
  port: "InsufficientPorts",
  "dynamic-ports": "InsufficientPorts",
  "gpu-reserve": "DeclinedScarceResources",
};

export function placeInstance(open: OpenOffer, request: PlacementRequest): InstanceMatch {
  const { spec, instance, peers, nowMs, homeRegion } = request;
  const needs = needsOfInstance(spec, homeRegion, instance);
  const refusal = checkOffer(needs, open, { wallMs: nowMs, matches: matchRegex });
  const disks = disksOf(open, request);
  const isCrowded = peers.check(open.site) !== null;
  if (refusal === null && !isCrowded && typeof disks !== "string")
    return placeAt(open, request, allocate(open, needs, disks, request));
  const accepted = acceptedRolesOf(spec);
  const hasRole = open.offer.resources?.some((each) => accepted.includes(roleOf(each))) === true;
  let reason = refusal === null ? undefined : reasonOf(refusal);
  if (isCrowded) reason = earlierOf(reason, "UnfulfilledConstraint");
  if (typeof disks === "string") reason = earlierOf(reason, disks);
  return { kind: "rejected", reason: hasRole ? assertDefined(reason, "reject reason") : "UnfulfilledRole" };
}

function earlierOf(a: RejectReason | undefined, b: RejectReason): RejectReason {
  return a !== undefined && REJECT_REASONS.indexOf(a) < REJECT_REASONS.indexOf(b) ? a : b;
}

function reasonOf(refusal: OfferRefusal): RejectReason {
  return (
    (refusal.kind === "resource" ? SHORTAGES[refusal.name] : REASONS[refusal.kind]) ?? "UnfulfilledConstraint"
  );
}

/** Returns the instance's existing volumes, or else the disks for its new ones. */
function disksOf(
  { room }: OpenOffer,
  { spec, instance }: PlacementRequest,
): readonly Resource[] | RejectReason {
  const own = instance.place?.volumes ?? [];
  if (own.length > 0) return findVolumes(own, room) ?? "NoCorrespondingReservationFound";
  if (!isResident(spec)) return [];
  const disks = selectDisks(
    settingsOf(spec).persistentVolumes.map(({ info }) => info),
    room,
    matchRegex,
  );
  return disks.ok ? disks.value : "InsufficientDisk";
}

function placeAt(
  { offer, site }: OpenOffer,
  request: PlacementRequest,
  { allocation, rest }: ReturnType<typeof allocate>,
): InstanceMatch {
  const { spec, nowMs } = request;
  const place = placeOf(offer, site);
  const secretOf = secretsOf(spec.definition.secrets, request.secret, spec.secretVersions);
  const grant = { ...allocation, offer, place, request, secretOf };
  const launch = spec.kind === "app" ? launchApp(spec.definition, grant) : launchPod(spec.definition, grant);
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
    remaining: rest,
  };
}
