import type { HostRef } from "../../../kernel/agents/name.ts";
import { nameAmong } from "../../../kernel/agents/name.ts";
export interface Place {
  readonly agentId: string;
  /** The agent's hostname, for constraints. */
  readonly host: string;
  /** The agent's IP address, for connections. Older releases did not store it. */
  readonly address?: string;
  readonly attributes: readonly AgentAttribute[];
  readonly region?: string;
  readonly zone?: string;
  readonly volumes: readonly LocalVolume[];
  /** The agent is draining, so the instance is killed once its replacement is ready. */
  readonly isDraining?: true;
}

/** An agent attribute as constraints compare it. Ranges and sets use Mesos' text format. */
export interface AgentAttribute {
  readonly name: string;
  readonly text: string;
}

export interface LocalVolume {
  /** The Mesos persistence id: `path#container#uuid`. */
  readonly persistenceId: string;
  readonly containerPath: string;
}

/** An instance that has never been placed refers to no agent. */
export function agentOfPlace(place: Place | undefined): HostRef {
  const agentName = nameAmong(place?.attributes);
  return {
    agentId: place?.agentId ?? "",
    host: place?.host ?? "",
    ...(agentName !== undefined && { agentName }),
  };
}
