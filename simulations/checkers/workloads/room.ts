// Decides whether waiting work has room, from the rules in the manual. It shares no code with the scheduler, so that a
// mistake there shows. Where the manual leaves the scheduler a choice, it says that there is no room.
import type { Task } from "../../../src/state/model.ts";
import { type Constraint, FIXED_PORT, SHOP, type Waiting, type Work } from "../../actors/users/objects.ts";
import { isWithin, lineageOf } from "../preemption/usage.ts";
import type { SeenAgent } from "./seen.ts";
import { type ClusterView, isSame } from "./view.ts";

/** The part of the cluster that a namespace may use by default. */
const NAMESPACE_SHARE = 0.8;
/** An upper bound of the ports of a node or a replica. */
const KUBERNETES_PORTS = 10;
const ROUNDING = 1e-6;

/** A task, an executor or a hold. */
export interface Use extends Pick<Task, "agentId" | "role" | "resources"> {
  readonly work?: Work | undefined;
}

export function hasRoom(view: ClusterView, waiting: Waiting, uses: readonly Use[]): boolean {
  return (
    fitsAgents(view, waiting, uses) &&
    isWithinLimits(view, waiting, uses) &&
    leavesGuarantees(view, waiting, uses)
  );
}

export function fitsAgents(
  view: ClusterView,
  { work, together, hostname }: Waiting,
  uses: readonly Use[],
): boolean {
  const peers = uses.filter((use) => isSame(use.work, work));
  // During an update, the constraints may count the old instances or not.
  const peerSets = [peers, peers.filter((use) => use.work === work)].map((set) =>
    set.flatMap(({ agentId }) => view.agent(agentId) ?? []),
  );
  const slots = view
    .agents()
    .filter(
      (agent) => isOpen(agent) && (hostname ?? agent.hostname) === agent.hostname && suits(view, work, agent),
    )
    .filter((agent) =>
      peerSets.every((set) => (work.constraints ?? []).every((each) => meets(each, agent, set))),
    )
    .map((agent) =>
      slotsOn(
        agent,
        work,
        uses.filter(({ agentId }) => agentId === agent.id),
      ),
    );
  return sum(slots) >= together;
}

export function isOpen({ isConnected, isDeactivated, hasMaintenance }: SeenAgent): boolean {
  return isConnected && !isDeactivated && !hasMaintenance;
}

/** Whether the work may run on the agent, whatever else runs. */
export function suits({ state }: ClusterView, work: Work, agent: SeenAgent): boolean {
  const volume = [...state.namedVolumes.values()].find(({ owner }) =>
    work.namespace === "" ? owner === "" : owner.includes(work.namespace),
  );
  if (work.hasVolume && (volume?.agentId ?? agent.id) !== agent.id) return false;
  if (work.usesClusterNetwork && !agent.hasClusterNetwork) return false;
  return (work.constraints ?? []).every((constraint) => meets(constraint, agent, []));
}

function meets([field, operator, value]: Constraint, agent: SeenAgent, peers: readonly SeenAgent[]): boolean {
  const read = ({ hostname, zone, attributes }: SeenAgent) =>
    field === "hostname" ? hostname : field === "@zone" ? zone : attributes[field];
  const [own, values] = [read(agent), peers.map(read)];
  if (own === undefined) return operator === "UNLIKE";
  const count = (wanted: string | undefined) => values.filter((each) => each === wanted).length;
  switch (operator) {
    case "IS":
      return own === value;
    case "LIKE":
    case "UNLIKE":
      return new RegExp(`^(${value})$`).test(own) === (operator === "LIKE");
    case "UNIQUE":
    case "MAX_PER":
      return count(own) < Number(value ?? 1);
    case "CLUSTER":
      return count(own) === values.length;
    case "GROUP_BY":
      return (
        count(own) === 0 ||
        (new Set(values).size >= Number(value ?? 0) && values.every((each) => count(each) >= count(own)))
      );
  }
}

