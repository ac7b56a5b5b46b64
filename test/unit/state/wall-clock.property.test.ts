// No deadline, filter or offer depends on the wall clock. With arbitrary wall-clock jumps, a cluster produces the same
// events at the same cluster times, apart from display timestamps.
// Guards: access.

import { expect, it } from "vitest";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { fc } from "../../support/seeded.ts";
import { someOf } from "../../support/thorough.ts";
import { Cluster } from "./support/cluster.ts";
import { populate, runStep, steps } from "./support/random-commands.ts";

/** Display timestamps in statuses, tokens and inverse offer responses. */
const DISPLAY_FIELDS: ReadonlySet<string> = new Set(["at", "createdAt", "timestamp", "unreachable_time"]);

/** The one exception: a new leader deducts a forward jump from the tokens' lifetimes, because it may be downtime. */
class ClusterWithoutAgedTokens extends Cluster {
  override runEntry(...args: Parameters<Cluster["runEntry"]>) {
    if (args[0].kind === "lead")
      for (const { id, expiry } of [...this.state.tokens.values()])
        if (expiry !== null) this.try({ kind: "revoke-token", tokenId: id, askedBy: "ops" });
    return super.runEntry(...args);
  }
}

function runHistory(
  walk: readonly Parameters<typeof runStep>[1][],
  jumps: readonly number[],
): readonly string[] {
  const cluster = new ClusterWithoutAgedTokens();
  populate(cluster);
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  walk.forEach((step, i) => {
    cluster.wallOffsetMs = jumps[i % jumps.length] ?? 0;
    runStep(cluster, step);
    cluster.do({ kind: "expire" });
  });
  return cluster.log.map(({ time, events }) => JSON.stringify([time, events], withoutWallTimes));
}

function withoutWallTimes(name: string, value: unknown): unknown {
  if (DISPLAY_FIELDS.has(name)) return undefined;
  // An election records a forward jump for the accounting, because it may be downtime.
  if (name === "outageMs") return undefined;
  // A namespace that reuses a name records the wall time from which the history is its own.
  if (name === "namespace" && value instanceof Object && "since" in value) return { ...value, since: "set" };
  return typeof value === "bigint" ? String(value) : value;
}

it("wall-clock jumps in either direction affect no deadline", async () => {
  const day = 24 * 3_600_000;
  const jumps = fc.array(fc.integer({ min: -400 * day, max: 400 * day }), { minLength: 1, maxLength: 10 });
  await fc.assert(
    fc.property(steps, jumps, (walk, some) => {
      expect(runHistory(walk, some)).toEqual(runHistory(walk, [0]));
    }),
    { numRuns: someOf(40) },
  );
});
