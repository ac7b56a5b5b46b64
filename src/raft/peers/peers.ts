// The transport between members. Each member dials the addresses in the membership and sends on those connections.
// Non-members get responses on their own connection, and the address they claim is not dialed. A message that cannot be
// sent immediately is dropped, and Raft retransmits it.
import type { GroupId, MemberId } from "../../kernel/ids.ts";
import type { Clock, Listener, Network, Random, Timer, Tracer } from "../../kernel/ports.ts";
import { FOREIGN_MEMBERS_MAX, NON_MEMBER_CONNECTIONS_MAX, NON_MEMBER_IDLE_MS } from "../limits.ts";
import { foreignReason } from "../membership/foreign-member.ts";
import type { Message } from "../messages.ts";
import { decodeMessage, encodeMessage, haveSameFrame } from "./codec.ts";
import { decodeAnnouncement, encodeAnnouncement, Formats } from "./formats.ts";
import { acceptHandshake, encodeHandshake, type Handshake, isHandshake } from "./handshake.ts";
import { IncomingConnections } from "./incoming-connections.ts";
import { PeerLink } from "./peer-link.ts";

export interface PeerAddress {
  readonly id: MemberId;
  readonly address: string;
  /** For clients. Opaque to Raft. */
  readonly apiAddress?: string;
}

export interface PeersOptions {
  readonly self: MemberId;
  /** The advertised address, sent in every handshake. */
  readonly address: string;
  readonly listenAddress: string;
  readonly clusterName: string;
  /** The newest payload format that this member can read (formats.ts). */
  readonly format: number;
  /** A connection is redialed if frames go without any response for this long. */
  readonly silenceMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly tracer: Tracer;
  /** Returns the reason to close the connection if the message is implausible, or null. */
  faultOf(message: Message): string | null;
  onMessage(message: Message): void;
  /** Messages to the member may have been lost. */
  onUnreachable(member: MemberId): void;
  /** A new connection to or from the member is open; no message has been sent on it yet. */
  onConnected(member: MemberId): void;
  /** A member of an existing group has connected. Null means that none is connected any longer. */
  onFounded(by: MemberId | null): void;
  /** A previously connected member has disconnected, and its address refuses connections. */
  onGone(member: MemberId): void;
}

/** A removed member, or an older-version leader (see `onOldVersionPeer`). Its link is closed when idle. */
interface Guest {
  readonly address: string;
  usedMs: number;
  timer: Timer | null;
}

export class Peers {
  private readonly options: PeersOptions;
  private readonly callers: IncomingConnections;
  private readonly links: Map<MemberId, PeerLink> = new Map();
  private members: ReadonlyMap<MemberId, string> = new Map();
  private readonly guests: Map<MemberId, Guest> = new Map();
  /** Peers that have connected since they were last reported gone. */
  private readonly alive: Set<MemberId> = new Set();
  private readonly formats: Formats;
  /** This member's group id, once known. */
  private groupId: GroupId | null = null;
  private founded: MemberId | null = null;
  /** Peers from other groups that have already been logged, with their group ids. */
  private readonly foreign: Map<MemberId, GroupId> = new Map();
  private listener: Listener | null = null;
  private phase: "new" | "running" | "stopped" = "new";

  constructor(options: PeersOptions) {
    this.options = options;
    this.formats = new Formats(options.format);
    this.callers = new IncomingConnections({
      self: options.self,
      clusterName: options.clusterName,
      clock: options.clock,
      tracer: options.tracer,
      refusalOf: (caller) => this.refusalOf(caller),
      onCalled: (caller) => this.called(caller),
      onGroupsHeard: () => this.hearGroups(),
      faultOf: (message) => options.faultOf(message),
      onMessage: (message) => {
        this.links.get(message.from)?.heard();
        options.onMessage(message);
      },
      farewellTo: (caller) => (this.isForeign(caller) ? this.greetingTo(caller.from) : null),
      announcement: () => encodeAnnouncement(options.format),
      onOldVersion: (caller) => this.calledByOld(caller),
      onGone: (member) => {
        this.tellIfGone(member);
        if (!this.members.has(member) && !this.guests.has(member)) this.forget(member);
      },
    });
  }

