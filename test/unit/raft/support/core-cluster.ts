// Several cores that the test drives by hand: it ticks, delivers, persists, drops and crashes. Each member's disk is
// modeled separately, so a crash loses the writes that are not durable.
import {
  asId,
  asIndex,
  asTerm,
  type GroupId,
  type LogIndex,
  type MemberId,
} from "../../../../src/kernel/ids.ts";
import type { Random } from "../../../../src/kernel/ports.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { campaign, step } from "../../../../src/raft/core.ts";
import type { Input, Output, Write } from "../../../../src/raft/io.ts";
import { type CoreTuning, coreTuning, DEFAULT_TUNING } from "../../../../src/raft/limits.ts";
import { membershipAt } from "../../../../src/raft/membership/configurations.ts";
import { votersOnly } from "../../../../src/raft/membership/membership.ts";
import { decodeMembershipEntry } from "../../../../src/raft/membership/membership-entry.ts";
import type { Message } from "../../../../src/raft/messages.ts";
import { continuesSnapshot, createState, type LostEnd, type RaftState } from "../../../../src/raft/state.ts";
import {
  type Entry,
  type HardState,
  isInternalEntry,
  type Membership,
  type SnapshotMeta,
} from "../../../../src/raft/types.ts";

export const TEST_TUNING: CoreTuning = {
  ...coreTuning(DEFAULT_TUNING),
  heartbeatTicks: 2,
  electionMinTicks: 10,
  electionMaxTicks: 20,
  electionCeilingTicks: 100,
  delayHalfLifeTicks: 300,
  storageStallTicks: 100,
  snapshotRetryTicks: 10,
};

export interface DiskImage {
  hardState: HardState;
  snapshot: SnapshotMeta | undefined;
  snapshotBytes: Uint8Array;
  entries: Entry[];
  /** The greatest commit index that was written. */
  commit: LogIndex;
  /** The last entry before the log was corrupted, until it is repaired. */
  lostEnd: LostEnd | undefined;
}

export interface Member {
  readonly id: MemberId;
  core: RaftState;
  disk: DiskImage;
  /** Writes issued and not yet durable. */
  writes: Write[];
  /** The entries applied since this process started, by index. */
  applied: Entry[];
  appliedTo: number;
  /** The core's outputs, for inspecting roles and reads. */
  outputs: Output[];
  /** The snapshot bytes received so far. */
  incoming: number[];
  up: boolean;
}

/** The group id for tests that skip bootstrap. */
export const GROUP = asId<GroupId>("0".repeat(32));

export class CoreCluster {
  readonly members: Map<MemberId, Member> = new Map();
  network: Message[] = [];
  readonly membership: Membership;
  readonly tuning: CoreTuning;
  readonly random: Random;
  /** Whether every write becomes durable immediately. */
  autoPersist = true;
  /** All messages to and from this member are dropped. */
  isolated: MemberId | null = null;
  /** Called with every output before its messages go out. */
  watch: (member: Member, output: Output) => void = () => undefined;

  /** @param options.bootstrapped start with GROUP as the group id, as if it came from a compacted log */
  constructor(
    size: number,
    options: { seed?: number | string; tuning?: Partial<CoreTuning>; bootstrapped?: boolean } = {},
  ) {
    const ids = Array.from({ length: size }, (_, i) => memberId(i + 1));
    this.membership = { ...votersOnly(ids), ...(options.bootstrapped === true ? { groupId: GROUP } : {}) };
    this.tuning = { ...TEST_TUNING, snapshotChunkBytes: 4, ...options.tuning };
    this.random = seededRandom(options.seed ?? 1);
    for (const id of ids) this.members.set(id, this.boot(id, emptyDisk()));
  }

  /** Starts a member with no membership. */
  join(number: number): void {
    const id = memberId(number);
    if (this.members.has(id)) throw new Error(`member ${number} already exists`);
    this.members.set(id, this.boot(id, emptyDisk()));
  }

