// An agent's table, journal and receiver, on a connection whose frames the test delivers.
import { setTimeout } from "node:timers/promises";
import { pack } from "msgpackr";
import { Journal } from "../../../../src/agents/cluster-network/journal.ts";
import { TableReceiver } from "../../../../src/agents/cluster-network/receiver.ts";
import { NetworkTable } from "../../../../src/agents/cluster-network/table.ts";
import { Watches } from "../../../../src/agents/cluster-network/watching/watches.ts";
import { unpackToAgent } from "../../../../src/agents/frames.ts";
import { decodeAgentFrame } from "../../../../src/api/agents/messages.ts";
import type { AgentLink, AgentLinks } from "../../../../src/api/index.ts";
import type { TableResponse } from "../../../../src/contract/network-table/frames.ts";
import { networkReport } from "../../state/support/network.ts";

/** @param digest of the agent's table; null asks for a snapshot */
export function linkOf(digest: string | null, send: AgentLink["send"]): AgentLink {
  return {
    status: networkReport("10.0.0.2"),
    send,
    bufferedBytes: () => 0,
    barriers: { pass: () => Promise.resolve(), confirm: () => undefined },
    table: { digest, isInTransfer: false },
  };
}

export class TableAgent {
  readonly table = new NetworkTable();
  readonly journal: Journal;
  readonly receiver = new TableReceiver(this.table, (frame) => this.journal.apply(frame));
  readonly watches = new Watches(this.table, () => undefined);
  unread: Uint8Array[] = [];
  /** Of the current connection, in both directions. */
  bytes = 0;
  snapshots = 0;
  readonly responses: TableResponse["kind"][] = [];
  readonly barriers: number[] = [];
  alter = (response: TableResponse) => response;
  #connection: { readonly links: AgentLinks; readonly link: AgentLink } | null = null;

  /** @param dir needed only to flush the journal */
  constructor(dir = "") {
    this.journal = new Journal(dir, this.table);
  }

  connect(links: AgentLinks): this {
    this.disconnect();
    this.receiver.reset();
    this.watches.reset();
    this.bytes = 0;
    this.snapshots = 0;
    const { unread } = this;
    const link: AgentLink = {
      ...linkOf(this.receiver.digest(), (frame) => void unread.push(frame)),
      bufferedBytes: () => unread.reduce((sum, { length }) => sum + length, 0),
    };
    this.#connection = { links, link };
    links.setSubscribed(link, true);
    return this;
  }

  /** Acts as in a large cluster. Call it after `connect`. */
  watch(): this {
    this.watches.setReporting(true);
    this.watches.connect((frame) => this.#send(frame));
    return this;
  }

  disconnect(): void {
    this.#connection?.links.setSubscribed(this.#connection.link, false);
    this.unread = [];
  }

  read(count = this.unread.length): void {
    for (const bytes of this.unread.splice(0, count)) {
      const decoded = unpackToAgent(bytes);
      const frame = decoded.ok ? decoded.value : null;
      if (frame?.kind !== "network-table" && frame?.kind !== "network-changes")
        throw new Error("invalid frame");
      this.bytes += bytes.length;
      if ("isSnapshot" in frame && frame.isSnapshot) this.snapshots++;
      if ("step" in frame && frame.step === "watched") this.watches.confirm();
      for (const each of this.receiver.receive(frame, (response) => this.#send(response)))
        this.barriers.push(each);
    }
  }

  rows(): readonly string[] {
    return this.table
      .rows()
      .map((row) => JSON.stringify(row))
      .sort();
  }

  #send(response: TableResponse): void {
    const bytes = pack(this.alter(response));
    this.bytes += bytes.length;
    this.responses.push(response.kind);
    this.#connection?.links.receive(this.#connection.link, decodeAgentFrame(bytes) as TableResponse);
  }
}

/** Delivers frames until no agent waits for any. */
export async function settle(agents: readonly TableAgent[]): Promise<void> {
  do {
    for (const agent of agents) agent.read();
    await setTimeout(1);
  } while (agents.some(({ receiver, unread }) => receiver.isBehind || unread.length > 0));
}
