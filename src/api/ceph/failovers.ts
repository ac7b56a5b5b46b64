// Moves a stalled volume to an agent that reaches its image. A wrong decision costs a restart, and never makes a second
// writer: the target fences the holder as in any takeover.
import type { AgentId } from "../../kernel/ids.ts";
import type { RbdReport } from "../../kernel/volumes/rbd.ts";
import type { Agent } from "../../state/model.ts";
import { needsDrain, needsFailover, planMove } from "../../state/named-volumes/moves/plan.ts";
import { rbdVolumesOn } from "../../state/named-volumes/rbd/model.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";
import { chooseMoveTarget } from "../admission/moves.ts";
import type { BaseContext } from "../base-context.ts";
import type { SecretBox } from "../store/secrets.ts";
import { checkHealth } from "./agent-tasks.ts";
import {
  CEPH_AGENTS_TRIED_MAX,
  CEPH_FAILOVER_AFTER_OUTAGE_MS,
  CEPH_FAILOVER_MS,
  CEPH_FAILOVERS_MAX,
  CEPH_POLL_MS,
  CEPH_RECHECK_MS,
} from "./limits.ts";

/** One stall of one volume. */
interface Stall {
  readonly agentId: AgentId;
  readonly image: string;
  readonly epoch: number;
  /** The agents that have failed a check since all were last tried. */
  readonly refusals: Map<AgentId, string>;
  /** Since when other agents have reached the image without an interruption. */
  reachedSinceMs: number | undefined;
  failedChecks: number;
  delayMs: number;
}

export class Failovers {
  readonly #context: BaseContext;
  readonly #secrets: SecretBox | null;
  readonly #stalls = new Map<string, Stall>();

  constructor(context: BaseContext, secrets: SecretBox | null) {
    this.#context = context;
    this.#secrets = secrets;
  }

  /** An agent repeats its report for as long as the volume is stalled. */
  onReport(agentId: AgentId, { image, epoch, isStalled }: Extract<RbdReport, { step: "problem" }>): void {
    const key = `${agentId} ${image} ${epoch}`;
    if (!isStalled) this.#stalls.delete(key);
    if (!isStalled || this.#stalls.has(key) || this.#stalls.size >= CEPH_FAILOVERS_MAX) return;
    const stall = {
      agentId,
      image,
      epoch,
      refusals: new Map(),
      reachedSinceMs: undefined,
      failedChecks: 0,
      delayMs: CEPH_FAILOVER_MS,
    };
    this.#stalls.set(key, stall);
    void this.#follow(key, stall);
  }

  stop(): void {
    this.#stalls.clear();
  }

  async #follow(key: string, stall: Stall): Promise<void> {
    const { master, clock } = this.#context;
    const pause = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
    const isCurrent = () => this.#stalls.get(key) === stall;
    for (await pause(CEPH_POLL_MS); isCurrent(); await pause(CEPH_RECHECK_MS)) {
      const volume = rbdVolumesOn(master.state(), stall.agentId).find(
        (each) => each.persistenceId === stall.image,
      );
      const target = volume?.rbd?.epoch === stall.epoch ? this.#nextTarget(stall, volume) : undefined;
      if (volume === undefined || target === undefined) this.#stalls.delete(key);
      else if ((await this.#isReady(stall, volume, target)) && isCurrent()) {
        const { owner, name } = volume;
        await master.submit({
          kind: "move-volume",
          owner,
          name,
          agentId: target.id,
          stalledEpoch: stall.epoch,
        });
      }
    }
  }

  #nextTarget(stall: Stall, volume: NamedVolume): Agent | undefined {
    const { master, clock } = this.#context;
    if (!needsFailover(master.state(), volume)) return undefined;
    const plan = planMove(master.state(), clock.wallMs(), volume, null, stall.refusals);
    if (typeof plan !== "string" && !needsDrain(master.state(), volume, plan)) return plan.target;
    if (stall.refusals.size === 0) return undefined;
    if (stall.failedChecks > 0) stall.delayMs = CEPH_FAILOVER_AFTER_OUTAGE_MS;
    stall.refusals.clear();
    return this.#nextTarget(stall, volume);
  }

  /** The target pulls the tasks' images during the delay. */
  async #isReady(stall: Stall, volume: NamedVolume, target: Agent): Promise<boolean> {
    const { space, reason } = await checkHealth(this.#context, this.#secrets, target, stall.image);
    if (space === undefined || space === "full") {
      stall.refusals.set(target.id, reason);
      stall.reachedSinceMs = undefined;
      if (++stall.failedChecks >= CEPH_AGENTS_TRIED_MAX) stall.delayMs = CEPH_FAILOVER_AFTER_OUTAGE_MS;
      return false;
    }
    const nowMs = this.#context.clock.monotonicMs();
    stall.reachedSinceMs ??= nowMs;
    const admitted = await chooseMoveTarget(this.#context, volume, target.id);
    if (admitted.status === "refused") stall.refusals.set(target.id, admitted.reason);
    return admitted.status === "passed" && nowMs - stall.reachedSinceMs >= stall.delayMs;
  }
}
