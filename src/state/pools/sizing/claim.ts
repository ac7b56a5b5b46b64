// Applies placement's checks for one demand to the machines that the pools have, and to those that they could get.

import { type Resources, without } from "../../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis } from "../../../kernel/ids.ts";
import { hashText } from "../../../kernel/random.ts";
import { gpusIn } from "../../../placement/gpu-reserve.ts";
import { avoidsGpus, countIn } from "../../../placement/room.ts";
import type { Agent, ClusterState } from "../../model.ts";
import type { DemandFit } from "../../scheduling/demand/fit.ts";
import type { Demand } from "../../scheduling/model.ts";
import type { Bin, Supply } from "./bins.ts";
import { MACHINE_BOOT_MS_DEFAULT } from "./limits.ts";
import { shapeOf, sizingOf } from "./machines.ts";
import { checkTemplate, daemonsOn, type Template } from "./template.ts";

interface ClaimRequest {
  readonly state: ClusterState;
  readonly frameworkId: FrameworkId;
  readonly demand: Demand;
  readonly fit: DemandFit;
}

export class Claim {
  /** The pools whose new machines could run the demand. */
  readonly suitable: readonly Supply[];
  /** Whether the settings of any pool say that it could. */
  readonly fitsTemplate: boolean;
  readonly #request: ClaimRequest;

  constructor(request: ClaimRequest, supplies: readonly Supply[]) {
    this.#request = request;
    const fitting = supplies.filter(({ template }) => this.#suits(template));
    const helping = fitting.filter((supply) => this.#helps(supply));
    this.fitsTemplate = fitting.length > 0;
    // GPUs are the expensive part of a machine, so work without them rents one only if no other pool suits it.
    const plain = helping.filter(({ template }) => gpusIn(template?.room ?? []) === 0);
    this.suitable = avoidsGpus(request.demand) && plain.length > 0 ? plain : helping;
  }

  countOn({ agent, template, supply, stage }: Bin, room: Resources): number {
    const { demand, fit } = this.#request;
    if (agent === undefined) return supply && this.suitable.includes(supply) ? countIn(demand, room) : 0;
    const count = fit.countIn(fit.roomOn(agent.id, room));
    if (count === 0) return 0;
    const refusal = fit.checkAgent(agent.id);
    if (refusal === null || (stage === "closed" && refusal.kind === "deactivated")) return count;
    return refusal.kind !== "other-agent" && this.#suits(template) ? count : 0;
  }

  countOnNewMachine({ template }: Supply): number {
    return countIn(this.#request.demand, template?.room ?? []);
  }

  /** The tasks that fit on the machines which boot, or which can be rented. A pool whose orders nobody takes rents none. */
  countOnAbsentMachines(now: Millis): number {
    let count = 0;
    for (const supply of this.suitable) {
      const { missingSince = now } = sizingOf(supply.pool);
      const isStalled = now >= missingSince + (supply.pool.settings.bootMs ?? MACHINE_BOOT_MS_DEFAULT);
      const booting = supply.bins.filter(({ stage }) => stage === "booting").length;
      count += (booting + (isStalled ? 0 : supply.available)) * this.countOnNewMachine(supply);
    }
    return count;
  }

  /** The agents that could run a task once their pool has reopened them, or once they have reported what they support. */
  openingAgents(): readonly AgentId[] {
    const bins = this.suitable.flatMap(({ bins }) => bins.filter(isOpening));
    return bins.flatMap((bin) =>
      bin.agent && this.countOn(bin, bin.agent.spec.resources) > 0 ? bin.agent.id : [],
    );
  }

  /** Whether a pool can get a machine for one task. A machine that is leaving frees its place below the maximum. */
  mayGetMachine(): boolean {
    return this.suitable.some(
      ({ pool, available, bins }) =>
        available > 0 ||
        sizingOf(pool).machines.some(({ phase }) => phase === "draining" || phase === "deleting") ||
        bins.some((bin) => isOpening(bin) && this.countOn(bin, bin.room) > 0),
    );
  }

  #suits(template: Template | undefined): boolean {
    const { state, frameworkId, demand, fit } = this.#request;
    return (
      template !== undefined && checkTemplate(state, template, frameworkId, demand, fit.context) === null
    );
  }

  /**
   * The machines of a pool are alike. If all that have joined refuse the demand, a new one would too. The pool remembers
   * that while the demand waits, or it would rent a machine again as soon as it has returned the last.
   */
  #helps({ pool, bins, unhelped }: Supply): boolean {
    const { frameworkId, demand } = this.#request;
    const { id, name, role, resources, constraints } = demand;
    const shape = shapeOf(pool);
    const key = hashText(JSON.stringify([shape, frameworkId, id ? "" : name, role, resources, constraints]));
    const joined = bins.flatMap(({ machine, agent, template }) =>
      machine?.shape === shape && agent !== undefined && template === undefined ? agent : [],
    );
    const isUnhelped =
      joined.length > 0
        ? joined.every((agent) => this.#isRefusedBy(agent))
        : sizingOf(pool).unhelped.includes(key);
    if (isUnhelped) unhelped.add(key);
    return !isUnhelped;
  }

  #isRefusedBy(agent: Agent): boolean {
    const { state, frameworkId, demand, fit } = this.#request;
    const kind = fit.checkAgent(agent.id)?.kind ?? "deactivated";
    // A framework also excludes an agent because it already has a task there, which a new machine would not have.
    const hasPeers = agent.tasks.has(frameworkId) || agent.executors.has(frameworkId);
    if (kind === "other-agent") return !hasPeers && demand.replicas?.agentIds.includes(agent.id) !== true;
    if (kind === "constraint" && hasPeers && demand.excludedAgentIds.includes(agent.id)) return false;
    const isClosed = kind === "deactivated" || kind === "maintenance";
    return !isClosed || !fit.fitsInto(without(agent.spec.resources, daemonsOn(state, agent)));
  }
}

/** The machine is closed, is booting, or has only just joined. */
function isOpening({ stage, template }: Bin): boolean {
  return stage !== "open" || template !== undefined;
}
