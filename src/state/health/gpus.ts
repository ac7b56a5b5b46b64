// The agents that do not offer all of their GPUs.
import { asId } from "../../kernel/ids.ts";
import type { ClusterState } from "../model.ts";

/** `text` follows the word "agent". */
export function gpuConditions({ conditions, agents }: ClusterState) {
  return [...conditions.values()].flatMap(({ type, id, reason, since }) => {
    const agent = type === "gpus-withdrawn" ? agents.get(asId(id)) : undefined;
    if (agent === undefined || agent.connection.kind === "unreachable") return [];
    const host = agent.spec.hostname;
    return [{ id, host, since, text: `${host} does not offer all of its GPUs: ${reason}` }];
  });
}
