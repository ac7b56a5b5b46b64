// Tells what the pools do for waiting work, or why they do nothing. It runs the plan with which the leader decides.

import type { Millis } from "../../kernel/ids.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { matchRegex } from "../../placement/constraints/regex.ts";
import { type WaitReason, waitReason } from "../../placement/reason.ts";
import { refusalText } from "../../placement/refusal-text.ts";
import { countIn } from "../../placement/room.ts";
import type { ClusterState } from "../../state/model.ts";
import { siteOf } from "../../state/placement/sites.ts";
import type { Supply } from "../../state/pools/sizing/bins.ts";
import { plan } from "../../state/pools/sizing/decide.ts";
import { ORDER_WAIT_MS } from "../../state/pools/sizing/limits.ts";
import {
  isBackingOff,
  noRunnerText,
  runnerObstacle,
  sizedPools,
  sizingOf,
} from "../../state/pools/sizing/machines.ts";
import type { Outcome, Packing } from "../../state/pools/sizing/packing.ts";
import { checkTemplate, templateOf } from "../../state/pools/sizing/template.ts";
import type { Pool } from "../../state/pools/types.ts";
import { toWallTime } from "../../state/wall-time.ts";
import { backoffText } from "../health/pool-problems.ts";
import type { Work } from "./agent-reasons.ts";

type Status = Extract<WaitReason, { kind: "pool" }>["status"];

/** Serves one response. */
export class PoolReasons {
  readonly #state: ClusterState;
  readonly #now: Millis;
  #packing: Packing | undefined;

  /** @param state unfiltered */
  constructor(state: ClusterState, now: Millis) {
    this.#state = state;
    this.#now = now;
  }

  /** How many of the work's tasks the pools could run at their maxima. */
  capacityFor(work: Work): number {
    return sizedPools(this.#state).reduce((sum, pool) => {
      const each =
        this.#refusalOf(pool, work) === null ? countIn(work.gang?.task ?? work.needs, this.#roomOf(pool)) : 0;
      return sum + each * pool.settings.max;
    }, 0);
  }

  /** Undefined if no pool is sized, or the work needs none: it is about to start, or its limits hold it back. */
  reasonFor(work: Work): WaitReason | undefined {
    const pools = sizedPools(this.#state);
    const [first] = pools;
    if (first === undefined) return undefined;
    const fitting = pools.find((pool) => this.#refusalOf(pool, work) === null);
    if (fitting === undefined) {
      const refusals = pools.map((pool) => `${pool.settings.name} (${this.#refusalOf(pool, work)})`);
      return reason(first, "unsuitable", `no pool's machines could run it: ${refusals.join(", ")}`);
    }
    if (work.stated === undefined)
      return reason(fitting, "can-grow", `pool ${fitting.settings.name} can add machines for it`);
    this.#packing ??= plan(this.#state, this.#now);
    const outcome = this.#packing.outcomes.get(work.stated.demand);
    return outcome && (this.#growth(outcome) ?? this.#obstacle(outcome, fitting));
  }

  #growth({ bins }: Outcome): WaitReason | undefined {
    const { stage, supply } = bins.findLast((bin) => bin.stage !== "open") ?? {};
    if (supply === undefined) return undefined;
    const { pool } = supply;
    const alike = bins.filter((bin) => bin.stage === stage && bin.supply === supply);
    const machines = `${formatCount(alike.length, "machine")} of pool ${pool.settings.name} ${alike.length === 1 ? "is" : "are"}`;
    if (stage === "closed") return reason(pool, "growing", `${machines} being reopened`);
    const isCreating = alike.some(({ machine }) => machine?.phase === "creating");
    if (stage === "booting" && !isCreating) return reason(pool, "growing", `${machines} booting`);
    const { missingSince = this.#now } = sizingOf(pool);
    const isLate = stage === "new" && this.#now >= missingSince + ORDER_WAIT_MS;
    const obstacle = runnerObstacle(pool);
    if (isLate || (isCreating && obstacle !== undefined))
      return reason(
        pool,
        "stalled",
        `${machines} needed, but ${obstacle ?? noRunnerText(pool.settings.name)}`,
      );
    return reason(pool, "growing", `${machines} being ${isCreating ? "created" : "ordered"}`);
  }

  #obstacle({ unplaced, suitable }: Outcome, fitting: Pool): WaitReason | undefined {
    if (unplaced === 0) return undefined;
    const { pool } = suitable.find((each: Supply) => isBackingOff(each.pool, this.#now)) ??
      suitable[0] ?? { pool: fitting };
    const { name, max } = pool.settings;
    const { backoff } = sizingOf(pool);
    if (suitable.length === 0)
      return reason(
        pool,
        "unsuitable",
        `the machines that have joined pool ${name} cannot run it, so the pool adds no more`,
      );
    if (backoff !== undefined && isBackingOff(pool, this.#now))
      return reason(pool, "stalled", `pool ${name} ${backoffText(this.#state, backoff)}`);
    const { size = 0, bins = [] } = suitable.find((each) => each.pool === pool) ?? {};
    const unusable = size - bins.filter(({ stage }) => stage !== "new").length;
    const rest = unusable > 0 ? `, of which ${unusable} cannot take work; see tepui pool show ${name}` : "";
    return reason(pool, "at-maximum", `pool ${name} may have at most ${formatCount(max, "machine")}${rest}`);
  }

  #roomOf(pool: Pool) {
    return templateOf(this.#state, pool)?.room ?? [];
  }

  #refusalOf(pool: Pool, { needs, stated, check }: Work): string | null {
    const state = this.#state;
    const template = templateOf(state, pool);
    if (template === undefined || pool.settings.max === 0) return "its maximum is 0";
    const context = { wallMs: toWallTime(state, this.#now), matches: matchRegex };
    const refusal =
      checkTemplate(state, template, stated?.frameworkId, needs, context) ??
      check?.(siteOf(state, template.agent, needs.role));
    return refusal ? refusalText(refusal) : null;
  }
}

function reason({ settings }: Pool, status: Status, message: string): WaitReason {
  return waitReason({ kind: "pool", pool: settings.name, status, message }, { cause: message, remedy: null });
}
