// Encodes messages as frames: the kind, the term, then the fields in the order of messages.ts. Entry indexes are
// derived from `prevIndex`. The sender and receiver come from the handshake (handshake.ts).
import { assert, assertNever } from "../../kernel/assert.ts";
import { asIndex, asTerm, type MemberId } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { ENTRY_BYTES_MAX, MESSAGE_ENTRIES_MAX } from "../limits.ts";
import { decodeMembershipEntry, packMembership, unpackMembership } from "../membership/membership-entry.ts";
import type { Append, Message, SnapshotChunk } from "../messages.ts";
import { type Entry, MEMBERSHIP_ENTRY_TAG, type SnapshotMeta } from "../types.ts";
import { FrameReader, FrameWriter, textSize } from "./wire-buffer.ts";

/** The wire codes. Never reuse one. */
const CODES: { readonly [Kind in Message["kind"]]: number } = {
  "pre-vote": 16,
  "pre-vote-reply": 17,
  vote: 18,
  "vote-reply": 19,
  append: 20,
  "append-accepted": 21,
  "append-rejected": 22,
  heartbeat: 23,
  "heartbeat-reply": 24,
  "snapshot-chunk": 25,
  "snapshot-progress": 26,
  "timeout-now": 27,
  "repair-request": 28,
  "repair-target": 29,
  "commit-conflict": 30,
};
const KINDS: ReadonlyMap<number, Message["kind"]> = new Map(
  Object.entries(CODES).map(([kind, code]) => [code, kind as Message["kind"]]),
);
const HEADER_BYTES = 9;
const ENTRY_HEADER_BYTES = 12;

/** Encodes everything except `from` and `to`. */
export function encodeMessage(message: Message): Uint8Array {
  const writer = new FrameWriter(HEADER_BYTES + bodySize(message));
  writer.byte(CODES[message.kind]);
  writer.integer(message.term);
  writeBody(writer, message);
  assert(writer.isFull(), "the frame's size differs from the computed size", { kind: message.kind });
  return writer.frame;
}

/** True if two append messages encode to the same bytes. Other kinds are too small to be worth comparing. */
export function haveSameFrame(a: Message, b: Message): boolean {
  return (
    a.kind === "append" &&
    b.kind === "append" &&
    a.term === b.term &&
    a.prevIndex === b.prevIndex &&
    a.prevTerm === b.prevTerm &&
    a.commit === b.commit &&
    a.entries.length === b.entries.length &&
    a.entries.every((entry, i) => entry === b.entries[i])
  );
}

/** Returns the message or an error text. Payloads are views into the frame. */
export function decodeMessage(frame: Uint8Array, from: MemberId, to: MemberId): Result<Message, string> {
  const reader = new FrameReader(frame);
  const kind = KINDS.get(reader.byte());
  if (kind === undefined) return err("unknown kind of message");
  const message = readBody(reader, kind, { from, to, term: asTerm(reader.integer()) });
  return message !== null && reader.isDone() ? ok(message) : err(`malformed ${kind}`);
}

function bodySize(message: Message): number {
  switch (message.kind) {
    case "pre-vote":
      return 24;
    case "pre-vote-reply":
      return 10;
    case "vote":
      return 17;
    case "vote-reply":
      return 2;
    case "append":
      return 28 + entriesSize(message.entries);
    case "append-accepted":
      return 8;
    case "append-rejected":
      return 24;
    case "heartbeat":
      return 16;
    case "heartbeat-reply":
      return 16;
    case "snapshot-chunk":
      return (
        33 + packMembership(message.meta.membership).length + textSize(message.digest) + message.bytes.length
      );
    case "snapshot-progress":
      return 16;
    case "timeout-now":
      return 0;
    case "repair-request":
      return 17;
    case "repair-target":
      return 16;
    case "commit-conflict":
      return 16;
    default:
      return assertNever(message);
  }
}

function writeBody(writer: FrameWriter, message: Message): void {
  switch (message.kind) {
    case "pre-vote":
      writeIntegers(writer, message.forTerm, message.lastIndex, message.lastTerm);
      break;
    case "pre-vote-reply":
      writer.integer(message.forTerm);
      writeFlags(writer, message.granted, message.amnesia);
      break;
    case "vote":
      writeIntegers(writer, message.lastIndex, message.lastTerm);
      writer.byte(message.transfer ? 1 : 0);
      break;
    case "vote-reply":
      writeFlags(writer, message.granted, message.amnesia);
      break;
    case "append":
      writeAppend(writer, message);
      break;
    case "append-accepted":
      writer.integer(message.match);
      break;
    case "append-rejected":
      writeIntegers(writer, message.prevIndex, message.hintIndex, message.hintTerm);
      break;
    case "heartbeat":
      writeIntegers(writer, message.commit, message.round);
      break;
    case "heartbeat-reply":
      // The second field is reserved and always 0.
      writeIntegers(writer, message.round, 0);
      break;
    case "snapshot-chunk":
      writeChunk(writer, message);
      break;
    case "snapshot-progress":
      writeIntegers(writer, message.index, message.offset);
      break;
    case "timeout-now":
      break;
    case "repair-request":
      writeFlags(writer, message.amnesia);
      writeIntegers(writer, message.round, message.nonce);
      break;
    case "repair-target":
      writeIntegers(writer, message.index, message.nonce);
      break;
    case "commit-conflict":
      writeIntegers(writer, message.index, message.entryTerm);
      break;
    default:
      assertNever(message);
  }
}

