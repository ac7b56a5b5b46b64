// Removes the writable layers of removed containers, retrying for as long as their agent is in the cluster.
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { removeLayer } from "../../sdk/agent/index.ts";
import type { DockerCore } from "../core/core.ts";
import { probeAgent } from "../core/lost-agents.ts";
import type { Leftover } from "../core/model.ts";
import { forgetLeftover } from "../core/removal.ts";
import type { EngineBase } from "../engine.ts";
import { LAYER_REMOVAL_RETRY_MS } from "./limits.ts";

export class OrphanedLayers {
  readonly #engine: EngineBase;
  readonly #core: DockerCore;
  /** By agent. An agent's layers are removed one at a time, so that a prune does not delay its launches. */
  readonly #queues = new Map<string, Set<string>>();

  constructor(engine: EngineBase, core: DockerCore) {
    this.#engine = engine;
    this.#core = core;
  }

  add({ id, agentId }: Leftover): void {
    const isIdle = !this.#queues.has(agentId);
    const queue = this.#queues.getOrInsert(agentId, new Set()).add(id);
    if (isIdle) void this.#drain(agentId, queue);
  }

  async #drain(agentId: string, queue: Set<string>): Promise<void> {
    const { clock, signal, logger } = this.#engine;
    // A layer that cannot be removed goes to the end of the queue.
    for (const id of queue) {
      queue.delete(id);
      if (signal.aborted || !this.#core.state.leftovers.has(id)) continue;
      try {
        await this.#remove(agentId, id);
      } catch (error) {
        logger.debug("cannot remove a writable layer yet", { agentId, id, error: errorMessage(error) });
        queue.add(id);
        await delay(clock, LAYER_REMOVAL_RETRY_MS, signal);
      }
    }
    this.#queues.delete(agentId);
  }

  async #remove(agentId: string, id: string): Promise<void> {
    const { agents, agentClient } = this.#engine;
    const agent = await agents.find(agentId);
    if (agent === undefined) {
      await this.#core.run((step) => probeAgent(step, id, agentId));
      throw new Error("the agent is not registered");
    }
    await removeLayer(agentClient, agent.address, this.#core.state.leftovers.get(id)?.layer ?? id);
    this.#core.run((step) => forgetLeftover(step, id)).catch(() => undefined);
  }
}
