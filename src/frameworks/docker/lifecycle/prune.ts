// POST /containers/prune: removes the stopped containers that match the filters.
import { listLayers } from "../../sdk/agent/index.ts";
import { isRunning } from "../containers/status.ts";
import type { Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import { filtersParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container } from "../model.ts";

export async function pruneContainers({ engine, caller, query }: Call): Promise<Reply> {
  const { namespace } = caller;
  const filters = filtersParam(query, ["until", "label", "label!"]);
  const until = filters.time("until", engine.clock.wallMs()) ?? Number.POSITIVE_INFINITY;
  const candidates = engine.containers
    .list(namespace)
    .filter((each) => !isRunning(each) && each.createdAt <= until)
    .filter(({ definition }) => filters.matchesLabels(definition.config.Labels))
    .sort((a, b) => b.createdAt - a.createdAt);
  const sizes = await layerSizes(engine, candidates);
  const removeOne = async ({ id }: Container): Promise<readonly string[]> => {
    try {
      await engine.containers.remove(caller, id, { force: false, volumes: false });
      return [id];
    } catch (error) {
      // The container has been started or removed since.
      if (error instanceof EngineError) return [];
      throw error;
    }
  };
  const removed = (await Promise.all(candidates.map(removeOne))).flat();
  const reclaimed = removed.reduce((sum, id) => sum + (sizes.get(id) ?? 0), 0);
  engine.events.emit({
    namespace,
    type: "container",
    action: "prune",
    id: "",
    attributes: { reclaimed: `${reclaimed}` },
  });
  return {
    status: 200,
    body: { ContainersDeleted: removed.length === 0 ? null : removed, SpaceReclaimed: reclaimed },
  };
}

/** Omits the layers of agents that do not respond. */
async function layerSizes({ agents, agentClient }: Engine, containers: readonly Container[]) {
  const agentIds = Map.groupBy(containers, ({ layerAgentId }) => layerAgentId);
  const holders = (await agents.list()).filter(({ id, isActive }) => isActive && agentIds.has(id));
  const listings = await Promise.all(
    holders.map(({ address }) => listLayers(agentClient, address, { withSize: true }).catch(() => [])),
  );
  return new Map(listings.flat().map(({ id, sizeBytes }) => [id, sizeBytes]));
}
