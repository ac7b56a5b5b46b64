// Assigns pending tasks to offers: first fit, round-robin over the offers to spread the tasks across agents.
import type { Offer } from "../../contract/types.ts";
import { maxOf } from "../../kernel/lists.ts";
import { TASKS_PER_ACCEPT_MAX } from "./limits.ts";
import { OfferedPorts } from "./ports.ts";
import type { TaskRequest } from "./task-request.ts";

export interface Placement<Waiting> {
  readonly offer: Offer;
  /** Never empty. */
  readonly tasks: readonly Waiting[];
  /** More tasks would fit, but one ACCEPT is limited to TASKS_PER_ACCEPT_MAX. */
  readonly isCut: boolean;
}

/** In thousandths, which is the precision of Mesos' scalar arithmetic. */
interface Capacity {
  readonly ports: OfferedPorts;
  cpus: number;
  mem: number;
}

/** Removes the placed tasks from `pending`. */
export function place<Waiting extends { readonly request: TaskRequest }>(
  waiting: Waiting[],
  offers: readonly Offer[],
): readonly Placement<Waiting>[] {
  const plans = offers.map((offer) => newPlan<Waiting>(offer));
  const taken = new Set<Waiting>();
  let open = plans;
  while (open.length > 0) open = open.filter((plan) => takeNext(plan, waiting, taken));
  const others = waiting.filter((task) => !taken.has(task));
  waiting.length = 0;
  for (const task of others) waiting.push(task);
  return plans.filter(({ tasks }) => tasks.length > 0);
}

interface Plan<Waiting> {
  readonly offer: Offer;
  readonly left: Capacity;
  readonly tasks: Waiting[];
  isCut: boolean;
  /** Index into the pending tasks. Earlier tasks are placed or do not fit, and the remaining capacity only shrinks. */
  next: number;
}

function newPlan<Waiting>(offer: Offer): Plan<Waiting> {
  return { offer, left: capacity(offer), tasks: [], isCut: false, next: 0 };
}

/** Returns false if no further task fits or the plan is full. */
function takeNext<Waiting extends { readonly request: TaskRequest }>(
  plan: Plan<Waiting>,
  waiting: readonly Waiting[],
  taken: Set<Waiting>,
): boolean {
  for (; plan.next < waiting.length; plan.next++) {
    const task = waiting[plan.next];
    if (task === undefined || taken.has(task) || !fits(task.request, plan.left)) continue;
    plan.isCut = plan.tasks.length === TASKS_PER_ACCEPT_MAX;
    if (plan.isCut) return false;
    const { cpus, mem, ports } = task.request;
    plan.left.cpus -= millis(cpus);
    plan.left.mem -= millis(mem);
    plan.left.ports.take(ports);
    plan.tasks.push(task);
    taken.add(task);
    return true;
  }
  return false;
}

/** Compares the task's resources with the largest offers, for a warning. */
export function whyNoneFits(request: TaskRequest, offers: readonly Offer[]): string {
  const ports = request.ports?.flatMap(({ host }) => (host === undefined ? [] : ` and port ${host}`)) ?? [];
  const needs = `${request.cpus} CPUs and ${request.mem} MB${ports.join("")}`;
  if (offers.length === 0) return `it needs ${needs}; there are no offers`;
  const largest = (name: string): number => maxOf(offers.map((offer) => amountOf(offer, name)));
  return `it needs ${needs}; the largest offers have ${largest("cpus")} CPUs and ${largest("mem")} MB`;
}

/**
 * Returns the total amount of a scalar resource in an offer, or 0 if the offer has none.
 * @param name for example `cpus`, `gpus`, `mem` or `disk`; memory and disk are in MB
 */
export function amountOf(offer: Offer, name: string): number {
  return thousandthsOf(offer, name) / 1000;
}

function capacity(offer: Offer): Capacity {
  return {
    cpus: thousandthsOf(offer, "cpus"),
    mem: thousandthsOf(offer, "mem"),
    ports: new OfferedPorts(offer),
  };
}

function thousandthsOf({ resources = [] }: Offer, name: string): number {
  let sum = 0;
  for (const resource of resources) if (resource.name === name) sum += millis(resource.scalar?.value ?? 0);
  return sum;
}

function fits(request: TaskRequest, left: Capacity): boolean {
  const hasRoom = millis(request.cpus) <= left.cpus && millis(request.mem) <= left.mem;
  return hasRoom && left.ports.has(request.ports);
}

function millis(value: number): number {
  return Math.round(value * 1000);
}
