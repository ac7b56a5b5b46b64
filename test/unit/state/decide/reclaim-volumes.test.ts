// An agent returns under a new id with the named volumes of its former one.

import { expect, test } from "vitest";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { UNREACHABLE_AGENT_MS_MAX } from "../../../../src/state/limits.ts";
import { findNamedVolume, volumeStatus } from "../../../../src/state/named-volumes/model.ts";
import { allAgentMessages, Cluster, scalars } from "../support/cluster.ts";
import { expireAsOlderRelease } from "../support/older-expiry.ts";

const NAME = { owner: "", name: "data" };

function withVolume() {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.subscribe();
  const former = cluster.agent(scalars({ cpus: 1, disk: 100 }));
  cluster.do({ kind: "create-volume", ...NAME, sizeMb: 50, isLimited: true, agentId: former });
  const { id: persistenceId, since } = assertDefined(
    cluster.state.agents.get(former)?.volumes?.[0],
    "a volume",
  );
  const volume = () => assertDefined(findNamedVolume(cluster.state, NAME), "the volume");
  const copy = { ...NAME, persistenceId, since, initialized: true };
  function comeBack(reported = copy, disk = 100) {
    const agentId = cluster.agent(scalars({ cpus: 1, disk }));
    cluster.allocate();
    const effects = cluster.do({ kind: "reclaim-volumes", agentId, volumes: [reported] });
    return { agentId, lists: allAgentMessages(effects).filter((each) => each.kind === "volumes") };
  }
  return { cluster, former, copy, volume, comeBack, status: () => volumeStatus(cluster.state, volume()) };
}

test.each(["unregistered", "was missed by the masters"])(
  "the volume returns if the agent's departure %s",
  (how) => {
    const { cluster, former, copy, volume, comeBack, status } = withVolume();
    if (how === "unregistered") cluster.do({ kind: "unregister-agent", agentId: former });
    else cluster.disconnectAgent(former);
    const before = volume();
    const { agentId, lists } = comeBack();
    expect(volume()).toEqual({ ...before, agentId });
    expect(status()).toEqual({ status: "available" });
    expect([...cluster.state.agents.keys()]).toEqual([agentId]);
    // A list with another `since` would make the agent delete the data.
    const named = { initialized: true, limitMb: 50 };
    expect(lists).toMatchObject([{ volumes: [{ since: copy.since, isAdopted: true, named }] }]);
  },
);

test("an agent keeps its volume however long it is away", () => {
  const { cluster, former, status } = withVolume();
  cluster.disconnectAgent(former);
  for (let period = 0; period < 3; period++) {
    cluster.wait(UNREACHABLE_AGENT_MS_MAX);
    cluster.do({ kind: "expire" });
  }
  expect(status().status).toBe("unavailable");
  cluster.register(scalars({ cpus: 1, disk: 100 }), [], former);
  expect(status()).toEqual({ status: "available" });
});

test("the volume returns with an agent that an older release removed after a long absence", () => {
  const { cluster, former, copy, status } = withVolume();
  cluster.disconnectAgent(former);
  expireAsOlderRelease(cluster, former);
  cluster.register(scalars({ cpus: 1, disk: 100 }), [], former);
  expect(status().status).toBe("lost");
  cluster.do({ kind: "reclaim-volumes", agentId: former, volumes: [copy] });
  expect(status()).toEqual({ status: "available" });
});

test("a volume that no longer fits returns without its limit", () => {
  const { cluster, former, copy, volume, comeBack } = withVolume();
  cluster.do({ kind: "unregister-agent", agentId: former });
  comeBack(copy, 20);
  expect([volume().sizeMb, volume().isLimited]).toEqual([20, undefined]);
});

test("no agent takes a volume from one that is connected or was marked gone, or with another copy", () => {
  const live = withVolume();
  live.comeBack();
  expect(live.volume().agentId).toBe(live.former);

  const gone = withVolume();
  gone.cluster.do({ kind: "mark-agent-gone", agentId: gone.former });
  gone.comeBack();
  expect(gone.status().status).toBe("lost");

  const outdated = withVolume();
  outdated.cluster.do({ kind: "unregister-agent", agentId: outdated.former });
  outdated.comeBack({ ...outdated.copy, persistenceId: "data-1" });
  expect(outdated.status().status).toBe("lost");
});
