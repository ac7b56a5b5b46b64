// While the masters' disks are full, the leader refuses new work and lets frameworks replace their tasks.
import { expect, test } from "vitest";
import { DiskOutageGate } from "../../../src/master/leader/disk-outage.ts";
import type { Command } from "../../../src/state/commands.ts";
import { decide } from "../../../src/state/decide.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { Cluster, frameworkSpec, scalars, taskSpec } from "../state/support/cluster.ts";

test("a full disk stops creations and additional tasks, but not replacements", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const frameworkId = cluster.subscribe();
  const agentId = cluster.agent(scalars({ cpus: 8, mem: 4096, disk: 100 }));
  cluster.launch("old");
  const volume = { owner: "", name: "data" };
  cluster.do({ kind: "create-volume", ...volume, sizeMb: 1, agentId });
  const gate = new DiskOutageGate(() => [{ id: "m1", kind: "voter" }] as never);
  const isAccepted = (command: Command) =>
    gate.filter(cluster.state, command, decide(cluster.state, command, cluster.context())).kind ===
    "accepted";
  const setFull = (isRaised: boolean) => {
    const command = {
      kind: "set-condition",
      condition: { subject: "master", id: "m1", type: "disk-full" },
      isRaised,
    } as const;
    isAccepted(command);
    cluster.do(command);
  };
  const launch = (...ids: string[]): Command => {
    cluster.allocate();
    const operations = [
      { kind: "launch", operationId: null, tasks: ids.map((id) => taskSpec(id, agentId)) } as const,
    ];
    return {
      kind: "accept",
      frameworkId,
      offerIds: [...cluster.state.offers.keys()],
      operations,
      refuseMs: 0,
    };
  };
  const spec = frameworkSpec({ name: "new" });
  const newWork = (): readonly Command[] => [
    launch("a", "b"),
    { kind: "create-volume", owner: "", name: "more", sizeMb: 1, agentId },
    { kind: "subscribe", frameworkId: null, spec, suppressedRoles: [], streamId: cluster.newStream() },
  ];

  setFull(true);
  expect(newWork().map(isAccepted)).toEqual([false, false, false]);
  expect(isAccepted(launch("a"))).toBe(false);
  expect(isAccepted({ kind: "remove-volume", ...volume })).toBe(true);
  cluster.status(frameworkId, "old", "TASK_FAILED");
  expect([launch("a"), launch("a", "b")].map(isAccepted)).toEqual([true, false]);
  setFull(false);
  expect(newWork().map(isAccepted)).toEqual([true, true, true]);
});