  /** Restarts the member with an empty disk under the same name. */
  wipe(number: number): void {
    const { id } = this.member(number);
    this.members.set(id, this.boot(id, emptyDisk()));
  }

  /** Restarts the member with its log truncated at this index, as after corruption. */
  corrupt(number: number, from: number, knowsEnd = false): void {
    const { id, disk } = this.member(number);
    const isKnown = knowsEnd && (!disk.hardState.healing || disk.lostEnd !== undefined);
    disk.lostEnd = isKnown ? latestEnd(disk) : undefined;
    disk.entries = disk.entries.filter(({ index }) => index < from);
    disk.hardState = { ...disk.hardState, healing: true };
    this.members.set(id, this.boot(id, disk));
  }

  /** Restarts the member with the tail of its log silently lost. */
  loseTail(number: number, from: number): void {
    const { id, disk } = this.member(number);
    disk.entries = disk.entries.filter(({ index }) => index < from);
    disk.commit = asIndex(Math.min(disk.commit, from - 1));
    this.members.set(id, this.boot(id, disk));
  }

  get chunkBytes(): number {
    return this.tuning.snapshotChunkBytes;
  }

  /** All cores share one tuning. */
  set chunkBytes(bytes: number) {
    Object.assign(this.tuning, { snapshotChunkBytes: bytes });
  }

  member(number: number): Member {
    const member = this.members.get(memberId(number));
    if (member === undefined) throw new Error(`no member ${number}`);
    return member;
  }

  core(number: number): RaftState {
    return this.member(number).core;
  }

  input(number: number, input: Input): Output {
    const member = this.member(number);
    return this.handleOutput(member, step(member.core, input));
  }

  campaign(number: number): void {
    const member = this.member(number);
    this.handleOutput(member, campaign(member.core));
  }

  /** Makes the oldest writes durable and reports it. */
  persist(number: number, count = Number.POSITIVE_INFINITY): void {
    const member = this.member(number);
    let last = 0;
    for (let i = 0; i < count && member.writes.length > 0; i++) {
      const write = member.writes.shift();
      if (write === undefined) break;
      applyWrite(member.disk, write);
      last = write.number;
    }
    if (last > 0) this.input(number, { kind: "persisted", write: last });
  }

  /**
   * Delivers the first matching message.
   * @returns false if there is none
   */
  deliverOne(filter: (message: Message) => boolean = () => true): boolean {
    const at = this.network.findIndex(filter);
    const message = this.network[at];
    if (message === undefined) return false;
    this.network.splice(at, 1);
    this.deliver(message);
    return true;
  }

  deliver(message: Message): void {
    if ((message.from === this.isolated) !== (message.to === this.isolated)) return;
    const member = this.members.get(message.to);
    if (member?.up) this.handleOutput(member, step(member.core, { kind: "message", message }));
  }

  /** Delivers messages until none is in flight. */
  settle(filter: (message: Message) => boolean = () => true): void {
    for (let i = 0; i < 10_000; i++) {
      if (!this.deliverOne(filter)) return;
    }
    throw new Error("messages are still in flight after 10,000 deliveries");
  }

  drop(filter: (message: Message) => boolean): number {
    const before = this.network.length;
    this.network = this.network.filter((message) => !filter(message));
    return before - this.network.length;
  }

  tick(number: number, count = 1): void {
    for (let i = 0; i < count; i++) this.input(number, { kind: "tick" });
  }

  /** Elects this member without competition. */
  elect(number: number): void {
    for (const member of this.members.values()) {
      if (member.up && member.core.role.kind !== "leader")
        member.core.lastLeaderContact = Number.NEGATIVE_INFINITY;
    }
    this.campaign(number);
    this.settle();
    if (this.core(number).role.kind !== "leader") throw new Error(`member ${number} was not elected`);
  }

  propose(number: number, ...texts: string[]): Output {
    return this.input(number, { kind: "propose", payloads: texts.map(bytes) });
  }

