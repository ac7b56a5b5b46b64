// Keeps the order of a contested queue from starting a task that fair share would preempt at once. Recent usage decides who gets
// free resources, but current shares decide who may preempt. A team that is far below its fair share would therefore kill the
// very task that has passed it, and that task would get the next free resources again.
import { endsWithin } from "../../../placement/feasible.ts";
import { isRun, unitOf, wholeOf } from "../demand/demands.ts";
import { protectsOtherTasks } from "./lending.ts";
import { type Shares, topOf } from "./shares.ts";
import type { Waiting } from "./waiting.ts";

interface Place {
  readonly waiting: Waiting;
  /** The tasks for which the run has its place. */
  readonly count: number;
}

interface Claim<Item> {
  readonly item: Item;
  /** Of the team, with the run's next task. Weighted. */
  readonly share: number;
  readonly count: number;
}

/** Moves each team's first run before the first run that it could preempt, for as many tasks as it could preempt for. */
export function withClaimsFirst<Item extends Place>(
  shares: Shares,
  byUsage: readonly Item[],
): readonly Item[] {
  const claims = claimsAmong(shares, byUsage);
  if (claims.length === 0) return byUsage;
  const ordered = new Map<Waiting, Item>();
  for (const item of byUsage) {
    if (ordered.has(item.waiting)) continue;
    const share = exposedShareOf(shares, item.waiting);
    for (let claim = claims.at(-1); claim !== undefined && claim.share <= share; claim = claims.at(-1)) {
      ordered.getOrInsert(claim.item.waiting, { ...claim.item, count: claim.count });
      claims.pop();
    }
    ordered.getOrInsert(item.waiting, item);
  }
  return [...ordered.values()];
}

/** The lowest share comes last. */
function claimsAmong<Item extends Place>(shares: Shares, byUsage: readonly Item[]): Claim<Item>[] {
  const { ledger } = shares;
  const firsts = new Map<string, Item>();
  for (const item of byUsage)
    if (isRun(item.waiting.demand)) firsts.getOrInsert(topOf(item.waiting.demand.role), item);
  const claims = firsts.values().flatMap((item) => {
    const { demand, mayPreempt } = item.waiting;
    const node = ledger.nodeOf(topOf(demand.role));
    const missing = shares.claimableShare(node) - ledger.share(node);
    if (!mayPreempt || missing <= 0) return [];
    const { resources } = wholeOf(demand);
    const count = Math.min(item.count, unitOf(demand) * Math.ceil(missing / ledger.sizeOf(resources)));
    return [{ item, count, share: ledger.share(node, resources) / node.weight }];
  });
  return [...claims].sort((a, b) => a.share - b.share).reverse();
}

/** Returns the weighted share of the run's team, or 0 if fair share would spare the run's tasks. See ../victims/lost-work.ts. */
function exposedShareOf({ ledger }: Shares, { framework, demand }: Waiting): number {
  const { state } = ledger;
  const isProtected = !demand.preemptible && protectsOtherTasks(state, framework);
  if (!isRun(demand) || isProtected || endsWithin(demand, state.policy.fairShareProtectionMs)) return 0;
  const node = ledger.nodeOf(topOf(demand.role));
  return ledger.share(node) / node.weight;
}