  /** Starts listening and dialing. Rejects if the address cannot be bound. */
  async start(): Promise<void> {
    const { network, listenAddress } = this.options;
    const listener = await network.listen(listenAddress, (connection) => this.callers.accept(connection));
    if (this.phase === "stopped") {
      await listener.close();
      return;
    }
    this.listener = listener;
    this.phase = "running";
    for (const link of this.links.values()) link.start();
  }

  /**
   * Sets the members and dials the new ones. A removed member stays connected until idle, so that it learns of its
   * removal.
   * @param members those with a known address; may include this member
   */
  update(members: readonly PeerAddress[]): void {
    const before = this.members;
    this.members = new Map(members.map(({ id, address }) => [id, address]));
    for (const [id, address] of this.members) {
      this.forgetGuest(id);
      if (id !== this.options.self && this.links.get(id)?.address !== address) this.link(id, address);
    }
    for (const [id, address] of before) {
      if (!this.members.has(id) && id !== this.options.self) this.beGuest(id, address);
    }
  }

  /** Sets the group id and disconnects peers from other groups. */
  joinGroup(groupId: GroupId | null): void {
    if (groupId === this.groupId) return;
    this.groupId = groupId;
    for (const link of this.links.values()) link.greetAgain();
    this.callers.recheck();
  }

  /** Returns the newest payload format that all these members have announced. */
  commonFormat(members: readonly MemberId[]): number {
    return this.formats.common(members, this.options.self);
  }

  send(message: Message): void {
    this.sendAll([message]);
  }

  /** Identical appends to several members are encoded only once. */
  sendAll(messages: readonly Message[]): void {
    let last: { readonly message: Message; readonly frame: Uint8Array } | null = null;
    for (const message of messages) {
      const guest = this.guests.get(message.to);
      if (guest !== undefined) this.use(message.to, guest);
      const link = this.links.get(message.to);
      if (link === undefined && !this.callers.has(message.to)) continue;
      if (message.kind === "objection" && !this.callers.listens(message.to)) continue;
      if (last === null || !haveSameFrame(last.message, message)) {
        last = { message, frame: encodeMessage(message) };
      }
      if (link?.isOpen === true) link.send(last.frame);
      else this.callers.answer(message.to, last.frame);
    }
  }

  async stop(): Promise<void> {
    this.phase = "stopped";
    for (const link of this.links.values()) link.stop();
    for (const { timer } of this.guests.values()) timer?.cancel();
    this.callers.stop();
    await this.listener?.close();
    this.listener = null;
  }

  private refusalOf(caller: Handshake): string | null {
    const { from, groupId } = caller;
    if (groupId !== null && this.groupId !== null && groupId !== this.groupId) {
      this.complain(caller, groupId, this.groupId);
      return `the peer belongs to another cluster: its id is ${groupId}, ours is ${this.groupId}`;
    }
    if (this.members.has(from)) return null;
    const others = this.callers.names().filter((name) => name !== from && !this.members.has(name));
    return others.length < NON_MEMBER_CONNECTIONS_MAX
      ? null
      : `unknown member "${from}": too many connections from non-members`;
  }

  private isForeign({ groupId }: Handshake): boolean {
    return groupId !== null && this.groupId !== null && groupId !== this.groupId;
  }

  /** Logs a group mismatch once per peer. The peer logs it too, because only an operator knows which side is wrong. */
  private complain({ from, address }: Handshake, theirs: GroupId, ours: GroupId): void {
    const isMember = this.members.has(from);
    if (this.foreign.get(from) === theirs) return;
    if (this.foreign.size >= FOREIGN_MEMBERS_MAX) this.foreign.clear();
    this.foreign.set(from, theirs);
    const facts = { member: from, address, theirs, ours };
    const reason = foreignReason(this.options.self, facts, isMember);
    this.options.tracer.error("raft.other-cluster", { ...facts, reason });
  }

  private hearGroups(): void {
    const by = this.callers.ofSomeGroup();
    if (by === this.founded) return;
    this.founded = by;
    this.options.onFounded(by);
  }

  private called({ from }: Handshake): void {
    this.alive.add(from);
    this.options.onConnected(from);
    this.links.get(from)?.called();
  }