/** How many further tasks fit on the agent. */
function slotsOn(agent: SeenAgent, work: Work, uses: readonly Use[]): number {
  // The SDK frameworks lack the capability GPU_RESOURCES.
  if (work.kind === "group" && agent.gpus > 0) return 0;
  if (work.hostPort === "fixed" && portsOf(uses).includes(FIXED_PORT)) return 0;
  const gpus = agent.gpus - amountOf(uses, "gpus");
  const keptForGpus = work.gpus || gpus <= 0 ? 0 : gpus / agent.gpus / 2;
  // By default, an app accepts no reservations of its role's ancestors.
  const mayUseReserved = work.role === SHOP && !work.avoidsReservations;
  const usedCpus = amountOf(uses, "cpus") - (mayUseReserved ? agent.reservedCpus : reservedCpusOf(uses));
  const ports =
    work.kind === "pod" ? KUBERNETES_PORTS : Number(work.gang === true || work.hostPort !== undefined);
  const times = (free: number, needed = 0) =>
    needed === 0 ? Infinity : Math.max(0, Math.floor(free / needed + ROUNDING));
  return Math.min(
    times(agent.cpus * (1 - keptForGpus) - usedCpus, work.cpus),
    times(agent.mem * (1 - keptForGpus) - amountOf(uses, "mem"), work.mem),
    times(gpus, work.gpus),
    times(agent.ports - portsOf(uses).length, ports),
  );
}

export function isWithinLimits(
  view: ClusterView,
  { work, together }: Waiting,
  uses: readonly Use[],
): boolean {
  const agents = view.agents().filter(({ isConnected }) => isConnected);
  return lineageOf(work.role).every((role) =>
    (["cpus", "mem", "gpus"] as const).every((name) => {
      const share =
        role === work.namespace ? NAMESPACE_SHARE * sum(agents.map((agent) => agent[name])) : Infinity;
      const used = name === "cpus" ? chargedCpus(view, role, uses) : amountOf(usesOf(role, uses), name);
      const needed = together * (work[name] ?? 0);
      return needed === 0 || used + needed <= (view.options.roles[role]?.limits?.[name] ?? share);
    }),
  );
}

/** The CPUs that the role's guarantee has left. Negative if the role uses more. */
export function unusedGuarantee(view: ClusterView, role: string, uses: readonly Use[]): number {
  return (view.options.roles[role]?.guarantees?.cpus ?? 0) - chargedCpus(view, role, uses);
}

export function isGuaranteed(view: ClusterView, { work, together }: Waiting, uses: readonly Use[]): boolean {
  const children = Object.keys(view.options.roles).filter((role) => role.startsWith(`${work.role}/`));
  const promised = sum(children.map((role) => Math.max(0, unusedGuarantee(view, role, uses))));
  return lineageOf(work.role).every(
    (role) => unusedGuarantee(view, role, uses) - promised >= together * work.cpus,
  );
}

/** Work beyond its own guarantee cannot count on the unused guarantees of other roles. */
function leavesGuarantees(view: ClusterView, waiting: Waiting, uses: readonly Use[]): boolean {
  const others = Object.keys(view.options.roles).filter((role) => role !== waiting.work.role);
  const promised = sum(others.map((role) => Math.max(0, unusedGuarantee(view, role, uses))));
  if (promised === 0 || isGuaranteed(view, waiting, uses)) return true;
  const free = view
    .agents()
    .filter(isOpen)
    .map(({ id, cpus }) => {
      const here = uses.filter(({ agentId }) => agentId === id);
      return cpus - amountOf(here, "cpus") + reservedCpusOf(here);
    });
  return sum(free) - promised >= waiting.together * waiting.work.cpus;
}

/** A reservation counts toward its role's quota even while it is unused. */
function chargedCpus({ options }: ClusterView, role: string, uses: readonly Use[]): number {
  const own = usesOf(role, uses);
  const reserved =
    role === SHOP ? sum(Object.values(options.hosts).map(({ reservedCpus }) => reservedCpus)) : 0;
  return amountOf(own, "cpus") - reservedCpusOf(own) + reserved;
}

function usesOf(role: string, uses: readonly Use[]): readonly Use[] {
  return uses.filter((use) => isWithin(use.role, role));
}

function amountOf(uses: readonly Use[], wanted: string): number {
  let millis = 0;
  for (const { resources } of uses)
    for (const { name, value } of resources)
      if (name === wanted && value.kind === "scalar") millis += value.millis;
  return millis / 1_000;
}

export function reservedCpusOf(uses: readonly Use[]): number {
  let millis = 0;
  for (const { resources } of uses)
    for (const { name, value, meta } of resources)
      if (name === "cpus" && value.kind === "scalar" && meta !== "") millis += value.millis;
  return millis / 1_000;
}

function portsOf(uses: readonly Use[]): readonly number[] {
  const ranges = uses.flatMap(({ resources }) =>
    resources.flatMap(({ value }) => (value.kind === "ranges" ? value.ranges : [])),
  );
  return ranges.flatMap(({ begin, end }) => Array.from({ length: end - begin + 1 }, (_, at) => begin + at));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
