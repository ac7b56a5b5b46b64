// Presents the held offers to a core as slots, and builds the task for a slot.

import { AcceptBudget } from "../../contract/calls/accept.ts";
import { hasVolumeOptions, isOnAgent, type VolumeRequest } from "../../contract/named-volumes.ts";
import type { Offer, OfferOperation, Resource, TaskInfo } from "../../contract/types.ts";
import { offersGpuType, parseGpuType } from "../../kernel/agents/gpu-type.ts";
import { groupBy } from "../../kernel/lists.ts";
import { withGpusLast } from "../../placement/gpu-reserve.ts";
import { ineligibilityOf } from "../runtime/eligibility.ts";
import { taskInfo } from "../sdk/index.ts";
import { defaultNetworkOf, namespaceOf } from "../shared/definitions/namespaces.ts";
import { hostNameOf } from "../shared/definitions/paths.ts";
import { identityOfService, withNetworkIdentity } from "../shared/placement/networks.ts";
import { placeOf } from "../shared/placement/place-of.ts";
import { preferPlainResources } from "../shared/placement/reservations.ts";
import { ResourcePool } from "../shared/placement/resource-pool.ts";
import { takeScalars } from "../shared/placement/scalars.ts";
import { omitUndefined } from "../shared/tasks/omit-undefined.ts";
import { hasDemandId, type Step, type WorkloadRecord } from "./model.ts";
import type { Launch, OfferedAgent, Slot, TaskResources } from "./types.ts";
import { secretsOf, volumesOf } from "./uses.ts";

/** All held offers of one agent for one role, during one step. */
export interface AgentPlan {
  readonly offers: readonly [Offer, ...Offer[]];
  remaining: readonly Resource[];
  readonly operations: OfferOperation[];
  /** A decision is never split, so the one that fills the budget still launches. Later ones do not see the agent. */
  readonly budget: AcceptBudget;
}

export interface Claim {
  readonly plan: AgentPlan;
  readonly resources: TaskResources;
}

export function roleOfOffer({ allocation_info }: Offer): string {
  return allocation_info?.role ?? "*";
}

export function hostOf({ url, hostname }: Offer): string {
  return url?.address.ip ?? hostname;
}

/** Agents with GPUs come last. */
export function plansOf(offers: readonly Offer[]): readonly AgentPlan[] {
  const groups = groupBy(
    withGpusLast(offers, (offer) => offer).flat(),
    (offer) => `${offer.agent_id.value} ${roleOfOffer(offer)} ${offer.demand_id ?? ""}`,
  );
  return [...groups.values()].flatMap(([first, ...others]): AgentPlan[] => {
    if (first === undefined) return [];
    const remaining = [first, ...others].flatMap(({ resources = [] }) => resources);
    return [{ offers: [first, ...others], remaining, operations: [], budget: new AcceptBudget() }];
  });
}

/** Leaves the plan unchanged. @param claims receives the slots that the core takes */
export function offeredAgent(
  step: Step,
  workload: WorkloadRecord,
  plan: AgentPlan,
  claims: Map<Slot, Claim>,
): OfferedAgent {
  const { random } = step;
  const [offer] = plan.offers;
  let { remaining } = plan;
  return {
    hostname: offer.hostname,
    get attributes() {
      return Object.fromEntries(placeOf(offer).attributes.map(({ name, text }) => [name, text]));
    },
    take(resources) {
      checkResources(resources);
      if (!offersGpuType(offer, resources.gpuType)) return undefined;
      const namedVolumes = volumesOf(workload, resources);
      if (!canMount(step, namedVolumes, { ...offer, resources: remaining })) return undefined;
      if (isTakenElsewhere(namedVolumes, plan, claims)) return undefined;
      const anyPorts = Array.from({ length: resources.ports ?? 0 }, () => 0);
      const taken = take(remaining, resources, anyPorts, random.uint32() / 2 ** 32, plan.offers.at(-1));
      if (taken === undefined) return undefined;
      remaining = taken.remaining;
      const slot = Object.freeze({ host: hostOf(offer), ports: Object.freeze(taken.ports) });
      claims.set(slot, { plan, resources: { ...resources, namedVolumes } });
      return slot;
    },
  };
}

function canMount({ state, wallMs }: Step, volumes: readonly VolumeRequest[], offer: Offer): boolean {
  if (volumes.length === 0) return true;
  const needs = { usesVolumeOptions: () => hasVolumeOptions(volumes) };
  return (
    ineligibilityOf(offer, needs, wallMs) === undefined &&
    state.volumes.check(volumes.filter(isOnAgent), offer) === null
  );
}

