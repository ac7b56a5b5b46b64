// Matches offers to waiting containers, oldest first. No offer is held: each one is accepted
// or declined in the step that receives it.

import { AcceptBudget } from "../../../contract/calls/accept.ts";
import { type VolumeInfo, VolumePlacement } from "../../../contract/named-volumes.ts";
import type { Offer, Resource, TaskInfo } from "../../../contract/types.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { assert } from "../../../kernel/assert.ts";
import { TOO_OLD_FOR_VOLUME_OPTIONS } from "../../../kernel/volumes/older-agents.ts";
import { withGpusLast } from "../../../placement/gpu-reserve.ts";
import { noAgentCanJoin } from "../../../placement/networks.ts";
import { ineligibilityOf } from "../../runtime/eligibility.ts";
import type { Demand } from "../../sdk/pure.ts";
import { type Run, usesVolumeOptions } from "../model.ts";
import { eligibleAgents } from "./affinity.ts";
import {
  DECLINE_RESTART_SECONDS,
  DECLINE_SECONDS,
  LAUNCHES_PER_STEP_MAX,
  RUNS_RETAINED_MAX,
  WAIT_CHECK_MS_MIN,
} from "./limits.ts";
import type { CoreState, Home, OfferBatch, TaskBuilder, Tracked, Wait } from "./model.ts";
import { awaitsFiles, followVolumes, formerLayerId } from "./moved-volumes.ts";
import { launchSpread } from "./replicas.ts";
import { call, roleOf, type Step, save } from "./step.ts";

interface Plan {
  readonly offer: Offer;
  readonly role: string;
  resources: readonly Resource[];
  readonly tasks: TaskInfo[];
  readonly budget: AcceptBudget;
}

interface Batch {
  readonly plans: readonly Plan[];
  readonly volumes: ReadonlyMap<string, VolumeInfo>;
  readonly volumePlacement: VolumePlacement;
}

export function handleOffers(step: Step, { offers, volumes }: OfferBatch): void {
  step.state.offerControl.onOffers(offers, step.nowMs);
  const plans = offers.map(
    (offer): Plan => ({
      offer,
      role: offer.allocation_info?.role ?? "*",
      resources: offer.resources ?? [],
      tasks: [],
      budget: new AcceptBudget(),
    }),
  );
  const byName = new Map(volumes?.volumes.map((volume) => [volume.name, volume]));
  launchWaiting(step, { plans, volumes: byName, volumePlacement: new VolumePlacement(volumes) });
  for (const { offer, tasks } of plans) {
    if (tasks.length === 0) continue;
    // Without a filter, the master offers the rest at once, which batches concurrent starts.
    const operations = [{ type: "LAUNCH", launch: { task_infos: tasks } } as const];
    call(step, { kind: "accept", offerIds: [offer.id.value], operations, refuseSeconds: 0 });
  }
  const roles = new Set(plans.map(({ role }) => role));
  for (const role of roles) {
    const unused = plans.filter((plan) => plan.role === role && plan.tasks.length === 0);
    const offerIds = unused.map(({ offer }) => offer.id.value);
    if (offerIds.length > 0)
      step.offerCalls.push({ kind: "decline", offerIds, refuseSeconds: refuseSecondsOf(step.state, role) });
  }
  // A decline triggers no allocation, so the other roles would wait for the allocation interval.
  for (const { role, since } of step.state.waiting.values()) {
    if (roles.has(role) || step.nowMs - since > WAIT_CHECK_MS_MIN) continue;
    step.state.offerControl.requestAgain(role);
  }
}

function refuseSecondsOf({ waiting, containers }: CoreState, role: string): number {
  const goals = [...waiting].filter(([, wait]) => wait.role === role).map(([id]) => containers.get(id)?.goal);
  if (goals.length === 0) return 0;
  return goals.every((goal) => goal === "restart") ? DECLINE_RESTART_SECONDS : DECLINE_SECONDS;
}

function launchWaiting(step: Step, batch: Batch): void {
  const { state } = step;
  let launches = 0;
  for (const [id, wait] of [...state.waiting]) {
    const container = state.containers.get(id);
    const plans = batch.plans.filter(({ role }) => role === wait.role);
    if (container === undefined || plans.length === 0) continue;
    const launch = () => launchWithVolumes(step, container, wait, { ...batch, plans });
    if (launches === LAUNCHES_PER_STEP_MAX) state.offerControl.request(wait.role);
    else if (step.guard(() => `container ${container.name} (${id})`, launch)) {
      launches++;
      if (wait.wasRejected) state.progressAt = step.nowMs;
    } else wait.wasRejected = true;
  }
}

function launchWithVolumes(step: Step, container: Tracked, wait: Wait, batch: Batch): boolean {
  const volumes = step.builder.volumesOf(container).flatMap(({ name }) => batch.volumes.get(name) ?? []);
  // A start does not time out during a move.
  if (volumes.some(({ move }) => move !== undefined)) wait.since = step.nowMs;
  const followed = followVolumes(step, container, volumes);
  if (followed !== container) wait.since = step.nowMs;
  return !awaitsFiles(followed) && launchOnBestOffer(step, followed, wait, batch);
}

