// Fills the cluster state to each count limit. After a failover, one more item must be rejected with the limit's name.
// Guards: nothing.
import { expect, test } from "vitest";
import { findLimit } from "../../../scripts/limits.ts";
import { asId, asWallMillis } from "../../../src/kernel/ids.ts";
import type { Command } from "../../../src/state/commands.ts";
import * as limits from "../../../src/state/limits.ts";
import { LargeCluster } from "./large-cluster.ts";

function token(i: number, principal: string, more = {}): Command {
  return {
    kind: "create-token",
    token: { id: `t${i}`, principal, role: null, hash: `h${i}`, ...more },
    lifeMs: null,
  };
}

function storeChange(name: string, value: string): Command {
  return {
    kind: "change-store",
    store: { owner: "kim", name },
    expect: [],
    put: [{ key: "k", value }],
    deleted: [],
  };
}

const ADD_ONE = {
  AGENTS_MAX: (_, cluster) => cluster.registration(),
  FRAMEWORKS_MAX: (_, cluster) => cluster.subscription(),
  TOKENS_MAX: (i) => token(i, `user${i}`),
  TOKENS_PER_PRINCIPAL_MAX: (i) => token(i, "kim", { onlyAt: "agent" }),
  CERTIFICATES_REVOKED_MAX: (i) => ({
    kind: "revoke-certificate",
    certificate: { id: `c${i}`, name: "kim", role: "viewer", expiresAt: asWallMillis(4e12) },
  }),
  STORES_MAX: (i) => storeChange(`s${i}`, "v"),
} satisfies Record<string, (i: number, cluster: LargeCluster) => Command>;

test.each(Object.keys(ADD_ONE) as (keyof typeof ADD_ONE)[])("%s", async (name) => {
  const cluster = await LargeCluster.start();
  const limit = await findLimit("state", name);
  await cluster.fill(limit, (i) => ADD_ONE[name](i, cluster));
  await cluster.failOver();
  expect(await cluster.resultOf(ADD_ONE[name](limit, cluster))).toContain(`(${name})`);
});

test("WEIGHTS_MAX", async () => {
  const cluster = await LargeCluster.start();
  const weigh = (from: number, count: number): Command => ({
    kind: "update-weights",
    weights: Array.from({ length: count }, (_, i) => ({ role: asId(`r${from + i}`), weightMillis: 2_000 })),
  });
  await cluster.fill(limits.WEIGHTS_MAX / 1_000, (i) => weigh(i * 1_000, 1_000));
  await cluster.failOver();
  expect(await cluster.resultOf(weigh(limits.WEIGHTS_MAX, 1))).toContain("(WEIGHTS_MAX)");
});

test("RECENT_CHANGES_MAX and RECENT_CHANGES_CHARACTERS_MAX: the oldest changes are discarded", async () => {
  const cluster = await LargeCluster.start();
  await cluster.fill(limits.RECENT_CHANGES_MAX + 1, (i) => storeChange("s", `${i}`));
  await cluster.failOver();
  expect(cluster.state.stores.recent.size).toBe(limits.RECENT_CHANGES_MAX);
  const value = "x".repeat(limits.STORE_VALUE_CHARACTERS_MAX);
  const fitting = limits.RECENT_CHANGES_CHARACTERS_MAX / value.length - 1;
  await cluster.fill(fitting + 1, () => storeChange("s", value), 1);
  await cluster.failOver();
  expect(cluster.state.stores.recent.size).toBe(fitting);
});