/** The first slot of a decision determines the agent of a volume that does not exist yet. */
function isTakenElsewhere(
  volumes: readonly VolumeRequest[],
  plan: AgentPlan,
  claims: Map<Slot, Claim>,
): boolean {
  const isShared = (other: VolumeRequest) =>
    isOnAgent(other) && volumes.some(({ name }) => name === other.name);
  return (
    volumes.length > 0 &&
    [...claims.values()].some(
      (claim) => claim.plan !== plan && claim.resources.namedVolumes?.some(isShared) === true,
    )
  );
}

/** The masters would reject the framework's whole ACCEPT or REQUEST, with the other workloads' parts. */
export function checkResources({ cpus, mem, gpus = 0, gpuType, ports = 0 }: TaskResources): void {
  const areAmounts = [cpus, mem].every((each) => Number.isFinite(each) && each > 0);
  const areCounts = [gpus, ports].every((each) => Number.isInteger(each) && each >= 0 && each < 2 ** 16);
  if (!areAmounts || !areCounts)
    throw new Error("cpus and mem must be positive, and gpus and ports must be whole numbers");
  if (gpuType !== undefined && parseGpuType(String(gpuType)) === undefined)
    throw new Error("gpuType must be a model of GPU, such as a100");
}

/**
 * @param ports 0 takes any port
 * @param offer if given, its reserve for free GPUs applies
 */
export function take(
  from: readonly Resource[],
  { cpus, mem, gpus = 0 }: TaskResources,
  ports: readonly number[],
  portPosition = 0,
  offer?: Offer,
) {
  const pool = new ResourcePool(from, preferPlainResources);
  const scalars = takeScalars(pool, [{ cpus, mem, gpus }], offer);
  if (typeof scalars === "string") return undefined;
  const taken = pool.takePorts(ports, () => portPosition);
  if (taken === null) return undefined;
  const resources = [...scalars.flat(), ...taken.resources];
  return { resources, ports: taken.hostPorts, remaining: pool.resources };
}

/**
 * Undefined if the agent cannot join the namespace's network, and the policy allows no other. A slot is taken before the
 * task is known to be a container, so such an agent offers the workload nothing.
 */
export function containerNetworkOf(
  { state: { namespaces }, wallMs }: Step,
  path: string,
  offer: Offer,
): string | undefined {
  const policy = namespaces.policies.get(namespaceOf(path, namespaces) ?? "");
  if (policy === undefined) return "host";
  const network = defaultNetworkOf(namespaces).name ?? "bridge";
  if (ineligibilityOf(offer, { networks: [network] }, wallMs) === undefined) return network;
  return policy.hostNetwork ? "bridge" : undefined;
}

/** The caller sets the resources. All tasks of a workload have its name, like the instances of a service. */
export function taskInfoOf(
  step: Step,
  record: WorkloadRecord,
  id: string,
  launch: Launch,
  { plan, resources: { cpus, mem, namedVolumes } }: Claim,
): TaskInfo {
  const { path, definition } = record;
  const { slot, command, image, environment, healthCheck, killGraceSeconds, timeLimitSeconds } = launch;
  const name = hostNameOf(path);
  const network = (image && containerNetworkOf(step, path, plan.offers[0])) || "host";
  const ports = network === "host" ? [] : slot.ports.map((port) => ({ container: port, host: port }));
  const workload = { kind: step.core.kind, path };
  const optional = omitUndefined({
    image,
    environment,
    healthCheck,
    killGraceSeconds,
    timeLimitSeconds,
    batch: launch.batch,
    gangId: launch.gang === true ? path : undefined,
    demandId: hasDemandId(step.state.demands.get(path)) ? path : undefined,
    namedVolumes,
    secrets: secretsOf(record, launch),
    user: definition.spec.user || undefined,
  });
  const offer = { ...plan.offers[0], resources: plan.remaining };
  const info = taskInfo(id, { id, name, workload, cpus, mem, command, network, ports, ...optional }, offer);
  const container = withNetworkIdentity(info.container, identityOfService(path), placeOf(offer));
  const discovered = slot.ports.map((number) => ({ number, protocol: "tcp" }));
  return {
    ...info,
    ...omitUndefined({ container }),
    discovery: { visibility: "FRAMEWORK", name, ports: { ports: discovered } },
  };
}
