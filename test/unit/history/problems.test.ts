// The problems view, and the web UI's verdict on the masters.
import { expect, test } from "vitest";
import { DEPLOYMENT_STUCK_MS } from "../../../src/history/limits.ts";
import { mastersView } from "../../../src/history/views/masters.ts";
import { problemsView } from "../../../src/history/views/problems.ts";
import { CONDITIONS_SINCE, type Condition } from "../../../src/state/health/types.ts";
import { masterProblems } from "../../../web/src/health/master-problems.ts";
import { liveMasters, type MasterStatus, recordedMasters } from "../../../web/src/health/masters.ts";
import { Cluster } from "../state/support/cluster.ts";

function problemsOf({ state }: Cluster, laterMs = 0) {
  const { problems } = problemsView(state, state.wall + laterMs, (packed) => packed);
  return problems.map(({ severity, kind, count = 1 }) => `${severity} ${kind} ${count}`);
}

function raise(cluster: Cluster, condition: Condition): void {
  cluster.do({ kind: "raise-format", format: CONDITIONS_SINCE });
  cluster.do({ kind: "set-condition", condition, isRaised: true });
}

test("critical problems come first, and many of one kind are counted", () => {
  const cluster = new Cluster();
  const agents = Array.from({ length: 9 }, () => cluster.agent());
  const services = cluster.subscribe({ name: "marathon", failoverTimeoutMs: 3_600_000 });
  expect(problemsOf(cluster, DEPLOYMENT_STUCK_MS)).toEqual([]);
  for (const id of agents) raise(cluster, { subject: "agent", id, type: "disk-low" });
  raise(cluster, { subject: "agent", id: agents[8] ?? "", type: "disk-full" });
  for (const id of agents.slice(0, 1)) cluster.disconnectAgent(id);
  cluster.disconnectFramework(services);
  expect(problemsOf(cluster)).toEqual([
    "critical scheduler-down 1",
    "critical disk-full 1",
    "warning agent-disconnected 1",
    ...Array(4).fill("warning disk-low 1"),
    "warning disk-low 4",
  ]);
  cluster.wait(600_000);
  cluster.do({ kind: "expire" });
  expect(problemsOf(cluster)[1]).toBe("critical agent-unreachable 1");
});

function statusOf(
  self: string,
  leader: string | null,
  size: number,
  silent: readonly string[],
): MasterStatus {
  const members = Array.from({ length: size }, (_, i) => `m${i + 1}`).map((id) => ({
    ...({ id, apiAddress: `${id}:5050`, kind: "voter" } as const),
    progress: self === leader && id !== self ? { match: 5, isResponding: !silent.includes(id) } : null,
  }));
  return {
    self,
    role: "follower",
    term: 2,
    leader: leader === null ? null : { id: leader },
    commitIndex: 5,
    members,
  };
}

test.each([
  [1, "m1", [], []],
  [3, "m1", [], []],
  [5, "m1", ["m2"], ["warning Master m2 is down"]],
  [3, "m1", ["m2"], ["critical Quorum is at risk", "critical Master m2 is down"]],
  [
    3,
    null,
    ["m2", "m3"],
    ["critical Quorum is lost", "critical Master m2 is down", "critical Master m3 is down"],
  ],
  [3, null, [], ["critical The masters have no leader"]],
])("%i masters, leader %s, down %j", (size, leader, down: string[], expected: string[]) => {
  const own = statusOf("m1", leader, size, down);
  const statuses = own.members.map(({ id }) => [
    id,
    down.includes(id) ? "unreachable" : statusOf(id, leader, size, down),
  ]);
  const masters = liveMasters(mastersView(new Cluster().state, 0), {
    own,
    byId: Object.fromEntries(statuses),
  });
  const verdicts = masterProblems(masters, 0).map(
    ({ severity, text }) => `${severity} ${text.split(/[:,.]/)[0]}`,
  );
  expect(verdicts).toEqual(expected);
});

test("the quorum of a past moment uses the voters of that moment", () => {
  const cluster = new Cluster();
  const voters = [cluster.state.leader?.memberId ?? "", "m2", "m3"];
  raise(cluster, { subject: "master", id: "m2", type: "down", voters });
  const masters = recordedMasters(mastersView(cluster.state, 0), statusOf("m1", "m1", 5, []));
  expect(masterProblems(masters, 0)[0]?.text).toContain("Quorum is at risk: 2 of 3 masters are up");
});
