// Dominant shares (Ghodsi et al. 2011): the maximum of allocated / total over all scalar resources, compared exactly.
// Comparisons are on the hot path of a cycle, so they use doubles whenever the result is unambiguous.
import type { FrameworkId, RoleName } from "../../kernel/ids.ts";
import { compareText } from "../../kernel/ids.ts";
import type { AllocatorState, DominantShare, ShareOwner } from "../model.ts";

/** `amount / (total × weight)`. All three are safe integers. */
export interface Fraction {
  readonly amount: number;
  readonly total: number;
  readonly weight: number;
}

const ZERO_SHARE: Fraction = { amount: 0, total: 1, weight: 1 };

/**
 * Each floating-point product and quotient has a relative error of at most 2^-53, so quotients whose relative
 * difference exceeds this threshold are ordered correctly.
 */
const DECISIVE_DIFFERENCE = 2 ** -48;

export function compareFractions(a: Fraction, b: Fraction): number {
  if (a.weight === b.weight) {
    return a.total === b.total ? a.amount - b.amount : compareProducts(a.amount, b.total, b.amount, a.total);
  }
  const left = a.amount / (a.total * a.weight);
  const right = b.amount / (b.total * b.weight);
  const difference = left - right;
  if (Math.abs(difference) > Math.max(left, right) * DECISIVE_DIFFERENCE) return difference;
  const exact =
    BigInt(a.amount) * BigInt(b.total) * BigInt(b.weight) -
    BigInt(b.amount) * BigInt(a.total) * BigInt(a.weight);
  return exact > 0n ? 1 : exact < 0n ? -1 : 0;
}

/**
 * Compares `a × b` with `c × d` exactly. A product of doubles is the rounded product plus a rounding error that is
 * itself a double (Dekker 1971, "A floating-point technique for extending the available precision", section 5).
 */
function compareProducts(a: number, b: number, c: number, d: number): number {
  const left = a * b;
  const right = c * d;
  if (left !== right) return left - right;
  return left <= Number.MAX_SAFE_INTEGER ? 0 : roundingError(a, b, left) - roundingError(c, d, right);
}

/** `a × b - product`, exactly. */
function roundingError(a: number, b: number, product: number): number {
  const highA = upperHalf(a);
  const highB = upperHalf(b);
  const lowA = a - highA;
  const lowB = b - highB;
  return lowA * lowB - (product - highA * highB - lowA * highB - highA * lowB);
}

/** Returns the upper 26 of the 53 significand bits. */
function upperHalf(value: number): number {
  const scaled = value * (2 ** 27 + 1);
  return scaled - (scaled - value);
}

/**
 * Returns the maximum of `amounts[i] / totals[i]`, the first in case of a tie. Ignores totals of 0.
 * @param weight in thousandths, or 1 if unweighted
 */
export function dominantFraction(
  amounts: readonly number[],
  totals: readonly number[],
  weight: number,
): Fraction {
  let best = ZERO_SHARE;
  for (let index = 0; index < totals.length; index++) {
    const total = totals[index] ?? 0;
    const amount = amounts[index] ?? 0;
    if (amount === 0 || total === 0) continue;
    const fraction = { amount, total, weight };
    if (best === ZERO_SHARE || compareFractions(fraction, best) > 0) best = fraction;
  }
  return best;
}

/**
 * Returns the unweighted dominant share of offered and used resources, for display.
 * @param excluded resource names to ignore
 */
export function dominantShare(
  s: AllocatorState,
  owner: ShareOwner,
  excluded: ReadonlySet<string> = new Set(),
): DominantShare {
  const allocated = allocatedOf(s, owner);
  const names = [...s.totals.keys()].filter((name) => !excluded.has(name)).sort(compareText);
  let resource: string | null = null;
  let best = ZERO_SHARE;
  for (const name of names) {
    const fraction = { amount: allocated.get(name) ?? 0, total: s.totals.get(name) ?? 1, weight: 1 };
    if (compareFractions(fraction, best) <= 0) continue;
    resource = name;
    best = fraction;
  }
  return { resource, numerator: BigInt(best.amount), denominator: BigInt(best.total) };
}

/** Returns the scalar totals of all agents, including inactive ones, in thousandths by name. */
export function totals(s: AllocatorState): ReadonlyMap<string, number> {
  return s.totals;
}

/** Returns the scalars offered to or used by the owner, in thousandths by name. Empty for an unknown owner. */
export function allocatedOf(s: AllocatorState, owner: ShareOwner): ReadonlyMap<string, number> {
  if (!("frameworkId" in owner)) return s.roles.get(owner.role)?.allocated ?? new Map();
  return clientQuantities(s, owner.frameworkId, owner.role);
}

function clientQuantities(
  s: AllocatorState,
  frameworkId: FrameworkId,
  role: RoleName,
): ReadonlyMap<string, number> {
  const clientNumber = s.frameworks.get(frameworkId)?.clients.get(role);
  return (clientNumber === undefined ? undefined : s.clients.get(clientNumber)?.allocated) ?? new Map();
}
