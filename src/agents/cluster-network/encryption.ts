// The agent's side of the network's encryption: its key, and what it reports to the leader. Every agent has a key from its
// start, so that a change of the stage distributes none.
import {
  type EncryptionConfig,
  type EncryptionReport,
  isAtLeast,
  UNREACHED_PEERS_MAX,
} from "../../kernel/network/encryption-stages.ts";
import type { Layout } from "./layout.ts";
import { firstLine } from "./requirements.ts";
import type { NetworkTable } from "./table.ts";
import { findMissingWireguard, findUnreached } from "./wireguard.ts";
import { ensureKey, type StoredKey } from "./wireguard-key.ts";

/** Calls must not overlap. */
export class Encryption {
  readonly #dir: string;
  readonly #table: NetworkTable;
  #key: StoredKey | null = null;
  #problem: string | null = null;
  #applied: EncryptionConfig | null = null;
  #unreached: readonly string[] = [];

  constructor(dir: string, table: NetworkTable) {
    this.#dir = dir;
    this.#table = table;
  }

  get key(): StoredKey | null {
    return this.#key;
  }

  report(): EncryptionReport {
    const publicKey = this.#key?.publicKey ?? null;
    return { publicKey, problem: this.#problem, applied: this.#applied, unreached: this.#unreached };
  }

  /** Checks the programs and the key file. */
  async inspect(): Promise<void> {
    this.#problem = await findMissingWireguard();
    try {
      this.#key = await ensureKey(this.#dir, this.#table.config?.encryption?.keyRevision ?? 0);
    } catch (error) {
      this.#problem ??= `the agent cannot store its WireGuard key: ${firstLine(error)}`;
    }
  }

  /** Replaces the key if the leader has asked for it. */
  async rotate(): Promise<void> {
    const isDue = (this.#table.config?.encryption?.keyRevision ?? 0) > (this.#key?.revision ?? 0);
    if (isDue && this.#problem === null) await this.inspect();
  }

  /** Call when the host has been updated for the layout. */
  async confirm(layout: Layout): Promise<void> {
    if (layout.encryption?.revision !== this.#applied?.revision) await this.readHandshakes(layout);
    this.#applied = layout.encryption ?? null;
  }

  async readHandshakes(layout: Layout): Promise<void> {
    const unreached = isAtLeast(layout.encryption, "accepting")
      ? await findUnreached(layout, this.#table).catch(() => [...this.#table.peers.keys()])
      : [];
    // The agent itself counts until the table has its key: the table is then complete, and a rotation is in effect.
    const isAnnounced = this.#table.publicKeys.get(layout.subnet) === this.#key?.publicKey;
    const own = isAnnounced || !isAtLeast(layout.encryption, "accepting") ? [] : [layout.subnet];
    this.#unreached = [...own, ...unreached].slice(0, UNREACHED_PEERS_MAX);
  }
}
