// The standing of a demand within its role: by priority and then by age. A launch sends a demand to the back, so that a
// large array cannot block its role. queue-order.ts combines this with the usage of teams and users.
import { compareText, type Millis, type RoleName } from "../../../kernel/ids.ts";
import type { Framework } from "../../model.ts";
import { waitOf } from "../demand/waits.ts";
import type { Demand } from "../model.ts";
import type { Standing } from "../queue-model.ts";
import type { Shares } from "./shares.ts";
import { runsServices } from "./task-index.ts";

export function standingOf(framework: Framework, demand: Demand, now: Millis): Standing {
  const { since, index, launchedAt } = waitOf(demand, now);
  const isEssential = !demand.preemptible && runsServices(framework);
  return { priority: demand.priority, isEssential, turn: launchedAt ?? since, index };
}

/** The part of the standing that goes before usage. */
export function compareUrgency(a: Standing, b: Standing): number {
  return b.priority - a.priority || Number(b.isEssential) - Number(a.isEssential);
}

function compareStandings(a: Standing, b: Standing): number {
  return compareUrgency(a, b) || a.turn - b.turn || a.index - b.index;
}

interface Queued {
  readonly key: string;
  readonly standing: Standing;
}

/** A total order within one role. */
export function compareInRole(a: Queued, b: Queued): number {
  return compareStandings(a.standing, b.standing) || compareText(a.key, b.key);
}

/** Whether the role has at least its fair share, at the level of the role tree where its path leaves the other's. */
export function hasFairShare(shares: Shares, role: RoleName, other: RoleName): boolean {
  const [node] = shares.ledger.diverging(role, other);
  return node !== undefined && shares.ledger.share(node) >= shares.fairShare(node);
}
