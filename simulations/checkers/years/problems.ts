// Checks that every entry of the problem list has a present cause.

import type { Problem } from "../../../src/explain/problems/problem.ts";
import { inflate } from "../../../src/frameworks/services/store/codec.ts";
import { problemsView } from "../../../src/history/views/problems.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { CheckFailure } from "../check.ts";

/** How long a problem may outlast its cause. */
const GRACE_MS = 60_000;

export function problemsOf(world: ClusterWorld): readonly Problem[] {
  return problemsView(world.state(), world.loop.epochMs + world.loop.now / 1_000, inflate).problems;
}

export async function checkProblems(
  world: ClusterWorld,
  isReal: (problem: Problem) => boolean,
): Promise<void> {
  if (await world.operator.until(() => problemsOf(world).every(isReal), GRACE_MS)) return;
  const problems = problemsOf(world).filter((each) => !isReal(each));
  throw new CheckFailure("no-false-problem", "a problem has no present cause", { problems });
}
