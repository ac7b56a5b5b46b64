// Assigns pending tasks to offers: first fit, round-robin over the offers to spread the tasks across agents. Agents
// with GPUs come last.

import { AcceptBudget } from "../../../contract/calls/accept.ts";
import { hasVolumeOptions, VolumePlacement } from "../../../contract/named-volumes.ts";
import type { Offer } from "../../../contract/types.ts";
import { offersGpuType } from "../../../kernel/agents/gpu-type.ts";
import { maxOf } from "../../../kernel/lists.ts";
import { lacksVolumeOptions, TOO_OLD_FOR_VOLUME_OPTIONS } from "../../../kernel/volumes/older-agents.ts";
import { type GpuReserve, gpuReserveOf, strandsGpus, withGpusLast } from "../../../placement/gpu-reserve.ts";
import { canJoinNetwork, noAgentCanJoin } from "../../../placement/networks.ts";
import { TASKS_PER_ACCEPT_MAX } from "../limits.ts";
import { networksOf } from "./networks.ts";
import { OfferedPorts } from "./ports.ts";
import { type TaskRequest, volumesOf } from "./task-request.ts";

export interface Placement<Task> {
  readonly offer: Offer;
  /** Never empty. */
  readonly tasks: readonly Task[];
  /** More tasks would fit, but one ACCEPT is limited in size, and to TASKS_PER_ACCEPT_MAX tasks. */
  readonly isTruncated: boolean;
}

/** In thousandths, which is the precision of Mesos' scalar arithmetic. */
interface Capacity {
  readonly ports: OfferedPorts;
  readonly reserve: GpuReserve | undefined;
  cpus: number;
  mem: number;
  gpus: number;
}

/** Removes the placed tasks from `pending`. */
export function place<Task extends { readonly request: TaskRequest }>(
  pending: Task[],
  offers: readonly Offer[],
  volumes: VolumePlacement = new VolumePlacement(undefined),
): readonly Placement<Task>[] {
  const plans = offers.map((offer) => newPlan<Task>(offer));
  const placed = new Set<Task>();
  for (let open of withGpusLast(plans, ({ offer }) => offer))
    while (open.length > 0) open = open.filter((plan) => placeNext(plan, pending, placed, volumes));
  const others = pending.filter((task) => !placed.has(task));
  pending.length = 0;
  for (const task of others) pending.push(task);
  return plans.filter(({ tasks }) => tasks.length > 0);
}

interface Plan<Task> {
  readonly offer: Offer;
  readonly remaining: Capacity;
  readonly tasks: Task[];
  readonly budget: AcceptBudget;
  isTruncated: boolean;
  /** Index into the pending tasks. Earlier tasks are placed or do not fit, and the remaining capacity only shrinks. */
  next: number;
}

function newPlan<Task>(offer: Offer): Plan<Task> {
  return {
    offer,
    remaining: capacity(offer),
    tasks: [],
    budget: new AcceptBudget(),
    isTruncated: false,
    next: 0,
  };
}

/** Returns false if no further task fits or the plan is full. */
function placeNext<Task extends { readonly request: TaskRequest }>(
  plan: Plan<Task>,
  pending: readonly Task[],
  placed: Set<Task>,
  volumes: VolumePlacement,
): boolean {
  for (; plan.next < pending.length; plan.next++) {
    const task = pending[plan.next];
    if (task === undefined || placed.has(task) || !fits(task.request, plan.remaining)) continue;
    if (!canJoin(task.request, plan.offer) || !canMount(task.request, plan.offer)) continue;
    if (!offersGpuType(plan.offer, task.request.gpuType)) continue;
    const requests = volumesOf(task.request);
    if (volumes.check(requests, plan.offer) !== null) continue;
    plan.isTruncated = plan.tasks.length === TASKS_PER_ACCEPT_MAX || !plan.budget.add([task.request]);
    if (plan.isTruncated) return false;
    const { cpus, mem, gpus = 0, ports } = task.request;
    plan.remaining.cpus -= toThousandths(cpus);
    plan.remaining.mem -= toThousandths(mem);
    plan.remaining.gpus -= toThousandths(gpus);
    plan.remaining.ports.take(ports);
    if (requests.length > 0) volumes.claim(requests, plan.offer);
    plan.tasks.push(task);
    placed.add(task);
    return true;
  }
  return false;
}

/** Compares the task's resources with the largest offers, for a warning. */
export function explainNoFit(
  request: TaskRequest,
  offers: readonly Offer[],
  volumes?: VolumePlacement,
): string {
  const reasons = offers.map((offer) => volumes?.check(volumesOf(request), offer) ?? null);
  const [reason = null] = reasons;
  if (reason !== null && !reasons.includes(null)) return reason;
  const ports = request.ports?.flatMap(({ host }) => (host === undefined ? [] : ` and port ${host}`)) ?? [];
  const gpus = request.gpus ? ` and ${[request.gpus, request.gpuType ?? [], "GPUs"].flat().join(" ")}` : "";
  const needs = `${request.cpus} CPUs and ${request.mem} MB${gpus}${ports.join("")}`;
  if (offers.length === 0) return `it needs ${needs}; there are no offers`;
  if (!offers.some((offer) => canJoin(request, offer))) return noAgentCanJoin(networksOf(request).join(", "));
  if (!offers.some((offer) => canMount(request, offer)))
    return `the agents are ${TOO_OLD_FOR_VOLUME_OPTIONS}`;
  const largest = (name: string): number => maxOf(offers.map((offer) => amountOf(offer, name)));
  return `it needs ${needs}; the largest offers have ${largest("cpus")} CPUs and ${largest("mem")} MB`;
}

/**
 * Returns the total amount of a scalar resource in an offer, or 0 if the offer has none.
 * @param name for example `cpus`, `gpus`, `mem` or `disk`; memory and disk are in MB
 */
export function amountOf(offer: Offer, name: string): number {
  return totalThousandths(offer, name) / 1000;
}

function capacity(offer: Offer): Capacity {
  return {
    cpus: totalThousandths(offer, "cpus"),
    mem: totalThousandths(offer, "mem"),
    gpus: totalThousandths(offer, "gpus"),
    reserve: gpuReserveOf(offer),
    ports: new OfferedPorts(offer),
  };
}

function totalThousandths({ resources = [] }: Offer, name: string): number {
  let sum = 0;
  for (const resource of resources)
    if (resource.name === name) sum += toThousandths(resource.scalar?.value ?? 0);
  return sum;
}

function fits(request: TaskRequest, remaining: Capacity): boolean {
  const cpus = remaining.cpus - toThousandths(request.cpus);
  const mem = remaining.mem - toThousandths(request.mem);
  const gpus = remaining.gpus - toThousandths(request.gpus ?? 0);
  if (!(cpus >= 0 && mem >= 0 && gpus >= 0)) return false;
  if (remaining.reserve && !request.gpus && strandsGpus(remaining.reserve, { cpus, mem, gpus })) return false;
  return remaining.ports.has(request.ports);
}

function canJoin(request: TaskRequest, { attributes = [] }: Offer): boolean {
  return networksOf(request).every((network) =>
    canJoinNetwork(
      network,
      attributes.map(({ name, text }) => ({ name, text: text?.value ?? "" })),
    ),
  );
}

function canMount({ namedVolumes }: TaskRequest, offer: Offer): boolean {
  return namedVolumes === undefined || !lacksVolumeOptions(offer) || !hasVolumeOptions(namedVolumes);
}

function toThousandths(value: number): number {
  return Math.round(value * 1000);
}
