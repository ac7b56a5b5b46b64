// Multi-entry commands that are interrupted by leader changes. The entry limit is set so low that most commands need
// several. The invariants must hold at every point, and interrupted work that is driven by deadlines must finish.

import { expect, it, vi } from "vitest";
import { replay } from "../../../../src/debugger/replay.ts";
import { asId, asTerm } from "../../../../src/kernel/ids.ts";
import type { Command } from "../../../../src/state/commands.ts";
import { hasExpired } from "../../../../src/state/decide/deadlines.ts";
import { decodeSnapshot, digest, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { fc } from "../../../support/seeded.ts";
import { someOf } from "../../../support/thorough.ts";
import { Cluster } from "../support/cluster.ts";
import { populate, runStep, type Step, steps } from "../support/random-commands.ts";

vi.mock("../../../../src/state/limits.ts", async (original) => ({
  ...(await original<object>()),
  TASKS_AT_ONCE_MAX: 2,
  EXPIRY_EVENTS_MAX: 2,
  EXPIRIES_PER_COMMAND_MAX: 1,
  GONE_AGENTS_MAX: 2,
}));

const EXPIRES_MAX = 400;
/** Steps (see random-commands.ts) for operator actions on agents and machines, and for agents joining and leaving. */
const OPERATOR_STEP = 79;
const AGENT_CHURN_STEPS = [81, 85, 93, 95];

type TryResult = ReturnType<Cluster["try"]>;

/** Changes the leader in the middle of some multi-entry commands. */
class LeaderChangingCluster extends Cluster {
  /** A bit mask, consumed in order, of the entries after which the leader changes. */
  changes = 0;
  private entryCount = 0;

  override try(command: Command, overrides = {}): TryResult {
    const { decision, effects, events, next } = this.runEntry(command, overrides);
    if (next === undefined) return { decision, effects, events };
    const isLost = ((this.changes >> (this.entryCount % 16)) & 1) === 1;
    this.entryCount += 1;
    if (!isLost) return this.try(next, overrides);
    this.runEntry({ kind: "lead", memberId: asId("m2"), term: asTerm(2) }, overrides);
    const rejection = { code: "agent-unknown", message: "leadership was lost" } as const;
    return { decision: { kind: "rejected", rejection }, effects: [], events: [] };
  }
}

/** Skips steps that a leader change has made impossible. */
function runStepIfPossible(cluster: Cluster, step: Step): void {
  try {
    runStep(cluster, step);
  } catch (error) {
    const expected =
      /^rejected: |leadership was lost|^not registered|^not subscribed|^the (agent|framework) is not connected/;
    if (!(error instanceof Error) || !expected.test(error.message)) throw error;
  }
}

/** Makes operator actions much more frequent than in other histories. */
function withOperatorActions(step: Step): Step {
  if (step.b % 5 === 0) return { ...step, action: OPERATOR_STEP };
  return step.b % 11 === 0 ? { ...step, action: AGENT_CHURN_STEPS[step.a % 4] ?? OPERATOR_STEP } : step;
}

it("can be interrupted safely, and the remaining work finishes", async () => {
  await fc.assert(
    fc.property(steps, fc.nat({ max: 0xffff }), (all, changes) => {
      const cluster = new LeaderChangingCluster();
      populate(cluster);
      cluster.changes = changes;
      for (const step of all) runStepIfPossible(cluster, withOperatorActions(step));
      cluster.changes = 0;
      const { now } = cluster.context();
      for (let count = 0; hasExpired(cluster.state, now); count++) {
        expect(count).toBeLessThan(EXPIRES_MAX);
        cluster.try({ kind: "expire" });
      }
      const replayed = replay(undefined, cluster.entries());
      expect(replayed.ok && digest(replayed.value)).toBe(digest(cluster.state));
      const restored = decodeSnapshot(encodeSnapshot(cluster.state));
      expect(restored.ok && digest(restored.value)).toBe(digest(cluster.state));
    }),
    { numRuns: someOf(60) },
  );
});
