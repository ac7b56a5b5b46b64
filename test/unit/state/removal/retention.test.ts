// The failover timeout ends a user's framework, and never the tasks of a built-in one.

import { expect, test } from "vitest";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { BUILT_IN_FAILOVER_MS_MIN } from "../../../../src/state/limits.ts";
import { Cluster } from "../support/cluster.ts";

test.each([
  ["marathon", true],
  ["jobs", true],
  ["docker", true],
  ["kubernetes-dev", true],
  ["own", false],
])("after eight days without its scheduler, %s has its task: %s", (name, isKept) => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const id = cluster.subscribe({ name, failoverTimeoutMs: BUILT_IN_FAILOVER_MS_MIN });
  cluster.agent();
  cluster.launch("t1");
  cluster.disconnectFramework(id);
  cluster.wait(8 * 86_400_000);
  cluster.do({ kind: "expire" });
  expect(cluster.state.frameworks.get(id)?.tasks.size === 1).toBe(isKept);
});

test("a built-in framework without tasks keeps its id as long as it has a store", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const put = [{ key: "lease", value: "0" }];
  cluster.do({ kind: "change-store", store: { owner: "", name: "marathon" }, expect: [], put, deleted: [] });
  for (const name of ["marathon", "kubernetes-deleted"])
    cluster.disconnectFramework(cluster.subscribe({ name, failoverTimeoutMs: BUILT_IN_FAILOVER_MS_MIN }));
  cluster.wait(8 * 86_400_000);
  cluster.do({ kind: "expire" });
  expect([...cluster.state.frameworks.values()].map(({ spec }) => spec.name)).toEqual(["marathon"]);
});
