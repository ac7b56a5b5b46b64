// Copies the files of a container that has followed its volumes into its layer on the new agent.
import { errorMessage } from "../../../kernel/errors.ts";
import { copyLayer } from "../../sdk/agent/index.ts";
import type { DockerCore } from "../core/core.ts";
import { awaitsFiles, leaveFormerHome } from "../core/moved-volumes.ts";
import { explainWait } from "../core/operations.ts";
import type { EngineBase } from "../engine.ts";

/** The core repeats the request for as long as the container waits. */
export function movedLayerHandler(engine: EngineBase, core: DockerCore): (id: string) => Promise<void> {
  const inProgress = new Set<string>();
  async function copy(id: string): Promise<void> {
    const container = core.state.containers.get(id);
    if (container === undefined || !awaitsFiles(container)) return;
    const { formerHome, home } = container;
    const [from, to] = await Promise.all(
      [formerHome, home].map((each) => each && engine.agents.find(each.agentId)),
    );
    // The core finds out whether such an agent is gone.
    if (from === undefined || to === undefined) return;
    await copyLayer(engine.agentClient, id, { from: from.address, to: to.address }, engine.signal);
    await core.request(id, (step, current) => {
      if (current.layerAgentId === to.id) leaveFormerHome(step, current);
      return "done";
    });
  }
  return async (id) => {
    if (inProgress.has(id)) return;
    inProgress.add(id);
    try {
      await copy(id);
    } catch (error) {
      const message = `cannot copy the container's files to the agent of its volumes: ${errorMessage(error)}`;
      await core.request(id, (step, current) => explainWait(step, current, message));
    } finally {
      inProgress.delete(id);
    }
  };
}
