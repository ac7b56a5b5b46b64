// Presents the held offers to a core as slots, and builds the task for a slot.

import { AcceptBudget } from "../../contract/calls/accept.ts";
import { isOnAgent, type VolumeRequest } from "../../contract/named-volumes.ts";
import type { Offer, OfferOperation, TaskInfo } from "../../contract/types.ts";
import { matchesGpuType, parseGpuType } from "../../kernel/agents/gpu-type.ts";
import type { Site } from "../../placement/feasible.ts";
import { canJoinNetwork } from "../../placement/networks.ts";
import { type Candidate, ranked } from "../../placement/rank.ts";
import { type Demand, gpuTypeConstraints, taskInfo } from "../sdk/index.ts";
import { candidateOf, loadsOf } from "../sdk/placement/loads.ts";
import { needsOf } from "../sdk/placement/needs.ts";
import { checkOffer, type OpenOffer, openOffer, takeFrom } from "../sdk/placement/offer.ts";
import { defaultNetworkOf, namespaceOf } from "../shared/definitions/namespaces.ts";
import { hostNameOf } from "../shared/definitions/paths.ts";
import { identityOfService, withNetworkIdentity } from "../shared/placement/networks.ts";
import { placeOf } from "../shared/placement/place-of.ts";
import { omitUndefined } from "../shared/tasks/omit-undefined.ts";
import { type FrameworkState, hasDemandId, roleOf, type Step, type WorkloadRecord } from "./model.ts";
import type { Launch, OfferedAgent, Slot, TaskResources } from "./types.ts";
import { secretsOf, volumesOf } from "./uses.ts";

/** All held offers of one agent for one role, during one step. */
export interface AgentPlan extends Candidate {
  readonly offers: readonly [Offer, ...Offer[]];
  remaining: OpenOffer;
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

/** The best agent comes first. */
export function plansOf(offers: readonly Offer[]): readonly AgentPlan[] {
  const groups = Map.groupBy(
    offers,
    (offer) => `${offer.agent_id.value} ${roleOfOffer(offer)} ${offer.demand_id ?? offer.held_for ?? ""}`,
  );
  const plans = [...groups.values()].flatMap(([first, ...others]): AgentPlan[] => {
    if (first === undefined) return [];
    const resources = [first, ...others].flatMap((offer) => offer.resources ?? []);
    // The newest offer has the current reserve for free GPUs.
    const remaining = openOffer({ ...(others.at(-1) ?? first), resources });
    const candidate = candidateOf(remaining);
    return [
      { ...candidate, offers: [first, ...others], remaining, operations: [], budget: new AcceptBudget() },
    ];
  });
  return ranked(plans, { needs: { resources: [] }, replicas: [], loads: loadsOf(offers) });
}

/** What a task needs, for offers and for demand. Its volumes must have their full names. */
export function describeSlot(state: FrameworkState, path: string, resources: TaskResources): Demand {
  const { cpus, mem, gpus = 0, gpuType, ports = 0, namedVolumes = [] } = resources;
  const network = networkOf(state, path);
  return {
    name: path,
    role: roleOf(state, path),
    resources: { cpus, mem, ...(gpus > 0 && { gpus }) },
    ...(ports > 0 && { dynamicPorts: ports }),
    ...(gpuType !== undefined && { constraints: [gpuTypeConstraints(gpuType)] }),
    ...(network?.isRequired === true && { networks: [network.name] }),
    ...(namedVolumes.some(isOnAgent) && { namedVolumes: namedVolumes.filter(isOnAgent) }),
  };
}

/** Leaves the plan unchanged. @param claims receives the slots that the core takes */
export function offeredAgent(
  step: Step,
  workload: WorkloadRecord,
  plan: AgentPlan,
  claims: Map<Slot, Claim>,
): OfferedAgent {
  const { state, random, wallMs } = step;
  const [offer] = plan.offers;
  let { remaining } = plan;
  return {
    hostname: offer.hostname,
    get attributes() {
      return Object.fromEntries(remaining.site.attributes.map(({ name, text }) => [name, text]));
    },
    take(resources) {
      checkResources(resources);
      const namedVolumes = volumesOf(workload, resources);
      const needs = needsOf(describeSlot(state, workload.path, { ...resources, namedVolumes }));
      if (checkOffer(needs, remaining, { wallMs, matches: matchesGpuType }) !== null) return undefined;
      if (state.volumes.check(namedVolumes.filter(isOnAgent), remaining.offer) !== null) return undefined;
      if (isTakenElsewhere(namedVolumes, plan, claims)) return undefined;
      const { rest, dynamicPorts } = takeFrom(remaining, needs, random.uint32() / 2 ** 32);
      remaining = rest;
      const slot = Object.freeze({ host: hostOf(offer), ports: Object.freeze(dynamicPorts) });
      claims.set(slot, { plan, resources: { ...resources, namedVolumes } });
      return slot;
    },
  };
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
    claims
      .values()
      .some((claim) => claim.plan !== plan && claim.resources.namedVolumes?.some(isShared) === true)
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

/** The network of a workload's containers. Undefined outside namespaces. */
function networkOf({ namespaces }: FrameworkState, path: string) {
  const policy = namespaces.policies.get(namespaceOf(path, namespaces) ?? "");
  return policy && { name: defaultNetworkOf(namespaces).name ?? "bridge", isRequired: !policy.hostNetwork };
}

/**
 * Undefined if the agent cannot join the namespace's network, and the policy allows no other. A slot is taken before the
 * task is known to be a container, so such an agent offers the workload nothing.
 */
export function containerNetworkOf({ state }: Step, path: string, { attributes }: Site): string | undefined {
  const network = networkOf(state, path);
  if (network === undefined) return "host";
  if (canJoinNetwork(network.name, attributes)) return network.name;
  return network.isRequired ? undefined : "bridge";
}

/** The caller sets the resources. All tasks of a workload have its name, like the instances of a service. */
export function taskInfoOf(
  step: Step,
  record: WorkloadRecord,
  id: string,
  launch: Launch,
  { plan, resources: { cpus, mem, gpuType, namedVolumes } }: Claim,
): TaskInfo {
  const { path, definition } = record;
  const { slot, command, image, environment, healthCheck, killGraceSeconds, timeLimitSeconds } = launch;
  const name = hostNameOf(path);
  const network = (image && containerNetworkOf(step, path, plan.remaining.site)) || "host";
  const ports = network === "host" ? [] : slot.ports.map((port) => ({ container: port, host: port }));
  const workload = { kind: step.core.kind, path };
  const optional = omitUndefined({
    image,
    environment,
    healthCheck,
    killGraceSeconds,
    timeLimitSeconds,
    batch: launch.batch,
    restartGroup: launch.longRunning === true ? path : undefined,
    gangId: launch.gang === true ? path : undefined,
    demandId: hasDemandId(step.state.demands.get(path)) ? path : undefined,
    gpuType,
    namedVolumes,
    secrets: secretsOf(record, launch),
    user: definition.spec.user || undefined,
  });
  const { offer } = plan.remaining;
  const info = taskInfo(id, { id, name, workload, cpus, mem, command, network, ports, ...optional }, offer);
  const container = withNetworkIdentity(info.container, identityOfService(path), placeOf(offer));
  const discovered = slot.ports.map((number) => ({ number, protocol: "tcp" }));
  return {
    ...info,
    ...omitUndefined({ container }),
    discovery: { visibility: "FRAMEWORK", name, ports: { ports: discovered } },
  };
}
