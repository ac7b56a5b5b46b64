// Handles connections from other members: the handshake, then their messages. Responses use the same connection if
// there is no outgoing one. A connection gets minimal resources until its handshake is accepted, and is closed
// otherwise.
import type { MemberId } from "../../kernel/ids.ts";
import type { Clock, Connection, ConnectionHandler, Timer, Tracer } from "../../kernel/ports.ts";
import {
  FRAME_BYTES_MAX,
  HANDSHAKE_BYTES_MAX,
  HANDSHAKE_TIMEOUT_MS,
  PEER_BUFFER_BYTES_MAX,
  UNIDENTIFIED_CONNECTIONS_MAX,
} from "../limits.ts";
import type { Message } from "../messages.ts";
import { decodeMessage } from "./codec.ts";
import { acceptHandshake, type Handshake, isHandshake } from "./handshake.ts";

export interface IncomingConnectionsOptions {
  readonly self: MemberId;
  readonly clusterName: string;
  readonly clock: Clock;
  readonly tracer: Tracer;
  /** Returns the reason to reject the peer, or null. */
  refusalOf(caller: Handshake): string | null;
  /** Returns the frame to send to a rejected peer, or null to close the connection silently. */
  farewellTo(caller: Handshake): Uint8Array | null;
  onCalled(caller: Handshake): void;
  /** Called when the connected peers or their group ids change. */
  onGroupsHeard(): void;
  /** Returns the reason to close the connection if the message is implausible, or null. */
  faultOf(message: Message): string | null;
  onMessage(message: Message): void;
  /** Returns the format announcement (formats.ts). */
  announcement(): Uint8Array;
  /** The peer runs a version that does not announce its format. */
  onOldVersion(caller: Handshake): void;
  /** The member's incoming connection has closed. */
  onGone(member: MemberId): void;
}

/** An accepted connection. `handshake` is null until the handshake succeeds. */
interface Caller {
  readonly connection: Connection;
  readonly deadline: Timer;
  greeting: Handshake | null;
  /**
   * True if the peer reads responses on this connection and supports the newer messages (formats.ts). Null until its
   * second frame.
   */
  listens: boolean | null;
  /** Set if the peer is rejected. The frame is sent if its second handshake shows that it reads responses. */
  farewell: { readonly greeting: Handshake; readonly words: Uint8Array } | null;
}

export class IncomingConnections {
  private readonly options: IncomingConnectionsOptions;
  private readonly strangers: Set<Caller> = new Set();
  /** One connection per member. A new one closes the previous one. */
  private readonly members: Map<MemberId, Caller> = new Map();
  private stopped = false;

  constructor(options: IncomingConnectionsOptions) {
    this.options = options;
  }

  has(member: MemberId): boolean {
    return this.members.has(member);
  }

  /** True if the member is connected and supports the current protocol. */
  listens(member: MemberId): boolean {
    return this.members.get(member)?.listens === true;
  }

  /** The ids of all connected peers. */
  names(): readonly MemberId[] {
    return [...this.members.keys()];
  }

  /** Sends a small frame on the member's incoming connection, if it reads responses there. */
  answer(member: MemberId, frame: Uint8Array): void {
    const caller = this.members.get(member);
    if (caller?.listens !== true || frame.length > HANDSHAKE_BYTES_MAX) return;
    if (caller.connection.bufferedBytes() <= PEER_BUFFER_BYTES_MAX) caller.connection.send(frame);
  }

  /** Returns a connected peer that has a group id, if any. */
  ofSomeGroup(): MemberId | null {
    for (const [member, { greeting }] of this.members) if (greeting?.groupId != null) return member;
    return null;
  }

  /** Validates all peers again and disconnects those that are now rejected. */
  recheck(): void {
    for (const caller of [...this.members.values()]) {
      const reason = caller.greeting === null ? null : this.options.refusalOf(caller.greeting);
      if (reason !== null) this.hangUp(caller, reason);
    }
  }

  accept(connection: Connection): ConnectionHandler {
    if (this.stopped || this.strangers.size >= UNIDENTIFIED_CONNECTIONS_MAX) {
      connection.close();
      return { frameBytesMax: () => 0, onFrame: () => undefined, onClose: () => undefined };
    }
    const deadline = this.options.clock.after(HANDSHAKE_TIMEOUT_MS, () =>
      this.hangUp(caller, "no handshake"),
    );
    const caller: Caller = { connection, deadline, greeting: null, listens: null, farewell: null };
    this.strangers.add(caller);
    return {
      frameBytesMax: () => (caller.greeting === null ? HANDSHAKE_BYTES_MAX : FRAME_BYTES_MAX),
      onFrame: (frame) => this.receive(caller, frame),
      onClose: () => this.closed(caller),
    };
  }

