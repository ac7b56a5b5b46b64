// What keeps a pool from growing or from returning its machines.

import type { Millis } from "../../kernel/ids.ts";
import { listNames } from "../../kernel/text/list-names.ts";
import { timeText } from "../../placement/refusal-text.ts";
import type { ClusterState } from "../../state/model.ts";
import { POOL_PROBLEM_MS } from "../../state/pools/sizing/limits.ts";
import { noRunnerText, sizingOf } from "../../state/pools/sizing/machines.ts";
import { type Life, livesOf, STATES } from "../../state/pools/sizing/states.ts";
import type { PoolBackoff } from "../../state/pools/sizing/types.ts";
import type { Pool } from "../../state/pools/types.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { toWallTime } from "../../state/wall-time.ts";

/** @param wallMs the current time, which may be long after the latest entry of an idle cluster */
export function sizingProblems(state: ClusterState, pool: Pool, wallMs: number): readonly string[] {
  const { name, min } = pool.settings;
  const { machines, backoff, programError, missingSince, wanted, unhelped, runner } = sizingOf(pool);
  const hasLasted = (since: Millis | undefined, ms = POOL_PROBLEM_MS) =>
    since !== undefined && Math.max(wallMs, state.wall) >= toWallTime(state, since) + ms;
  const overdue = livesOf(unfilteredState(state), pool).filter((life) =>
    hasLasted(life.since, STATES[life.current].patienceMs(life)),
  );
  const isShort = Math.max(min, wanted) > machines.filter(({ phase }) => phase === "open").length;
  // A pool that has never had a machine may be sized by an outside autoscaler.
  const isStalled = hasLasted(missingSince) && machines.length + pool.pastMachineMs > 0 && !programError;
  const lacksRunner = runner === undefined ? isStalled : !runner.isRunning && hasLasted(runner.since);
  const texts = [
    backoff && isShort && `Pool ${name} ${backoffText(state, backoff)}.`,
    programError &&
      hasLasted(programError.since) &&
      `The command tepui pool run ${name} fails: ${programError.message}.`,
    lacksRunner && `Pool ${name} cannot grow or shrink, because ${noRunnerText(name)}.`,
    ...machineProblems(overdue).map((text) => `Pool ${name} ${text}`),
    unhelped.length > 0 &&
      `The machines of pool ${name} cannot run waiting work that its settings allow; compare tepui pool show ${name} with tepui agents list.`,
  ];
  return texts.filter((text) => typeof text === "string");
}

/** Machines with the same problem share its text. */
function machineProblems(lives: readonly Life[]): readonly string[] {
  const textOf = (names: string, life: Life) => STATES[life.current].problem(names, life);
  return [...Map.groupBy(lives, (life) => textOf("", life)).values()].flatMap((alike) =>
    alike.slice(0, 1).map((first) => textOf(listNames(alike.map(({ machine }) => machine.name)), first)),
  );
}

export function backoffText(state: ClusterState, { until, message }: PoolBackoff): string {
  return `orders no machine before ${timeText(toWallTime(state, until))}, because ${message}`;
}
