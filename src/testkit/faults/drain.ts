// Drains an agent in the steps of `tepui agents drain`: deactivates it, moves its named volumes, and stops its tasks.
import type { AgentId } from "../../kernel/ids.ts";
import type { Command } from "../../state/commands.ts";
import type { Agent } from "../../state/model.ts";
import { findNamedVolume } from "../../state/named-volumes/model.ts";
import { isMoving } from "../../state/named-volumes/moves/model.ts";
import type { ClusterWorld } from "../world.ts";

/** A leader that dies never responds. */
const RESPONSE_TIMEOUT_MS = 5_000;

/** @returns a function that reactivates the agent, once the drain has finished. It cancels a drain that waits */
export function drainAgent(world: ClusterWorld, hostname: string): () => void {
  let isOver = false;
  const named = [...world.state().agents.values()].filter(({ spec }) => spec.hostname === hostname);
  const agent = named.find(({ connection }) => connection.kind === "connected") ?? named.at(-1);
  if (agent !== undefined) void drainAndReactivate(world, agent, () => isOver);
  return () => {
    isOver = true;
  };
}

async function drainAndReactivate(
  world: ClusterWorld,
  { id: agentId }: Agent,
  isOver: () => boolean,
): Promise<void> {
  await submit(world, { kind: "deactivate-agent", agentId });
  await moveVolumes(world, agentId, isOver);
  const { waitingDrains: waits } = world.state().policy;
  const config = { maxGraceNanos: null, markGone: false, ...(waits && { waits }) };
  await submit(world, { kind: "drain-agent", agentId, config });
  await world.operator.until(() => isOver() && (waits || !world.state().draining.has(agentId)));
  await submit(world, { kind: "reactivate-agent", agentId, cancelsDrain: true });
}

/** A volume that cannot move stays, as with `--keep-volumes`. */
async function moveVolumes(world: ClusterWorld, agentId: AgentId, isOver: () => boolean): Promise<void> {
  for (const { name, owner } of [...world.state().namedVolumes.values()]) {
    const current = () => findNamedVolume(world.state(), { name, owner });
    if (current()?.agentId !== agentId) continue;
    await world.operator
      .post(`/tepui/v1/volumes/move?${new URLSearchParams({ name, owner })}`, {})
      .catch(() => undefined);
    await world.operator.until(() => !isMoving(current()) || isOver());
  }
}

/** Repeats the command until a leader has decided it. */
async function submit(world: ClusterWorld, command: Command): Promise<void> {
  let isDecided = false;
  do {
    await world.operator.until(() => world.leader() !== undefined);
    world.leader()?.master?.submitWithCallback(command, ({ kind }) => {
      isDecided ||= kind === "done" || kind === "rejected";
    });
  } while (!(await world.operator.until(() => isDecided, RESPONSE_TIMEOUT_MS)));
}