/** Spreads replicas, and otherwise prefers the agent that runs the fewest of this framework's tasks. */
function launchOnBestOffer(step: Step, container: Tracked, wait: Wait, batch: Batch): boolean {
  const { state, builder, wallMs } = step;
  const requests = builder.volumesOf(container);
  const eligible = eligibleAgents(step, container, batch.volumes);
  const load = ({ offer }: Plan): number => state.tasksPerAgent.get(offer.agent_id.value) ?? 0;
  // A layer that the container has left on an agent must be removed before it gets a new one there.
  const candidates = batch.plans.filter(
    ({ offer: { agent_id } }) =>
      (eligible?.includes(agent_id.value) ?? true) &&
      !state.leftovers.has(formerLayerId(container, agent_id.value)),
  );
  const taskId = `${container.id}.${container.launches + 1}`;
  wait.reason =
    eligible?.length === 0
      ? "its volumes are on another machine than its bind mounts"
      : requests.map(({ name }) => batch.volumes.get(name)?.reason).find((reason) => reason !== undefined);
  const shared = needsLayer(container) ? undefined : sharedTaskOf(state, container);
  candidates.sort((a, b) => load(a) - load(b));
  const launch = (plan: Plan): boolean => {
    const { offer, resources } = plan;
    const reason =
      sharingReason(shared, offer) ??
      batch.volumePlacement.check(requests, offer) ??
      ineligibleReason(container, offer, wallMs);
    const placement =
      reason === null
        ? builder.place(container, {
            offer,
            resources,
            taskId,
            isLayerOnly: needsLayer(container),
            networkTaskId: shared?.taskId,
          })
        : ({ kind: "rejected", reason } as const);
    if (placement.kind === "rejected") {
      wait.reason ??= placement.reason;
      return false;
    }
    if (!plan.budget.add([placement.task])) return false;
    batch.volumePlacement.claim(requests, offer);
    plan.resources = placement.remaining;
    plan.tasks.push(placement.task);
    recordLaunch(step, container, offer, taskId);
    return true;
  };
  const groups = withGpusLast(candidates, ({ offer }) => offer);
  return groups.some((plans) => launchSpread(state, container, plans, launch));
}

/** The running task whose network the container shares. Null if there is none, and undefined if it needs none. */
function sharedTaskOf({ containers }: CoreState, { definition }: Tracked): Run | null | undefined {
  if (definition.networkContainerId === undefined) return undefined;
  const other = containers.get(definition.networkContainerId);
  return (other?.task?.phase === "running" && other.runs.at(-1)) || null;
}

function sharingReason(shared: Run | null | undefined, { agent_id }: Offer): string | null {
  if (shared === undefined || shared?.agentId === agent_id.value) return null;
  return `cannot join network of ${shared === null ? "a non running container" : "a container on another agent than its files or volumes"}`;
}

function needsLayer({ goal, formerHome }: Tracked): boolean {
  return goal === "layer" || formerHome !== undefined;
}

function ineligibleReason({ endpoints, definition }: Tracked, offer: Offer, wallMs: number): string | null {
  const obstacle = ineligibilityOf(
    offer,
    {
      networks: endpoints.map(({ taskNetwork }) => taskNetwork),
      usesVolumeOptions: () => usesVolumeOptions(definition),
    },
    wallMs,
  );
  if (obstacle === undefined) return null;
  if (obstacle.kind === "volume-options") return `agent ${offer.hostname} is ${TOO_OLD_FOR_VOLUME_OPTIONS}`;
  if (obstacle.kind !== "network") return `agent ${offer.hostname} is scheduled for maintenance`;
  const endpoint = endpoints.find(({ taskNetwork }) => taskNetwork === obstacle.network);
  return noAgentCanJoin(endpoint?.name ?? obstacle.network);
}

function recordLaunch(step: Step, container: Tracked, offer: Offer, taskId: string): void {
  assert(container.task === undefined, "a container that has a task is launched again", { taskId });
  const home = homeOf(offer);
  const isLayerOnly = needsLayer(container);
  const run = { taskId, agentId: home.agentId, agentAddress: home.address };
  const first = container.home === undefined ? ({ isFirst: true } as const) : {};
  save(step, container, {
    home,
    launches: container.launches + 1,
    task: { id: taskId, phase: isLayerOnly ? "layer-only" : "launching", ...first },
    runs: isLayerOnly ? container.runs : [...container.runs, run].slice(-RUNS_RETAINED_MAX),
  });
}

export function homeOf({ agent_id, hostname, url }: Offer): Home {
  const address = formatAddress({ host: url?.address.ip ?? hostname, port: url?.address.port ?? 0 });
  return { agentId: agent_id.value, hostname, address };
}

export function needsVolumes(state: CoreState, builder: TaskBuilder): boolean {
  return waitingContainers(state).some(
    (container) => builder.volumesOf(container).length > 0 || state.networkSharers.has(container.id),
  );
}

/** One demand for each waiting container, so that `tepui why NAME` explains it. */
export function demandOf(state: CoreState, builder: TaskBuilder): readonly Demand[] {
  return waitingContainers(state).map((container) => {
    const [agentId, other] = eligibleAgents({ state, builder }, container, new Map()) ?? [];
    return {
      name: container.name,
      role: roleOf(container),
      ...builder.demandOf(container),
      namedVolumes: builder.volumesOf(container),
      ...(agentId === undefined || other !== undefined ? {} : { agentId }),
    };
  });
}

function waitingContainers({ waiting, containers }: CoreState): readonly Tracked[] {
  return [...waiting.keys()].flatMap((id) => containers.get(id) ?? []);
}
