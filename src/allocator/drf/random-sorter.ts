// The random sorter. It is seeded, so the same state and seed produce the same offers.
import type { Random } from "../../kernel/ports.ts";
import { below, seededRandom } from "../../kernel/random.ts";
import type { AllocateOptions } from "../model.ts";

/** One step of a weighted shuffle: swaps a random element at or after `index` into `index`. */
export type ShuffleStep = (list: Weighted[], index: number) => void;

interface Weighted {
  readonly weight: number;
}

export function createRandomSorters({ roleSorter, frameworkSorter, seed = "" }: AllocateOptions): {
  roles: ShuffleStep | null;
  frameworks: ShuffleStep | null;
} {
  return {
    roles: roleSorter === "random" ? createShuffleStep(seededRandom(`roles ${seed}`), pickWeighted) : null,
    frameworks:
      frameworkSorter === "random"
        ? createShuffleStep(seededRandom(`frameworks ${seed}`), pickUniform)
        : null,
  };
}

type IndexPicker = (random: Random, list: readonly Weighted[], from: number) => number;

function createShuffleStep(random: Random, choose: IndexPicker): ShuffleStep {
  return (list, index) => {
    const chosen = choose(random, list, index);
    const [current, picked] = [list[index], list[chosen]];
    if (current === undefined || picked === undefined) return;
    list[index] = picked;
    list[chosen] = current;
  };
}

/** Frameworks have no weights, so they are picked uniformly. */
function pickUniform(random: Random, list: readonly Weighted[], from: number): number {
  return from + below(random, list.length - from);
}

function pickWeighted(random: Random, list: readonly Weighted[], from: number): number {
  let totalWeight = 0;
  for (let index = from; index < list.length; index++) totalWeight += list[index]?.weight ?? 0;
  let remaining = (random.uint32() / 0x1_0000_0000) * totalWeight;
  for (let index = from; index < list.length - 1; index++) {
    remaining -= list[index]?.weight ?? 0;
    if (remaining < 0) return index;
  }
  return list.length - 1;
}
