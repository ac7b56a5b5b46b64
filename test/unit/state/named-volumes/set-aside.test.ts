// When the masters set a named volume aside.
// Guards: data.
import { expect, test } from "vitest";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { AWAITS_AGENTS } from "../../../../src/state/restore/model.ts";
import { Cluster, scalars } from "../support/cluster.ts";
import { restoreInPlace } from "../support/restore.ts";

const SET_ASIDE = { kind: "set-volume-aside", owner: "", name: "data" } as const;

function clusterWithVolume(): Cluster {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent(scalars({ cpus: 1, mem: 64, disk: 10 }));
  cluster.do({ ...SET_ASIDE, kind: "create-volume", sizeMb: 1, agentId });
  return cluster;
}

test("a retry succeeds without a change", () => {
  const cluster = clusterWithVolume();
  expect(cluster.try(SET_ASIDE).events).toMatchObject([{ kind: "VolumeSetAside" }]);
  expect(cluster.try(SET_ASIDE).decision).toMatchObject({ kind: "accepted", events: [] });
});

test("no volume is set aside while a restored cluster waits for its agents", () => {
  const cluster = clusterWithVolume();
  restoreInPlace(cluster);
  expect(cluster.try(SET_ASIDE).decision).toMatchObject({
    rejection: { code: "operation-conflict", message: expect.stringContaining(AWAITS_AGENTS) },
  });
});
