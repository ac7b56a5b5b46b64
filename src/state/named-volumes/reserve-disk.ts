// Turns an agent's free disk into the persistent volume of a new place.
import type { Millis } from "../../kernel/ids.ts";
import type { Decision } from "../decide/decision.ts";
import { convertOnAgent } from "../decide/resources/operator.ts";
import type { Agent, ClusterState } from "../model.ts";
import { persistentDisk, unreservedDisk } from "./disk.ts";
import type { VolumePlace } from "./types.ts";

export function reserveDisk(state: ClusterState, agent: Agent, place: VolumePlace, now: Millis): Decision {
  const disk = { source: unreservedDisk(place.sizeMb), resources: persistentDisk(place) };
  const operation = { kind: "convert", type: "CREATE", operationId: null, invalid: null, ...disk } as const;
  return convertOnAgent(state, agent, operation, now);
}
