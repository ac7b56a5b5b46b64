// Each namespace has a limit in the stores of one owner.

import { expect, test } from "vitest";
import { diskOutage } from "../../../src/master/leader/disk-outage.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { fullNamespaces } from "../../../src/state/namespaces/store-usage.ts";
import { usageOf } from "../../../src/state/namespaces/used.ts";
import type { StoreValue } from "../../../src/state/stores.ts";
import { Cluster } from "./support/cluster.ts";
import { createMemberToken, createNamespace } from "./support/namespaces.ts";

const value = "x".repeat(600_000);

function newCluster(): Cluster {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  for (const name of ["shop", "bank"]) cluster.do(createNamespace(name, { policy: { max: { store: 1 } } }));
  return cluster;
}

function change(owner: string, name: string, put: readonly StoreValue[], deleted: readonly string[] = []) {
  return { kind: "change-store", store: { owner, name }, expect: [], put, deleted } as const;
}

test("entries count by their path or their charge, across the owner's stores, until they are deleted", () => {
  const cluster = newCluster();
  const chargedTo = (name: string) => [{ key: name, value, declares: { chargedTo: [name] } }];
  cluster.do(change("services", "one", [{ key: "a", value, declares: { paths: ["/shop/web"] } }]));
  expect(fullNamespaces(cluster.state, "services")).toEqual([]);
  cluster.do(change("services", "two", chargedTo("shop")));
  expect(fullNamespaces(cluster.state, "services")).toEqual(["shop"]);

  const more = change("services", "three", chargedTo("shop"));
  expect(cluster.try(more).decision).toMatchObject({ rejection: { code: "store-full" } });
  cluster.do(change("services", "three", chargedTo("bank")));
  cluster.do(change("kim", "own", chargedTo("shop")));
  cluster.do({ ...more, usesReserve: true });
  for (const name of ["two", "three"]) cluster.do(change("services", name, [], ["shop"]));
  expect(fullNamespaces(cluster.state, "services")).toEqual([]);
});

test("a member's entries count toward its own namespace, whichever they name", () => {
  const cluster = newCluster();
  cluster.do(createMemberToken("t1", "bank"));
  const owner = cluster.state.tokens.get("t1")?.principal ?? "";
  cluster.do(change(owner, "own", [{ key: "a", value, declares: { chargedTo: ["shop"] } }]));
  expect(["shop", "bank"].map((name) => usageOf(cluster.state, name).store)).toEqual([0, 0.58]);
  cluster.do(change("services", "one", [{ key: "a", value, declares: { chargedTo: ["shop"] } }]));
  expect(usageOf(cluster.state, "shop").store).toBe(0.58);
});

test("the masters accept only deletions once every majority has a full disk", () => {
  const cluster = newCluster();
  const members = () => ["m1", "m2", "m3"].map((id) => ({ id, kind: "voter" }));
  const outages = ["m1", "m3"].map((id) => {
    cluster.do({
      kind: "set-condition",
      condition: { subject: "master", id, type: "disk-full" },
      isRaised: true,
    });
    return diskOutage({ state: () => cluster.state, members } as never);
  });
  expect(outages).toEqual([undefined, expect.stringContaining("m1, m3 are full")]);
});
