// Records that an image is not built for an agent's CPU architecture. Only agents contact registries, so the masters learn
// this from a launch.
import type { Millis } from "../../kernel/ids.ts";
import { accepted, type Decision, dropped } from "../decide/decision.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import { after, agentOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { invalidateArchitectures } from "../placement/architectures.ts";
import { REFUSED_IMAGE_MS, REFUSED_IMAGES_MAX } from "./limits.ts";
import type { ImageRefused, RefuseImage } from "./types.ts";

export function decideRefuseImage(
  state: ClusterState,
  { agentId, owner, name }: RefuseImage,
  now: Millis,
): Decision {
  if (!state.agents.has(agentId)) return dropped();
  return accepted([{ kind: "ImageRefused", agentId, owner, name, until: after(now, REFUSED_IMAGE_MS) }]);
}

export const IMAGE_REFUSAL_EVENTS = {
  ImageRefused: {
    since: 13,
    evolve: imageRefused,
    preserve: (cow, { agentId }) => cow.agent(agentOf(cow.state, agentId)),
    text: ({ name, agentId }) => `${name} is not built for the architecture of ${agentId}`,
    onWallClock: (event, toWall) => ({ ...event, until: toWall(event.until) }),
  },
} satisfies Partial<EventKinds>;

function imageRefused(state: ClusterState, { agentId, owner, name, until }: ImageRefused): void {
  const agent = agentOf(state, agentId);
  const current = (agent.refusedImages ?? []).filter((each) => each.until > state.time);
  const own = current.filter((each) => each.owner === owner && each.name !== name);
  agent.refusedImages = [
    ...current.filter((each) => each.owner !== owner),
    ...[...own, { owner, name, until }].slice(-REFUSED_IMAGES_MAX),
  ];
  invalidateArchitectures(state);
}
