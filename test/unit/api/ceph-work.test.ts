// When the leader has agents check the Ceph pool, and when it moves a stalled volume.
// Guards: nothing.
import { expect, test } from "vitest";
import { Admission } from "../../../src/api/admission/admission.ts";
import type { BaseContext } from "../../../src/api/base-context.ts";
import { CephWork } from "../../../src/api/ceph/leader-work.ts";
import { CEPH_FAILOVER_MS, CEPH_RECHECK_MS, CEPH_WATCH_MS } from "../../../src/api/ceph/limits.ts";
import type { SecretBox } from "../../../src/api/store/secrets.ts";
import type { CephTask } from "../../../src/kernel/volumes/rbd.ts";
import type { Command } from "../../../src/state/commands.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { volumeOf } from "../../../src/state/named-volumes/labels.ts";
import { VirtualClock } from "../agents/rig/virtual-clock.ts";
import { Cluster, taskSpec } from "../state/support/cluster.ts";
import { CEPH, cephAgent, claimOf } from "../state/support/rbd.ts";

const DATA = { owner: "", name: "data" };
const RESPONSE_MS = 100;

/**
 * One agent runs a task with a Ceph volume. Every check passes.
 * @param key null if the leader cannot decrypt it
 */
function setUp(key: string | null = "key") {
  const [cluster, clock] = [new Cluster(), new VirtualClock()];
  const master = { state: () => cluster.state, submit: async (command: Command) => cluster.try(command) };
  const ports = { master, clock } as unknown as BaseContext;
  const admission = new Admission(ports, null);
  const secrets = { open: () => key } as unknown as SecretBox;
  const work = new CephWork({ ...ports, admission, isLeading: () => true }, secrets);
  const checks: CephTask[] = [];
  function addAgent(hostname: string) {
    const agentId = cephAgent(cluster, hostname);
    admission.connect(agentId, ({ id, ceph }) => {
      if (ceph) checks.push(ceph);
      const verdict = { status: "passed", reason: "", fsid: CEPH.fsid, space: "available" } as const;
      clock.after(RESPONSE_MS, () =>
        admission.receive(agentId, { kind: "admission-result", id, ...verdict }),
      );
    });
    return agentId;
  }
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.do({ kind: "configure-ceph", config: CEPH });
  const [frameworkId, agentId] = [cluster.subscribe(), addAgent("a")];
  const volumes = [{ name: "data", sizeMb: 64, driver: "rbd" }] as const;
  cluster.accept(cluster.allocate(), [taskSpec("db", agentId, { volumes })]);
  const claim = claimOf(cluster, DATA, "a/1");
  cluster.do(claim);
  cluster.status(frameworkId, "db", "TASK_RUNNING");
  function reportStall(): void {
    const { image, epoch } = claim.report;
    const report = { step: "problem", image, epoch, problem: "timed out", isStalled: true } as const;
    cluster.do({ kind: "report-rbd", agentId, report });
    work.onReport(agentId, report);
  }
  const holder = () => volumeOf(cluster.state, DATA).agentId;
  return { cluster, clock, work, checks, frameworkId, claim, addAgent, reportStall, holder };
}

test.each([
  ["key", 1],
  [null, 0],
])("with the decrypted key %s, the number of checks in an interval is %i", async (key, count) => {
  const { clock, work, checks } = setUp(key);
  work.schedule();
  await clock.advance(CEPH_WATCH_MS + CEPH_RECHECK_MS);
  expect(checks).toHaveLength(count);
});

test.each([
  ["before", CEPH_WATCH_MS - 1, 0],
  ["during", CEPH_WATCH_MS + RESPONSE_MS / 2, 1],
])("a leader that steps down %s a check starts no further one", async (_, leadsMs, count) => {
  const { clock, work, checks } = setUp();
  work.schedule();
  await clock.advance(CEPH_WATCH_MS - 1);
  // Each registration of an agent schedules the work again.
  work.schedule();
  await clock.advance(leadsMs - clock.monotonicMs());
  work.stop();
  await clock.advance(3 * CEPH_WATCH_MS);
  expect(checks).toHaveLength(count);
});

test("a volume that stalls on the only agent moves once another one has joined", async () => {
  const { clock, addAgent, reportStall, holder } = setUp();
  reportStall();
  await clock.advance(CEPH_RECHECK_MS);
  const other = addAgent("b");
  reportStall();
  await clock.advance(CEPH_FAILOVER_MS + CEPH_RECHECK_MS);
  expect(holder()).toBe(other);
});

test("a repeated claim of the stalled agent does not delay the failover", async () => {
  const { clock, work, claim, addAgent, reportStall, holder } = setUp();
  const other = addAgent("b");
  reportStall();
  await clock.advance(CEPH_FAILOVER_MS / 2);
  work.onReport(claim.agentId, claim.report);
  reportStall();
  await clock.advance(CEPH_FAILOVER_MS / 2 + CEPH_RECHECK_MS);
  expect(holder()).toBe(other);
});

test("no agent checks the image of a stalled volume for which no task waits", async () => {
  const { cluster, clock, checks, frameworkId, addAgent, reportStall } = setUp();
  addAgent("b");
  cluster.status(frameworkId, "db", "TASK_KILLED");
  reportStall();
  await clock.advance(CEPH_FAILOVER_MS + CEPH_RECHECK_MS);
  expect(checks).toEqual([]);
});
