// Masters allocate equal launches together. The state must be the one that applying each event alone gives.
import { expect, test } from "vitest";
import { add, type Resources } from "../../../src/allocator/index.ts";
import { asId } from "../../../src/kernel/ids.ts";
import { startSnapshotWalk } from "../../../src/state/checkpoint/walk.ts";
import type { Entry } from "../../../src/state/codec.ts";
import { equalLaunchesAt } from "../../../src/state/evolve/equal-launches.ts";
import { evolveAll } from "../../../src/state/evolve.ts";
import { createClusterState, digest } from "../../../src/state/snapshot.ts";
import { Cluster, scalars, taskSpec } from "./support/cluster.ts";

const TASK = scalars({ cpus: 1, mem: 1 });
const RESERVED = scalars({ disk: 5 }).map((resource) => ({
  ...resource,
  meta: '{"name":"","type":"SCALAR","reservations":[{"type":"STATIC","role":"other"}]}',
}));
const IGNORE = { before: () => undefined, after: () => undefined };

/** The agent fits five tasks, and the framework has a filter for what one task needs. */
function launch(count: number, more: Resources, hasQuota: boolean): Cluster {
  const cluster = new Cluster();
  const role = asId<never>("dev/team");
  const frameworkId = cluster.subscribe({ roles: [role] });
  const agentId = cluster.agent(add(scalars({ cpus: 5, mem: 5 }), more));
  if (hasQuota)
    cluster.do({
      kind: "set-quota",
      role: asId("dev"),
      guarantees: [
        ["cpus", 5_000],
        ["mem", 5_000],
      ],
      force: true,
    });
  const filler = taskSpec("filler", agentId, { resources: scalars({ cpus: 4, mem: 4 }) });
  cluster.accept([cluster.offer()], [filler], 60_000);
  cluster.acknowledge(frameworkId, "filler", cluster.status(frameworkId, "filler", "TASK_FINISHED").uuid);
  const tasks = Array.from({ length: count }, (_, i) => taskSpec(`t${i}`, agentId, { resources: TASK }));
  cluster.accept([cluster.offer()], tasks);
  return cluster;
}

test.each([
  ["that leave resources free", 3, [], false],
  ["that make a filter apply", 4, [], false],
  ["that use all resources", 5, [], false],
  ["that use all of a quota", 5, [], true],
  ["beside a reservation", 5, RESERVED, true],
])(
  "equal launches %s give the same state, and leave a snapshot in progress intact",
  (_, count, more, hasQuota) => {
    const cluster = launch(count, more, hasQuota);
    const state = createClusterState();
    for (const { events, time, wall } of cluster.log.slice(0, -1))
      evolveAll(state, events, time, wall, IGNORE);
    const { events, time, wall } = cluster.log.at(-1) as Entry;
    expect(equalLaunchesAt(state, events, 1)).toHaveLength(count);
    const undisturbed = startSnapshotWalk(state, 1);
    while (undisturbed.next() !== null);
    const walk = startSnapshotWalk(state, 1);
    evolveAll(state, events, time, wall, { ...IGNORE, before: walk.before });
    while (walk.next() !== null);
    expect(walk.digest()).toBe(undisturbed.digest());
    expect(digest(state)).toBe(digest(cluster.state));
  },
);
