// Connections to the other members, who come and go. Each member dials every other one where the membership says that it
// is, and speaks on the connection that it dialled. Whoever else calls is answered on his own connection and never dialled,
// whatever address he names. A message that cannot leave now is dropped: Raft repeats itself.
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
  /** For clients; opaque here. */
  readonly apiAddress?: string;
}

export interface PeersOptions {
  readonly self: MemberId;
  /** Where the others dial this member; told to them in every handshake. */
  readonly address: string;
  readonly listenAddress: string;
  readonly clusterName: string;
  /** Of the log's content, that this member reads (formats.ts). */
  readonly format: number;
  /** A connection on which we have spoken for so long without hearing from the member is dialled anew. */
  readonly silenceMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly tracer: Tracer;
  /** What no member that works would say: the reason to hang up, or null. */
  faultOf(message: Message): string | null;
  onMessage(message: Message): void;
  /** What was sent to the member may not have arrived. */
  onUnreachable(member: MemberId): void;
  /** A new connection to or from the member is open; no message has been sent on it yet. */
  onConnected(member: MemberId): void;
  /** One that belongs to a group is connected to us; null: none is any more. */
  onFounded(by: MemberId | null): void;
  /** A member that had called: it has no connection to us now, and its machine says that nobody listens there. */
  onGone(member: MemberId): void;
}

/** One that was a member, or whom only a member of old can be (see `calledByOld`): it is linked while it is spoken to. */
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
  /** Those who have called since they were last said to be gone. */
  private readonly alive: Set<MemberId> = new Set();
  private readonly formats: Formats;
  /** The group that this member belongs to, once it knows. */
  private groupId: GroupId | null = null;
  private founded: MemberId | null = null;
  /** Those of other groups that were complained of, with their group. */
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

  /** Listens and begins to dial. Rejects if the address cannot be listened on. */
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
   * From now on these are the members. New ones are dialled. One that has left stays linked while it is spoken to: it
   * is to hear that it has left.
   * @param members those whose address is known; this one may be among them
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

  /** This member has come to know its group: whoever belongs to another one is not listened to any more. */
  joinGroup(groupId: GroupId | null): void {
    if (groupId === this.groupId) return;
    this.groupId = groupId;
    for (const link of this.links.values()) link.greetAgain();
    this.callers.recheck();
  }

  /** Of the log's content, the newest format that all of these read, as far as this member has heard. */
  commonFormat(members: readonly MemberId[]): number {
    return this.formats.common(members, this.options.self);
  }

  send(message: Message): void {
    this.sendAll([message]);
  }

  /** Entries that go to several members are encoded once. */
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
      return `of another cluster: its id is ${groupId}, ours is ${this.groupId}`;
    }
    if (this.members.has(from)) return null;
    const others = this.callers.names().filter((name) => name !== from && !this.members.has(name));
    return others.length < NON_MEMBER_CONNECTIONS_MAX
      ? null
      : `unknown member "${from}", and too many of them`;
  }

  private isForeign({ groupId }: Handshake): boolean {
    return groupId !== null && this.groupId !== null && groupId !== this.groupId;
  }

  /** Says once what is to be done, here and (by the answer) there: nobody but an operator knows which one is wrong. */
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
   * A member of old hears no answer on its own connection. Who waits to join knows nobody yet, so such a leader has to be
   * called back where it says that it is; the log that it sends then tells where the members are.
   */
  private calledByOld({ from, address }: Handshake): void {
    this.formats.forget(from);
    if (this.members.size === 0) this.beGuest(from, address);
  }

  /** What the other side says on the connection that we dialled. */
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
    return greeting.value.from === from ? this.refusalOf(greeting.value) : `another name than "${from}"`;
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

  /** Links it if it is not, for as long as it is used. */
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

  /** Nobody speaks to it any more; while it still speaks to us its address is kept. */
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