  /**
   * Older versions do not read responses on their own connection. A joining member knows no addresses yet, so it dials
   * such a leader at its claimed address until the log provides the membership.
   */
  private calledByOld({ from, address }: Handshake): void {
    this.formats.forget(from);
    if (this.members.size === 0) this.beGuest(from, address);
  }

  /** Handles a frame that arrives on an outgoing connection. */
  private answered(from: MemberId, link: PeerLink, frame: Uint8Array): void {
    const format = decodeAnnouncement(frame);
    if (format !== null) {
      this.formats.note(from, format);
      return;
    }
    const reason = isHandshake(frame) ? this.refusedBy(from, frame) : this.take(from, link, frame);
    if (reason !== null) link.hangUp(reason);
  }

  private refusedBy(from: MemberId, frame: Uint8Array): string | null {
    const greeting = acceptHandshake(frame, this.options);
    if (!greeting.ok) return greeting.error;
    return greeting.value.from === from ? this.refusalOf(greeting.value) : `the peer's name is not "${from}"`;
  }

  private take(from: MemberId, link: PeerLink, frame: Uint8Array): string | null {
    const decoded = decodeMessage(frame, from, this.options.self);
    if (!decoded.ok) return decoded.error;
    const fault = this.options.faultOf(decoded.value);
    if (fault !== null) return fault;
    link.heard();
    this.options.onMessage(decoded.value);
    return null;
  }

  private greetingTo(to: MemberId): Uint8Array {
    const { self: from, clusterName, address } = this.options;
    return encodeHandshake({ clusterName, from, to, address, groupId: this.groupId });
  }

  private beGuest(id: MemberId, address: string): void {
    const known = this.guests.get(id);
    if (known?.address === address) return;
    this.forgetGuest(id);
    const guest: Guest = { address, usedMs: 0, timer: null };
    this.guests.set(id, guest);
    this.use(id, guest);
  }

  /** Connects to the non-member if necessary, and restarts its idle timeout. */
  private use(id: MemberId, guest: Guest): void {
    guest.usedMs = this.options.clock.monotonicMs();
    if (this.links.get(id)?.address !== guest.address) this.link(id, guest.address);
    if (guest.timer === null) this.watch(id, guest, NON_MEMBER_IDLE_MS);
  }

  private watch(id: MemberId, guest: Guest, delayMs: number): void {
    if (this.phase === "stopped") return;
    guest.timer = this.options.clock.after(delayMs, () => {
      guest.timer = null;
      const left = guest.usedMs + NON_MEMBER_IDLE_MS - this.options.clock.monotonicMs();
      if (left > 0) this.watch(id, guest, left);
      else this.sendOff(id, guest);
    });
  }

  /** Closes an idle link. The address is retained while the peer is still connected to us. */
  private sendOff(id: MemberId, guest: Guest): void {
    this.links.get(id)?.stop();
    this.links.delete(id);
    if (this.callers.has(id)) this.watch(id, guest, NON_MEMBER_IDLE_MS);
    else {
      this.forgetGuest(id);
      this.forget(id);
    }
  }

  private forget(id: MemberId): void {
    this.alive.delete(id);
    this.formats.forget(id);
  }

  private forgetGuest(id: MemberId): void {
    this.guests.get(id)?.timer?.cancel();
    this.guests.delete(id);
  }

  private link(id: MemberId, address: string): void {
    this.links.get(id)?.stop();
    const { silenceMs, clock, random, network, tracer } = this.options;
    const link: PeerLink = new PeerLink({
      member: id,
      address,
      greeting: () => this.greetingTo(id),
      onAnswer: (frame) => this.answered(id, link, frame),
      silenceMs,
      clock,
      random,
      network,
      tracer,
      onUnreachable: () => this.options.onUnreachable(id),
      onOpened: () => this.options.onConnected(id),
      onRefused: () => this.tellIfGone(id),
    });
    this.links.set(id, link);
    if (this.phase === "running") link.start();
  }

  private tellIfGone(member: MemberId): void {
    if (this.phase !== "running" || this.callers.has(member)) return;
    if (this.links.get(member)?.isRefused === true && this.alive.delete(member)) this.options.onGone(member);
  }
}
