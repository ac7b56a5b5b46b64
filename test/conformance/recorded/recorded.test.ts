// Replays the recorded exchanges against a master process and an agent process with real tasks.
// Guards: nothing.
import { eventually, startTestCluster } from "../../support/cluster.ts";
import { recordedExchanges } from "./suite.ts";
import { registeredAgent, type Target } from "./target.ts";

/** Must match the recorded agent, because some responses include the cluster's capacity. */
const RECORDED_RESOURCES = "cpus:2;mem:4096;disk:8192;ports:[31000-32000]";

recordedExchanges(startCluster);

async function startCluster(): Promise<Target> {
  const cluster = await startTestCluster({
    // The exchanges go to one port. With several masters, a stall of a busy machine would move the leadership away from it.
    masters: 1,
    agents: 1,
    agentFlags: ["--resources", RECORDED_RESOURCES, "--attributes", "rack:r1;zone:z1"],
  });
  const leader = await cluster.ready();
  const port = Number(leader.api.split(":")[1]);
  const [agent] = cluster.agents;
  return {
    port,
    agentId: () => registeredAgent(port),
    async unregisterAgent() {
      await agent?.stop("SIGUSR1");
    },
    async startAgent() {
      await eventually("the previous agent to exit", () => agent?.pid() === undefined);
      agent?.start();
      await registeredAgent(port);
    },
    stop: () => cluster.destroy(),
  };
}