  /** Kills the member. Writes that are not durable are lost. */
  crash(number: number, writesThatSurvive = 0): void {
    const member = this.member(number);
    for (const write of member.writes.slice(0, writesThatSurvive)) applyWrite(member.disk, write);
    member.writes = [];
    member.up = false;
  }

  restart(number: number): void {
    const { id, disk } = this.member(number);
    this.members.set(id, this.boot(id, disk));
  }

  /** Snapshots the applied entries and compacts the log. */
  snapshot(number: number, upTo?: number, compactTo?: number): void {
    const member = this.member(number);
    const index = asIndex(upTo ?? member.appliedTo);
    const term = termOf(member, index);
    const meta: SnapshotMeta = { index, term, membership: membershipAt(member.core, index) };
    member.disk.snapshot = meta;
    member.disk.snapshotBytes = encodeApplied(member.applied.filter((entry) => entry.index <= index));
    this.input(number, { kind: "snapshot-saved", meta });
    const base = asIndex(compactTo ?? index);
    this.input(number, { kind: "compact", upTo: base });
    member.disk.entries = member.disk.entries.filter((entry) => entry.index > base);
  }

  private boot(id: MemberId, disk: DiskImage): Member {
    const { tuning, random } = this;
    const isInitialMember = this.membership.voters.includes(id);
    const membership = isInitialMember ? this.membership : votersOnly([]);
    const core = createState({
      self: id,
      membership,
      tuning,
      random,
      recovered: { ...disk, entries: [...disk.entries] },
    });
    // Like the driver, discard entries that do not continue the snapshot.
    if (disk.snapshot !== undefined && !continuesSnapshot(disk.snapshot, disk.entries)) disk.entries = [];
    const applied = disk.snapshot === undefined ? [] : decodeApplied(disk.snapshotBytes);
    const appliedTo = disk.snapshot?.index ?? 0;
    return { id, core, disk, writes: [], applied, appliedTo, outputs: [], incoming: [], up: true };
  }

  private handleOutput(member: Member, output: Output): Output {
    member.outputs.push(output);
    this.watch(member, output);
    if (output.write !== null) member.writes.push(output.write);
    if (output.restore !== null) {
      member.applied = decodeApplied(member.disk.snapshotBytes);
      member.appliedTo = output.restore.index;
    }
    for (const entry of output.committed) {
      if (entry.index !== member.appliedTo + 1)
        throw new Error("entries must be applied in order, exactly once");
      member.applied.push(entry);
      member.appliedTo = entry.index;
    }
    this.network.push(...output.messages);
    for (const request of output.chunkRequests) this.sendChunk(member, request);
    for (const received of output.receive) this.receive(member, received);
    if (this.autoPersist && member.writes.length > 0) this.persist(numberOf(member.id));
    return output;
  }

  private sendChunk(member: Member, request: Output["chunkRequests"][number]): void {
    if (member.disk.snapshot?.index !== request.meta.index) {
      this.input(numberOf(member.id), { kind: "snapshot-gone", to: request.to, meta: request.meta });
      return;
    }
    const end = request.offset + request.length;
    if (request.offset > 0 && request.offset >= member.disk.snapshotBytes.length) return;
    const chunk = member.disk.snapshotBytes.slice(request.offset, end);
    this.network.push({
      kind: "snapshot-chunk",
      from: member.id,
      to: request.to,
      term: request.term,
      meta: request.meta,
      digest: text(member.disk.snapshotBytes).slice(0, 200),
      offset: request.offset,
      bytes: chunk,
      done: end >= member.disk.snapshotBytes.length,
    });
  }

  private receive(member: Member, received: Output["receive"][number]): void {
    const number = numberOf(member.id);
    if (received.kind !== "chunk") {
      member.incoming = [];
      return;
    }
    member.incoming.push(...received.bytes);
    if (!received.done) {
      const offset = received.offset + received.bytes.length;
      this.input(number, { kind: "chunk-stored", meta: received.meta, offset });
      return;
    }
    member.disk.snapshot = received.meta;
    member.disk.snapshotBytes = Uint8Array.from(member.incoming);
    this.input(number, { kind: "snapshot-received", meta: received.meta });
  }
}

