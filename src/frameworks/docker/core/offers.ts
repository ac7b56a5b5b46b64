// Matches offers to waiting containers, oldest first. No offer is held: each one is accepted
// or declined in the step that receives it.

import { AcceptBudget } from "../../../contract/calls/accept.ts";
import { VolumePlacement } from "../../../contract/named-volumes.ts";
import type { Offer, TaskInfo } from "../../../contract/types.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { offeredName, shownName } from "../../../kernel/agents/name.ts";
import { assert } from "../../../kernel/assert.ts";
import { matchRegex } from "../../../placement/constraints/regex.ts";
import { allowsAgent, type Site } from "../../../placement/feasible.ts";
import type { Loads } from "../../../placement/load.ts";
import type { Needs } from "../../../placement/needs.ts";
import { noAgentCanJoin } from "../../../placement/networks.ts";
import { placeOnBest, zoneOf } from "../../../placement/rank.ts";
import { refusalText } from "../../../placement/refusal-text.ts";
import { candidateOf, loadsOf } from "../../sdk/placement/loads.ts";
import { needsOf } from "../../sdk/placement/needs.ts";
import {
  checkOffer,
  type OfferRefusal,
  type OpenOffer,
  openOffer,
  takeFrom,
} from "../../sdk/placement/offer.ts";
import { type Demand, isHeldForOther } from "../../sdk/pure.ts";
import { describeWaiting, existingVolumes, sharedTaskOf, volumesByName } from "./demand.ts";
import {
  DECLINE_RESTART_SECONDS,
  DECLINE_SECONDS,
  LAUNCHES_PER_STEP_MAX,
  RUNS_RETAINED_MAX,
  WAIT_CHECK_MS_MIN,
} from "./limits.ts";
import type { CoreState, Home, OfferBatch, Tracked, Wait } from "./model.ts";
import { awaitsFiles, followVolumes, needsLayer } from "./moved-volumes.ts";
import { call, type Step, save } from "./step.ts";

interface Plan {
  readonly offer: Offer;
  readonly role: string;
  open: OpenOffer;
  readonly tasks: TaskInfo[];
  readonly budget: AcceptBudget;
}

interface Batch {
  readonly plans: readonly Plan[];
  readonly sites: ReadonlyMap<string, Site>;
  readonly volumePlacement: VolumePlacement;
  readonly loads: Loads;
}

export function handleOffers(step: Step, { offers, volumes }: OfferBatch): void {
  step.state.offerControl.onOffers(offers, step.nowMs);
  const plans = offers.map(
    (offer): Plan => ({
      offer,
      role: offer.allocation_info?.role ?? "*",
      open: openOffer(offer),
      tasks: [],
      budget: new AcceptBudget(),
    }),
  );
  const sites = new Map(plans.map(({ open: { site } }) => [site.agentId, site]));
  step.state.volumes = volumesByName(volumes);
  launchWaiting(step, {
    plans,
    sites,
    volumePlacement: new VolumePlacement(volumes),
    loads: loadsOf(offers),
  });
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
  const volumes = existingVolumes(step, container, step.state.volumes);
  // A start does not time out during a move.
  if (volumes.some(({ move }) => move !== undefined)) wait.since = step.nowMs;
  const followed = followVolumes(step, container, volumes, batch.sites);
  if (followed !== container) wait.since = step.nowMs;
  if (awaitsFiles(followed)) return false;
  const demand = describeWaiting(step, followed, step.state.volumes);
  wait.refusal = undefined;
  wait.reason =
    typeof demand === "string" ? demand : volumes.find(({ reason }) => reason !== undefined)?.reason;
  return (
    typeof demand !== "string" &&
    launchOnBestOffer(step, { container: followed, wait, needs: needsOf(demand) }, demand.replicas, batch)
  );
}

interface Start {
  readonly container: Tracked;
  readonly wait: Wait;
  readonly needs: Needs;
}

function launchOnBestOffer(step: Step, start: Start, stated: Demand["replicas"], batch: Batch): boolean {
  const { state } = step;
  const { needs, container, wait } = start;
  const candidates = batch.plans
    .filter(
      ({ open }) => allowsAgent(needs, open.site.agentId) && !isHeldForOther(open.offer, container.name),
    )
    .map((plan) => ({ plan, ...candidateOf(plan.open) }));
  const replicas = (stated?.agentIds ?? []).map(
    (agentId) => batch.sites.get(agentId) ?? state.zones.get(agentId) ?? { agentId },
  );
  let isLaunched = false;
  placeOnBest(candidates, { needs, replicas, loads: batch.loads }, 1, ({ plan, place }) => {
    // Skip an offer that already has a task, if its zone has a replica: it may be meant for other work, or be
    // the only one that a limit allows. The next sample asks for a better agent.
    if (plan.tasks.length > 0 && replicas.some((each) => zoneOf(each) === zoneOf(place)))
      state.offerControl.onProgress(wait.role, step.nowMs);
    else if (launchOn(step, start, plan, batch)) {
      isLaunched = true;
      batch.loads.count(place.agentId, needs.resources);
      state.zones.set(place.agentId, {
        agentId: place.agentId,
        region: place.region ?? null,
        zone: place.zone ?? null,
      });
    } else return "never";
    return "placed";
  });
  return isLaunched;
}

function launchOn(
  step: Step,
  { container, wait, needs }: Start,
  plan: Plan,
  { volumePlacement }: Batch,
): boolean {
  const { state, builder, wallMs } = step;
  const { offer, open } = plan;
  const volumes = builder.volumesOf(container);
  const refusal =
    volumePlacement.check(volumes, offer) ?? checkOffer(needs, open, { wallMs, matches: matchRegex });
  if (refusal !== null) {
    wait.refusal ??= typeof refusal === "string" ? refusal : textOf(refusal, container, offer);
    return false;
  }
  const taskId = `${container.id}.${container.launches + 1}`;
  const networkTaskId = sharedTaskOf(state, container)?.taskId;
  const built = builder.taskOf(container, {
    taskId,
    isLayerOnly: needsLayer(container),
    networkTaskId,
  });
  const { resources, rest } = takeFrom(open, needs);
  const task = { ...built, agent_id: offer.agent_id, resources };
  if (!plan.budget.add([task])) return false;
  volumePlacement.claim(volumes, offer);
  plan.open = rest;
  plan.tasks.push(task);
  recordLaunch(step, container, offer, taskId);
  return true;
}

/** The refusals that a start's error names, with Docker's name of a network. The master explains the others. */
function textOf(refusal: OfferRefusal, { endpoints }: Tracked, offer: Offer): string | undefined {
  if (refusal.kind === "no-images" || refusal.kind === "no-gpu-spec")
    return `agent ${shownName(homeOf(offer))} is ${refusalText(refusal)}`;
  if (refusal.kind !== "network") return undefined;
  return noAgentCanJoin(
    endpoints.find(({ taskNetwork }) => taskNetwork === refusal.network)?.name ?? refusal.network,
  );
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

export function homeOf(offer: Offer): Home {
  const { agent_id, hostname, url } = offer;
  const address = formatAddress({ host: url?.address.ip ?? hostname, port: url?.address.port ?? 0 });
  return { agentId: agent_id.value, hostname, address, ...offeredName(offer) };
}