type Envelope = Pick<Message, "from" | "to" | "term">;

function readBody(reader: FrameReader, kind: Message["kind"], envelope: Envelope): Message | null {
  const index = () => asIndex(reader.integer());
  const term = () => asTerm(reader.integer());
  // The frequent kinds list these fields, because a spread costs more than the rest of their decoding.
  const { from, to } = envelope;
  switch (kind) {
    case "pre-vote":
      return { kind, ...envelope, forTerm: term(), lastIndex: index(), lastTerm: term() };
    case "pre-vote-reply":
      return { kind, ...envelope, forTerm: term(), granted: reader.flag(), amnesia: reader.flag() };
    case "vote":
      return { kind, ...envelope, lastIndex: index(), lastTerm: term(), transfer: reader.flag() };
    case "vote-reply":
      return { kind, ...envelope, granted: reader.flag(), amnesia: reader.flag() };
    case "append":
      return readAppend(reader, envelope);
    case "append-accepted":
      return { kind, from, to, term: envelope.term, match: index() };
    case "append-rejected":
      return { kind, ...envelope, prevIndex: index(), hintIndex: index(), hintTerm: term() };
    case "heartbeat":
      return { kind, from, to, term: envelope.term, commit: index(), round: reader.integer() };
    case "heartbeat-reply": {
      const round = reader.integer();
      reader.integer(); // Reserved.
      return { kind, from, to, term: envelope.term, round };
    }
    case "snapshot-chunk":
      return readChunk(reader, envelope);
    case "snapshot-progress":
      return { kind, ...envelope, index: index(), offset: reader.integer() };
    case "timeout-now":
      return { kind, ...envelope };
    case "repair-request":
      return {
        kind,
        ...envelope,
        amnesia: reader.flag(),
        round: reader.integer(),
        nonce: reader.integer(),
      };
    case "repair-target":
      return { kind, ...envelope, index: index(), nonce: reader.integer() };
    case "commit-conflict":
      return { kind, ...envelope, index: index(), entryTerm: term() };
    default:
      return assertNever(kind);
  }
}

function writeIntegers(writer: FrameWriter, ...values: readonly number[]): void {
  for (const value of values) writer.integer(value);
}

function writeFlags(writer: FrameWriter, ...flags: readonly boolean[]): void {
  for (const flag of flags) writer.byte(flag ? 1 : 0);
}

function entriesSize(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += ENTRY_HEADER_BYTES + entry.payload.length;
  return size;
}

function writeAppend(writer: FrameWriter, message: Append): void {
  writeIntegers(writer, message.prevIndex, message.prevTerm, message.commit);
  writer.uint32(message.entries.length);
  for (const entry of message.entries) {
    writer.integer(entry.term);
    writer.bytes(entry.payload);
  }
}

function readAppend(reader: FrameReader, envelope: Envelope): Append | null {
  const prevIndex = asIndex(reader.integer());
  const prevTerm = asTerm(reader.integer());
  const commit = asIndex(reader.integer());
  const count = reader.uint32();
  if (count > MESSAGE_ENTRIES_MAX) return null;
  const entries: Entry[] = [];
  let lowest: number = prevTerm;
  for (let i = 1; i <= count && reader.ok; i++) {
    const term = asTerm(reader.integer());
    const payload = reader.bytes();
    if (term < lowest || term > envelope.term || !isWellFormed(payload)) return null;
    lowest = term;
    entries.push({ index: asIndex(prevIndex + i), term, payload });
  }
  const { from, to, term } = envelope;
  return { kind: "append", from, to, term, prevIndex, prevTerm, commit, entries };
}

function isWellFormed(payload: Uint8Array): boolean {
  if (payload[0] === MEMBERSHIP_ENTRY_TAG) return decodeMembershipEntry(payload) !== null;
  return payload.length <= ENTRY_BYTES_MAX;
}

function writeChunk(writer: FrameWriter, message: SnapshotChunk): void {
  writeIntegers(writer, message.meta.index, message.meta.term);
  writer.bytes(packMembership(message.meta.membership));
  writer.text(message.digest);
  writer.integer(message.offset);
  writer.bytes(message.bytes);
  writer.byte(message.done ? 1 : 0);
}

function readChunk(reader: FrameReader, envelope: Envelope): SnapshotChunk | null {
  const meta = readMeta(reader);
  const digest = reader.text();
  const offset = reader.integer();
  const bytes = reader.bytes();
  const done = reader.flag();
  return meta === null ? null : { kind: "snapshot-chunk", ...envelope, meta, digest, offset, bytes, done };
}

function readMeta(reader: FrameReader): SnapshotMeta | null {
  const index = asIndex(reader.integer());
  const term = asTerm(reader.integer());
  const membership = unpackMembership(reader.bytes());
  return membership === null ? null : { index, term, membership };
}
