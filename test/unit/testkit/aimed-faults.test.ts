// Aimed faults, `sometimes`, and what a failure reports.
// Guards: nothing.
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import { type Cluster, type Fault, type FaultSpec, simulate } from "../../../src/testkit/index.ts";
import { isSameFailure } from "../../../src/testkit/search/same-failure.ts";
import { scenario } from "./bugs/scenario.ts";

const logDir = await mkdtemp(join(tmpdir(), "tepui-aimed-"));
afterAll(() => rm(logDir, { recursive: true }));
const OPTIONS = { agents: 1, logDir, quiet: true, shrinkFor: "1 minute" };
const failureOf = (test: (cluster: Cluster) => unknown) =>
  simulate({ ...OPTIONS, seed: 1 }, test).then(() => "it passed", String);

/** Writes 1, 2, 3 and so on. @returns the last value that the writer saw confirmed, and the stored one */
async function count(cluster: Cluster, faults: readonly Fault[]) {
  let [sent, confirmed] = [0, 0];
  await cluster.start((connection) => {
    const store = new Store({ ...connection, name: "count" });
    setInterval(() => store.change({ put: { n: String(++sent) } }).then(() => confirmed++), 1_000);
  });
  await cluster.run("30 s", { faults });
  return [confirmed, Number((await new Store({ ...cluster.connection(), name: "count" }).get("n"))?.value)];
}

test.each([
  ["before", 2],
  ["after", 3],
])("a scheduler that dies %s its third write has stored %i", async (side, stored) => {
  const fault = { fault: "scheduler dies", [side]: "store write", nth: 3, for: "1 hour" } as const;
  await simulate({ ...OPTIONS, seed: 1 }, async (cluster) =>
    expect(await count(cluster, [fault])).toEqual([2, stored]),
  );
});

test.each(["before", "after"])("a fault %s an election hits another master within seconds", async (side) => {
  const faults: Fault[] = [
    { fault: "leader dies", at: 0, for: "20 s" },
    { fault: "master dies", [side]: "election" },
  ];
  const [first, second] = (
    await simulate({ ...OPTIONS, seed: 1 }, (cluster) => cluster.run("30 s", { faults }))
  ).faults;
  expect(second?.atMs).toBeLessThan(10_000);
  expect(second?.on).not.toEqual(first?.on);
});

test("the seed aims only the allowed kind, never two at once, and not at all without aimFaults", async () => {
  const run = async (aimFaults: boolean) =>
    (await simulate({ ...OPTIONS, seeds: 20, aimFaults }, (cluster) => count(cluster, ["scheduler dies"])))
      .faults;
  expect(await run(false)).toHaveLength(20);
  const faults = await run(true);
  expect(faults.length).toBeGreaterThan(20);
  for (const [i, { fault, seed, atMs, durationMs }] of faults.entries()) {
    expect(fault).toBe("scheduler dies");
    if (faults[i + 1]?.seed === seed) expect(faults[i + 1]?.atMs).toBeGreaterThanOrEqual(atMs + durationMs);
  }
});

test("a failure has the fault that reproduces it, and its story", async () => {
  const fault = { fault: "scheduler dies", after: "launch", nth: 2, for: "2s", on: "scheduler" } as const;
  const message = await failureOf(scenario("launches before it saves", [{ fault: "slow disk" }, fault]));
  expect(message).toContain(
    '1 fault (shrunk from 2)\n  { fault: "scheduler dies", after: "launch", nth: 2, for: "2s", on: "scheduler" },\n',
  );
  expect(message).toMatch(
    /TaskLaunched job-1\..*\n.*fault "scheduler dies" on scheduler after launch 2\n.*TaskLaunched job-1\./,
  );
  expect(message).not.toContain("job-2");
});

test("shrinking keeps the error, although the test fails otherwise without faults", async () => {
  const message = await failureOf(async (cluster) => {
    const leader = cluster.leader();
    await cluster.run("20 s", { faults: [{ fault: "leader dies", at: 0, for: "15 s" }, "agent lost"] });
    assert(cluster.leader() !== leader, "no election");
    assert.fail("the real error");
  });
  expect(message).toMatch(/the real error\n\nsimulation: seed "1", 1 fault/);
});

test("one assertion can find two different failures", () => {
  const [two, four, five] = [2, 4, 5].map(
    (actual) => new assert.AssertionError({ actual, expected: 3, operator: "strictEqual" }),
  );
  expect([isSameFailure(four, five), isSameFailure(four, two)]).toEqual([true, false]);
});

test.each<[FaultSpec, string]>([
  [{ fault: "agent lost", at: "1 hour" }, 'a planned "agent lost" was not injected'],
  [{ fault: "agent lost", before: "kill" }, 'a planned "agent lost" before kill 1 was not injected'],
])("%j is reported as never happened, whether or not the test passes", async (fault, text) => {
  const run = (cluster: Cluster) => cluster.run("5 s", { faults: [fault] });
  expect((await simulate({ ...OPTIONS, seed: 1 }, run)).neverHappened.join()).toContain(text);
  expect(await failureOf((cluster) => run(cluster).then(() => assert.fail("wrong")))).toContain(text);
});

test.each([
  [{ after: "lanch" }, 'did you mean "launch"?'],
  [{ nth: 2 }, 'needs either "before" or "after"'],
  [{ after: "kill", nth: 0 }, "must be a positive integer"],
])("refuses the aim %j", async (aim, text) => {
  expect(
    await failureOf((cluster) => cluster.run("1 s", { faults: [{ fault: "agent lost", ...aim } as Fault] })),
  ).toContain(text);
});

test("sometimes needs its situation in one seed", async () => {
  const run = (seeds: number) =>
    simulate({ ...OPTIONS, seeds }, async (cluster) => {
      cluster.sometimes("a value", cluster.seed === "1");
      cluster.sometimes("a brief one", () => cluster.seed === "3" && Math.abs(cluster.now() - 500) < 100);
      await cluster.run("1 s");
    });
  await expect(run(2)).rejects.toThrow(
    /^cluster.sometimes\(\): "a brief one" never happened with seeds 1, 2$/,
  );
  await run(4);
});

test("searchFor ends the search, after at least one seed", async () => {
  expect((await simulate({ ...OPTIONS, searchFor: 0 }, () => undefined)).seed).toBe("1");
  expect((await simulate({ ...OPTIONS, searchFor: "1 hour", seeds: 3 }, () => undefined)).seed).toBe("3");
});
