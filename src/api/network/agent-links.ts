// The connected agents that support the cluster network, with their latest reports. The reports of agents that never
// joined are known only here, not in the log.

import type { AgentNetworkStatus } from "../../contract/cluster-network.ts";
import type { NetworkHashesFrame, TableResponse } from "../../contract/network-table/frames.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import type { AgentId } from "../../kernel/ids.ts";
import { isMessageObject } from "../../kernel/is-object.ts";
import {
  ENCRYPTION_STAGES,
  type EncryptionConfig,
  type EncryptionReport,
  UNREACHED_PEERS_MAX,
} from "../../kernel/network/encryption-stages.ts";
import type { Connection } from "../../kernel/ports.ts";
import { AGENT_LOCAL_NETWORKS_MAX, AGENT_NETWORK_TEXT_CHARACTERS_MAX } from "../limits.ts";
import type { Barriers } from "./barriers.ts";

const PUBLIC_KEY = /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/;

/** The agent's table, once it has read the frames that it was sent. */
export interface HeldTable {
  /** Null if the agent needs a snapshot. */
  readonly digest: string | null;
  readonly isInTransfer: boolean;
}

export interface AgentLink extends Pick<Connection, "send" | "bufferedBytes"> {
  status: AgentNetworkStatus;
  readonly barriers: Pick<Barriers, "pass" | "confirm">;
  table: HeldTable;
  /** See NetworkWatchFrame. Undefined if the agent gets all changes at once. */
  topics?: ReadonlySet<string> | undefined;
  /** The agent waits for the response to its `network-watch` frame. */
  awaitsWatch?: boolean;
}

export class AgentLinks {
  readonly all = new Map<AgentId, AgentLink>();
  /** The links that receive the table. An agent that reconnects has a new link. */
  readonly subscribers = new Set<AgentLink>();
  /** Called when a link has become a subscriber, or a subscriber has asked for a snapshot. */
  onSubscribe: (link: AgentLink) => void = () => undefined;
  onHashes: (link: AgentLink, frame: NetworkHashesFrame) => void = () => undefined;
  onWatch: (link: AgentLink) => void = () => undefined;
  /** Resolves when the events so far have been sent to the subscribers. */
  whenPublished: () => Promise<void> = () => Promise.resolve();

  /** Resolves when the events so far are in effect on the agents that respond. */
  async whenApplied(): Promise<void> {
    await this.whenPublished();
    await Promise.all([...this.subscribers].map(({ barriers }) => barriers.pass()));
  }

  receive(link: AgentLink | null, frame: TableResponse): void {
    if (link === null) return;
    if (frame.kind === "network-hashes") this.onHashes(link, frame);
    else if (frame.kind === "network-watch") {
      link.topics = frame.topics === null ? undefined : new Set(frame.topics);
      link.awaitsWatch = true;
      this.onWatch(link);
    } else {
      link.table = { digest: null, isInTransfer: true };
      if (this.subscribers.has(link)) this.onSubscribe(link);
    }
  }

  remove(agentId: AgentId): void {
    const link = this.all.get(agentId);
    if (link !== undefined) this.subscribers.delete(link);
    this.all.delete(agentId);
  }

  /** Call after the agent was sent its configuration. */
  setSubscribed(link: AgentLink, isSubscribed: boolean): void {
    if (!isSubscribed) this.subscribers.delete(link);
    else if (!this.subscribers.has(link)) {
      this.subscribers.add(link);
      this.onSubscribe(link);
    }
  }
}

export function isNetworkStatus(value: unknown): value is AgentNetworkStatus {
  if (!isMessageObject(value)) return false;
  const { problem, address, localNetworks } = value;
  return (
    (problem === null || typeof problem === "string") &&
    (address === null || typeof address === "string") &&
    Array.isArray(localNetworks) &&
    localNetworks.every((name) => typeof name === "string")
  );
}

/** Bounds a status and drops unknown fields, because it may be written to the log. */
export function normalizeStatus({
  problem,
  address,
  localNetworks,
  encryption,
}: AgentNetworkStatus): AgentNetworkStatus {
  return {
    problem: problem?.slice(0, AGENT_NETWORK_TEXT_CHARACTERS_MAX) ?? null,
    address: address !== null && ipVersionOf(address) === 4 ? address : null,
    localNetworks: localNetworks
      .filter(({ length }) => length <= AGENT_NETWORK_TEXT_CHARACTERS_MAX)
      .slice(0, AGENT_LOCAL_NETWORKS_MAX),
    ...(isMessageObject(encryption) && { encryption: normalizeEncryption(encryption) }),
  };
}

/** Other agents pass the key to `wg`, which would refuse all their peers because of one malformed key. */
function normalizeEncryption({
  publicKey,
  problem,
  applied,
  unreached,
}: Record<string, unknown>): EncryptionReport {
  const isKey = typeof publicKey === "string" && PUBLIC_KEY.test(publicKey);
  return {
    publicKey: isKey ? publicKey : null,
    problem: typeof problem === "string" ? problem.slice(0, AGENT_NETWORK_TEXT_CHARACTERS_MAX) : null,
    applied: isMessageObject(applied) ? toEncryptionConfig(applied) : null,
    unreached: Array.isArray(unreached)
      ? unreached.slice(0, UNREACHED_PEERS_MAX).filter((each) => typeof each === "string")
      : [],
  };
}

function toEncryptionConfig(fields: Record<string, unknown>): EncryptionConfig | null {
  const { revision, keyRevision } = fields;
  const stage = ENCRYPTION_STAGES.find((each) => each === fields.stage);
  return stage !== undefined && typeof revision === "number" && typeof keyRevision === "number"
    ? { stage, revision, keyRevision }
    : null;
}
