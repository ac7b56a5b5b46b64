// The allocation policy with several masters: the leader's applies everywhere, a differing one is logged, and changes
// apply without a failover.
import { expect, test } from "vitest";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { DEFAULT_POLICY, type Policy, policyOf } from "../../../../src/state/policy.ts";
import { MasterCluster } from "../cluster.ts";
import { subscribe } from "./pipeline-rig.ts";

async function startCluster(...policies: readonly (() => Policy)[]): Promise<MasterCluster> {
  const cluster = new MasterCluster(policies.length);
  for (const [at, policy] of policies.entries()) cluster.policies.set(`m${at + 1}`, policy);
  await cluster.start();
  return cluster;
}

/** The policy on each running member. */
function policies(cluster: MasterCluster): readonly Policy[] {
  return cluster.members.filter(({ up }) => up).map(({ master }) => master.state().policy);
}

test("the leader's policy applies on every member, and a new leader logs the settings that differ", async () => {
  const own = [1_000, 2_000, 3_000].map((offerTimeoutMs) => policyOf({ offerTimeoutMs }));
  const cluster = await startCluster(...own.map((policy) => () => policy));
  await cluster.submit(subscribe("s"));
  await cluster.waitUntilApplied();
  const first = cluster.leader();
  const indexOf = (id: string) => Number(id.slice(1)) - 1;
  for (const policy of policies(cluster)) expect(policy).toEqual(own[indexOf(first.id)]);
  expect(cluster.warnings).toEqual([]);

  cluster.kill(first);
  await cluster.clock.until(() => cluster.isLedByOther(first));
  const second = cluster.leader();
  await cluster.submit(subscribe("t"));
  await cluster.waitUntilApplied();
  for (const policy of policies(cluster)) expect(policy).toEqual(own[indexOf(second.id)]);
  expect(cluster.warnings).toEqual([`${second.id}: policy differs from the last leader's: offerTimeoutMs`]);
  await cluster.restart(first);
  await cluster.waitUntilApplied();
  expect(new Set(cluster.digests()).size).toBe(1);
});

test("a policy change on the leader is written to the log once", async () => {
  let policy = policyOf({ whitelist: new Set(["h1"]) });
  const cluster = await startCluster(() => policy);
  const { master } = cluster.leader();
  expect(master.state().policy.whitelist).toEqual(new Set(["h1"]));
  await cluster.clock.until(() => master.state().format === FORMAT_VERSION);
  const before = master.status().events;
  await cluster.clock.advance(2_000);
  expect(master.status().events).toBe(before);

  policy = policyOf({ whitelist: new Set(["h1", "h2"]) });
  await cluster.clock.until(() => master.state().policy.whitelist?.has("h2") === true);
  policy = policyOf({ whitelist: new Set(["h2", "h1"]) });
  await cluster.clock.advance(2_000);
  expect(master.status().events).toBe(before + 1);
});

test("a master restarted with other flags applies them, and one without a policy keeps the stored one", async () => {
  const cluster = await startCluster(() => policyOf({ roleSorter: "random" }));
  const [only] = cluster.members;
  if (only === undefined) throw new Error("the cluster has no member");
  for (const [configured, expected] of [
    [() => policyOf({ offerTimeoutMs: 5_000 }), policyOf({ offerTimeoutMs: 5_000 })],
    [undefined, policyOf({ offerTimeoutMs: 5_000 })],
    [() => DEFAULT_POLICY, DEFAULT_POLICY],
  ] as const) {
    if (configured === undefined) cluster.policies.delete("m1");
    else cluster.policies.set("m1", configured);
    cluster.kill(only);
    await cluster.restart(only);
    await cluster.clock.until(() => only.master.status().ready);
    expect(only.master.state().policy).toEqual(expected);
  }
  expect(cluster.warnings).toEqual([]);
});
