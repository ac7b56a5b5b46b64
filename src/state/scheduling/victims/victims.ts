// Chooses the victims on one agent: it adds the preferred candidates until the task fits, then spares those that turn
// out to be unnecessary.
import { equal, exclusiveOf, type Resources, scalarOf, sum, without } from "../../../allocator/index.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import type { DemandFit } from "../demand/fit.ts";
import { isEviction } from "../demand/terms.ts";
import type { Protection } from "../model.ts";
import type { Claimant, Debt } from "../shares/claimant.ts";
import type { Candidate } from "./candidates.ts";

export interface Plan {
  readonly agentId: AgentId;
  /** In order of preference. */
  readonly victims: readonly Candidate[];
}

/** The inputs of a choice, and the protections that it encountered. */
export interface Choice {
  readonly claimant: Claimant;
  readonly placement: DemandFit;
  readonly protectedBy: Set<Protection>;
}

/**
 * Returns the victims that free `missing` and pay the claimant's debts, or null.
 * @param acceptsLess also returns victims that free only a part
 */
export function chooseVictims(
  choice: Choice,
  candidates: Candidate[],
  missing: Resources,
  acceptsLess: boolean,
): readonly Candidate[] | null {
  const { claimant } = choice;
  sortCandidates(claimant, candidates);
  const { chosen, isEnough } = select(choice, candidates, missing);
  if (!isEnough) return acceptsLess && chosen.length > 0 ? chosen : null;
  const needed = withoutUnnecessary(choice, chosen, missing);
  const last = needed.at(-1);
  if (last === undefined || needed.length === 1) return needed;
  const lostWork = lostWorkOf(needed);
  const single = candidates.find(
    (each) =>
      compareTiers(claimant, each, last) <= 0 &&
      each.gangSize <= last.gangSize &&
      each.lostWork <= lostWork &&
      without(missing, freedBy(choice, each)).length === 0 &&
      select(choice, [each], missing).isEnough,
  );
  return single === undefined ? needed : [single];
}

/** Sorts in place, the preferred victim first. */
export function sortCandidates(claimant: Claimant, candidates: Candidate[]): readonly Candidate[] {
  return candidates.sort(
    (a, b) =>
      compareTiers(claimant, a, b) ||
      a.gangSize - b.gangSize ||
      a.lostWork - b.lostWork ||
      b.launchedAt - a.launchedAt,
  );
}

/**
 * Sorts the plan with the preferred victims first: by tier, then the least lost work, then the fewest tasks, then the youngest.
 */
export function comparePlans(claimant: Claimant, a: Plan, b: Plan): number {
  const [lastA, lastB] = [a.victims.at(-1), b.victims.at(-1)];
  if (lastA === undefined || lastB === undefined) return a.victims.length - b.victims.length;
  return (
    compareTiers(claimant, lastA, lastB) ||
    lostWorkOf(a.victims) - lostWorkOf(b.victims) ||
    taskCount(a) - taskCount(b) ||
    lastB.launchedAt - lastA.launchedAt
  );
}

export function taskCount({ victims }: Plan): number {
  return victims.reduce((count, { tasks }) => count + tasks.length, 0);
}

function lostWorkOf(victims: readonly Candidate[]): number {
  return victims.reduce((all, { lostWork }) => all + lostWork, 0);
}

/** Tasks that are being killed anyway come first, and then those that have to leave held resources. */
function compareTiers(claimant: Claimant, a: Candidate, b: Candidate): number {
  return costOf(a) - costOf(b) || claimant.compareRoles(a.role, b.role) || a.priority - b.priority;
}

function costOf({ reason }: Candidate): number {
  return reason === null ? 0 : isEviction(reason) ? 1 : 2;
}

/** Leaves the ledger unchanged. */
function select(
  choice: Choice,
  candidates: readonly Candidate[],
  initiallyMissing: Resources,
): { readonly chosen: readonly Candidate[]; readonly isEnough: boolean } {
  const { claimant } = choice;
  const chosen: Candidate[] = [];
  let missing = initiallyMissing;
  let debts = claimant.debts;
  for (const candidate of candidates) {
    if (missing.length === 0 && debts.length === 0) break;
    const rest = without(missing, freedBy(choice, candidate));
    if (equal(rest, missing) && !debts.some((debt) => pays(claimant, candidate, debt))) continue;
    const lacking = [...missing.map(({ name }) => name), ...debts.map(({ resource }) => resource)];
    if (isProtected(choice, candidate, lacking)) continue;
    chosen.push(candidate);
    count(claimant, candidate, -1);
    missing = rest;
    debts = claimant.unpaidDebts();
  }
  for (const candidate of chosen) count(claimant, candidate, 1);
  return { chosen, isEnough: missing.length === 0 && debts.length === 0 };
}

/** Tries to spare the least preferred victims first. */
function withoutUnnecessary(
  choice: Choice,
  chosen: readonly Candidate[],
  missing: Resources,
): readonly Candidate[] {
  if (chosen.length < 2) return chosen;
  const { claimant } = choice;
  let freed = sum(chosen.map((each) => freedBy(choice, each)));
  for (const candidate of chosen) count(claimant, candidate, -1);
  const needed = chosen.toReversed().filter((candidate) => {
    const rest = without(freed, freedBy(choice, candidate));
    count(claimant, candidate, 1);
    const isNeeded = without(missing, rest).length > 0 || claimant.unpaidDebts().length > 0;
    if (isNeeded) count(claimant, candidate, -1);
    else freed = rest;
    return isNeeded;
  });
  for (const candidate of needed) count(claimant, candidate, 1);
  return needed.reverse();
}

function freedBy({ placement }: Choice, { resources }: Candidate): Resources {
  return placement.usable(exclusiveOf(resources));
}

function pays({ ledger }: Claimant, { role, total }: Candidate, { scope, resource }: Debt): boolean {
  return scalarOf(total, resource) > 0 && (scope === null || ledger.pathOf(role).includes(scope));
}

function isProtected(
  { claimant, protectedBy }: Choice,
  candidate: Candidate,
  lacking: readonly string[],
): boolean {
  const { frameworkId, role, tasks, total, gangSize, reason } = candidate;
  if (reason === null || isEviction(reason)) return false;
  const protection =
    claimant.protectionOf(role, total, lacking, gangSize > 0) ??
    (claimant.ledger.budgetsOf(frameworkId).allows(tasks) ? null : "budget");
  if (protection !== null) protectedBy.add(protection);
  return protection !== null;
}

/** @param change -1 to count the candidate as terminated, and 1 to undo that */
function count({ ledger }: Claimant, { frameworkId, role, tasks, total }: Candidate, change: 1 | -1): void {
  ledger.charge(role, total, change);
  ledger.budgetsOf(frameworkId).count(tasks, change);
}
