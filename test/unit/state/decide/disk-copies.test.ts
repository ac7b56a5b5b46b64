// A disk whose volumes may be stale gets its agent's id only by an operator's decision.
// Guards: data.
import { expect, test } from "vitest";
import { agentProblems } from "../../../../src/explain/problems/agents.ts";
import { absentVolumeReasons } from "../../../../src/explain/stores/volume-causes.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { digestOf, latestRegistration } from "../../../../src/state/decide/agents/resumption.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { Cluster, settings } from "../support/cluster.ts";
import { absentAgentWithVolume, claim, disconnect } from "../support/disk-copies.ts";

const MOVED = { moved: true };

function start() {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const id = absentAgentWithVolume(cluster);
  const choose = (disk: string, isUsed: boolean) =>
    cluster.try({ kind: "decide-disk", agentId: id, disk, isUsed }).decision.kind;
  function becomeUnreachable(): void {
    cluster.wait(settings.agentReconnectMs + 1);
    cluster.do({ kind: "expire" });
  }
  return {
    cluster,
    id,
    choose,
    becomeUnreachable,
    agent: () => assertDefined(cluster.state.agents.get(id), "the agent"),
  };
}

test("a reboot needs no decision, also for an agent of an earlier release", () => {
  const { cluster, id } = start();
  for (const disk of [{}, { generation: 6 }, null]) {
    expect(claim(cluster, id, disk)).toBe("registered");
    disconnect(cluster, id, 0);
  }
});

test.each([
  ["a clone", {}, MOVED],
  ["a restored snapshot", { generation: 4 }, {}],
  ["a snapshot from before the first volume", { generation: 0, hasVolumes: false }, {}],
])("%s waits while the original is absent, and the problem names the commands", (_, disk, more) => {
  const { cluster, id, becomeUnreachable, choose } = start();
  expect(claim(cluster, id, disk, more)).toBe("disk-in-doubt");
  becomeUnreachable();
  expect(claim(cluster, id, disk, more)).toBe("disk-in-doubt");
  const commands = new RegExp(`use-disk ${id} d1.*reject-disk ${id} d1`);
  expect(agentProblems(cluster.state, 0).filter(({ kind }) => kind === "disk-in-doubt")).toMatchObject([
    { severity: "critical", text: expect.stringMatching(commands) },
  ]);
  expect(absentVolumeReasons(cluster.state, [`on-${id}`], undefined).join()).toMatch(commands);

  expect(claim(cluster, id, { id: "original" })).toBe("registered");
  expect(agentProblems(cluster.state, 0).filter(({ kind }) => kind === "disk-in-doubt")).toEqual([]);
  expect(choose("d1", true)).toBe("rejected");
});

test("a clone takes a new identity if it has no volumes, if it is rejected, or if the original is gone", () => {
  const { cluster, id, choose } = start();
  expect(claim(cluster, id, { hasVolumes: false }, MOVED)).toBe("disk-copied");
  claim(cluster, id, {}, MOVED);
  expect(choose("d1", false)).toBe("accepted");
  expect(claim(cluster, id, {}, MOVED)).toBe("disk-copied");
  expect(claim(cluster, id, { id: "d2" }, MOVED)).toBe("disk-in-doubt");
  cluster.do({ kind: "mark-agent-gone", agentId: id });
  expect(claim(cluster, id, { id: "d2" }, MOVED)).toBe("disk-copied");
});

test("the chosen disk continues as the agent, and every other copy is stale from then on", () => {
  const { cluster, id, choose, agent } = start();
  claim(cluster, id, {}, MOVED);
  expect(choose("d2", true)).toBe("rejected");
  expect(choose("d1", true)).toBe("accepted");
  const resumption = {
    registration: latestRegistration(agent()),
    digest: digestOf(cluster.state, agent()) ?? 0,
  };
  expect(
    cluster.try({ kind: "resume-agent", agentId: id, connectionId: "r", ...resumption }).decision.kind,
  ).toBe("rejected");
  expect(claim(cluster, id, { id: "original", generation: 1_000_000 })).toBe("disk-in-doubt");
  expect(claim(cluster, id, null)).toBe("disk-copied");
  expect(claim(cluster, id, {}, MOVED)).toBe("registered");
  expect(agent().volumes).toHaveLength(1);
  disconnect(cluster, id, 0);
  expect(claim(cluster, id, {})).toBe("disk-in-doubt");
  expect(claim(cluster, id, { generation: agent().diskGeneration ?? 0 })).toBe("registered");
});

test("an agent with another certificate raises no doubt", () => {
  const { cluster, id } = start();
  claim(cluster, id, {}, { holder: "agent:a" });
  disconnect(cluster, id, 0);
  expect(claim(cluster, id, {}, { ...MOVED, holder: "agent:b" })).toBe("agent-not-admitted");
});