  stop(): void {
    this.stopped = true;
    for (const { connection, deadline } of [...this.strangers, ...this.members.values()]) {
      deadline.cancel();
      connection.close();
    }
    this.strangers.clear();
    this.members.clear();
  }

  private receive(caller: Caller, frame: Uint8Array): void {
    const { greeting } = caller;
    if (greeting === null) {
      if (caller.farewell !== null) this.sendOff(caller, caller.farewell, frame);
      else if (this.strangers.has(caller)) this.greet(caller, frame);
      return;
    }
    const { from } = greeting;
    if (this.members.get(from) !== caller) return;
    if (caller.listens === null) this.place(caller, greeting, frame);
    const reason = isHandshake(frame) ? this.greetAgain(caller, from, frame) : this.take(from, frame);
    if (reason !== null) this.hangUp(caller, reason);
  }

  private greet(caller: Caller, frame: Uint8Array): void {
    const greeting = acceptHandshake(frame, this.options);
    const reason = greeting.ok ? this.refusal(caller, greeting.value) : greeting.error;
    if (reason !== null || !greeting.ok) {
      const words = greeting.ok ? this.options.farewellTo(greeting.value) : null;
      if (greeting.ok && words !== null) caller.farewell = { greeting: greeting.value, words };
      else this.hangUp(caller, reason ?? "not a Raft handshake");
      return;
    }
    const { from } = greeting.value;
    const before = this.members.get(from);
    this.strangers.delete(caller);
    caller.deadline.cancel();
    caller.greeting = greeting.value;
    this.members.set(from, caller);
    before?.connection.close();
    this.options.onCalled(greeting.value);
    this.options.onGroupsHeard();
  }

  /** A peer that sends the same handshake twice reads responses on this connection (formats.ts). */
  private place(caller: Caller, greeting: Handshake, frame: Uint8Array): void {
    caller.listens = this.isSaidAgain(greeting, frame);
    if (caller.listens) caller.connection.send(this.options.announcement());
    else this.options.onOldVersion(greeting);
  }

  private isSaidAgain(greeting: Handshake, frame: Uint8Array): boolean {
    const again = isHandshake(frame) ? acceptHandshake(frame, this.options) : null;
    return again?.ok === true && again.value.groupId === greeting.groupId;
  }

  /** The peer closes the connection after reading the rejection. Otherwise the handshake timeout does. */
  private sendOff(caller: Caller, farewell: NonNullable<Caller["farewell"]>, frame: Uint8Array): void {
    if (caller.listens !== null) return;
    caller.listens = this.isSaidAgain(farewell.greeting, frame);
    if (caller.listens) caller.connection.send(farewell.words);
    else this.hangUp(caller, "the peer belongs to another cluster");
  }

  /**
   * Handles a repeated handshake, which may carry a new group id.
   * @returns the reason to close the connection, or null
   */
  private greetAgain(caller: Caller, from: MemberId, frame: Uint8Array): string | null {
    const greeting = acceptHandshake(frame, this.options);
    if (!greeting.ok) return greeting.error;
    if (greeting.value.from !== from) return `the peer's name is no longer "${from}"`;
    const reason = this.options.refusalOf(greeting.value);
    if (reason !== null) return reason;
    caller.greeting = greeting.value;
    this.options.onGroupsHeard();
    return null;
  }

  private refusal(caller: Caller, greeting: Handshake): string | null {
    const names = caller.connection.peerNames?.();
    if (names !== undefined && !names.includes(greeting.from)) {
      return `the peer claims to be "${greeting.from}", but its certificate is for ${names.join(", ") || "no name"}`;
    }
    return this.options.refusalOf(greeting);
  }

  /** Handles a message frame. Returns the reason to close the connection, or null. */
  private take(from: MemberId, frame: Uint8Array): string | null {
    if (frame.length > FRAME_BYTES_MAX) return `a frame of ${frame.length} bytes`;
    const decoded = decodeMessage(frame, from, this.options.self);
    if (!decoded.ok) return decoded.error;
    const fault = this.options.faultOf(decoded.value);
    if (fault === null) this.options.onMessage(decoded.value);
    return fault;
  }

  private hangUp(caller: Caller, reason: string): void {
    const from = caller.greeting?.from ?? null;
    this.options.tracer.warn("raft.connection-refused", { from, reason });
    caller.connection.close();
    this.closed(caller);
  }

  private closed(caller: Caller): void {
    caller.deadline.cancel();
    const { greeting } = caller;
    if (greeting === null) this.strangers.delete(caller);
    else if (this.members.get(greeting.from) === caller) {
      this.members.delete(greeting.from);
      this.options.onGone(greeting.from);
      this.options.onGroupsHeard();
    }
  }
}
