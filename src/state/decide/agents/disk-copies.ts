// A copy of a disk is not the machine. Decides about an agent whose disk is on another machine, or has gone back in time.

import type { AgentId } from "../../../kernel/ids.ts";
import type { DecideDisk, RegisterAgent } from "../../commands.ts";
import { conditionKey } from "../../health/conditions.ts";
import { isConnected } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { validateHolder } from "../certificates.ts";
import { accepted, type Decision, rejected } from "../decision.ts";

/** More than an agent ever counts, so that every other copy is stale once an operator has chosen one. */
const GENERATIONS_PER_CHOICE = 2 ** 32;

/** Returns null if the disk may register with its id. */
export function checkDisk(state: ClusterState, command: RegisterAgent): Decision | null {
  const { agentId, disk, spec } = command;
  if (agentId === null) return null;
  const known = state.agents.get(agentId);
  // A disk without a generation is stale only once an operator has chosen another.
  const isStale = (disk?.generation ?? GENERATIONS_PER_CHOICE - 1) < (known?.diskGeneration ?? 0);
  const choice = known?.diskChoice?.disk === disk?.id ? known?.diskChoice : undefined;
  if (choice?.isUsed || !(isStale || (command.moved && disk))) return null;
  const hasVolumes = (known?.volumes?.length ?? 0) > 0 && (isStale || disk?.hasVolumes);
  if (known === undefined || disk === undefined || choice !== undefined || !hasVolumes)
    return rejected("disk-copied", `This disk is a copy of that of agent ${agentId}`);
  if (validateHolder(known, command) !== null) return null;
  const names = `${agentId} ${disk.id}`;
  return rejected(
    "disk-in-doubt",
    `${isStale ? "An older" : "A moved or copied"} disk has started at ${spec.ip ?? spec.hostname}, and its volumes may be stale. ` +
      `To continue with them, run \`tepui agents use-disk ${names}\`. To make it a new agent, run \`tepui agents reject-disk ${names}\``,
  );
}

export function diskInDoubt(state: ClusterState, id: AgentId) {
  const condition = state.conditions.get(conditionKey({ subject: "agent", id, type: "disk-in-doubt" }));
  const agent = state.agents.get(id);
  const isOpen = agent !== undefined && !isConnected(agent) && agent.diskChoice?.disk !== condition?.disk;
  return isOpen ? condition : undefined;
}

export function decideDisk(state: ClusterState, { agentId, disk, isUsed }: DecideDisk): Decision {
  if (diskInDoubt(state, agentId)?.disk !== disk)
    return rejected(
      "agent-state-conflict",
      `No disk ${disk} of agent ${agentId} waits for a decision: see tepui doctor cluster`,
    );
  const generation = (state.agents.get(agentId)?.diskGeneration ?? 0) + (isUsed ? GENERATIONS_PER_CHOICE : 0);
  return accepted([{ kind: "DiskChosen", agentId, disk, isUsed, generation }]);
}