export function memberId(number: number): MemberId {
  return asId<MemberId>(`m${number}`);
}

export function numberOf(id: MemberId): number {
  return Number(id.slice(1));
}

export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function text(payload: Uint8Array): string {
  return new TextDecoder().decode(payload);
}

/** The log of a core as `term:payload`, `.` for a no-op. */
export function logOf(core: RaftState): string[] {
  return core.log.entries.map(formatEntry);
}

export function formatEntry(entry: Entry): string {
  return `${entry.term}:${isInternalEntry(entry) ? formatInternalEntry(entry) : text(entry.payload)}`;
}

function formatInternalEntry(entry: Entry): string {
  const membership = decodeMembershipEntry(entry.payload);
  return membership === null ? "." : formatMembership(membership);
}

/** Formats voters in braces, then `<` outgoing voters, `+` learners and `#` the prefix of the group id. */
export function formatMembership({ voters, outgoing, learners, groupId }: Membership): string {
  const id = groupId === undefined || groupId === GROUP ? "" : `#${groupId.slice(0, 4)}`;
  const from = outgoing.length > 0 ? `<${outgoing.join(",")}` : "";
  const plus = learners.length > 0 ? `+${learners.join(",")}` : "";
  return `{${voters.join(",")}${from}${plus}${id}}`;
}

export function entry(index: number, term: number, payload = ""): Entry {
  return { index: asIndex(index), term: asTerm(term), payload: bytes(payload) };
}

/** Entries from index 1 on with these terms. */
export function entriesOfTerms(...terms: number[]): Entry[] {
  return terms.map((term, i) => entry(i + 1, term, `e${i + 1}`));
}

export function emptyDisk(): DiskImage {
  return {
    hardState: { term: asTerm(0), votedFor: null, healing: false },
    snapshot: undefined,
    snapshotBytes: new Uint8Array(0),
    entries: [],
    commit: asIndex(0),
    lostEnd: undefined,
  };
}

export function applyWrite(disk: DiskImage, write: Write): void {
  if (write.hardState !== null) disk.hardState = write.hardState;
  if (!disk.hardState.healing) disk.lostEnd = undefined;
  disk.commit = write.commit;
  if (write.resetTo !== null) disk.entries = [];
  const first = write.entries[0];
  if (first === undefined) return;
  disk.entries = disk.entries.filter((held) => held.index < first.index);
  disk.entries.push(...write.entries);
}

/** Returns the later of the log's last position and the previously recorded `lostEnd`. */
function latestEnd({ entries, snapshot, lostEnd }: DiskImage): LostEnd | undefined {
  const end = entries.at(-1) ?? snapshot ?? { index: asIndex(0), term: asTerm(0) };
  const isOlder =
    lostEnd !== undefined &&
    (end.term < lostEnd.term || (end.term === lostEnd.term && end.index < lostEnd.index));
  return isOlder ? lostEnd : { index: end.index, term: end.term };
}

function termOf(member: Member, index: LogIndex): Entry["term"] {
  const found = member.applied.find((applied) => applied.index === index);
  if (found === undefined) throw new Error(`entry ${index} is not applied`);
  return found.term;
}

function encodeApplied(applied: readonly Entry[]): Uint8Array {
  return bytes(
    JSON.stringify(
      applied.map((item) => [item.index, item.term, Buffer.from(item.payload).toString("latin1")]),
    ),
  );
}

function decodeApplied(image: Uint8Array): Entry[] {
  const rows = JSON.parse(text(image)) as [number, number, string][];
  return rows.map(([index, term, payload]) => ({
    ...entry(index, term),
    payload: Uint8Array.from(Buffer.from(payload, "latin1")),
  }));
}
