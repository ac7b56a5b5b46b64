// The stages of the cluster network's encryption. Agents in adjacent stages exchange packets without loss.

/**
 * `accepting`: agents send clear text, and also accept WireGuard. `sending`: they send through WireGuard, and still accept
 * clear text. `on`: they use only WireGuard.
 */
export const ENCRYPTION_STAGES = ["off", "accepting", "sending", "on"] as const;

export type EncryptionStage = (typeof ENCRYPTION_STAGES)[number];

/** What the leader tells the agents. Revisions are event counts, so they also grow across a restore. */
export interface EncryptionConfig {
  readonly stage: EncryptionStage;
  /** Identifies this configuration. */
  readonly revision: number;
  /** An agent replaces a key that is older than this revision. */
  readonly keyRevision: number;
}

/** What an agent reports about its side. */
export interface EncryptionReport {
  /** WireGuard's, in base64. Null if the agent cannot store a key. */
  readonly publicKey: string | null;
  /** Why the agent cannot encrypt, or null. */
  readonly problem: string | null;
  /** The latest configuration that the agent has acted on. */
  readonly applied: EncryptionConfig | null;
  /** The subnets of the peers with which it has had no handshake, at most UNREACHED_PEERS_MAX. */
  readonly unreached: readonly string[];
}

export const UNREACHED_PEERS_MAX = 256;

export function isAtLeast(
  config: Pick<EncryptionConfig, "stage"> | undefined,
  stage: EncryptionStage,
): boolean {
  return ENCRYPTION_STAGES.indexOf(config?.stage ?? "off") >= ENCRYPTION_STAGES.indexOf(stage);
}
