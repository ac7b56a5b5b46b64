// Which format of the log's content each member reads, so that nobody writes what another one cannot read. The numbers
// are opaque here. Who accepts a connection answers its greeting with an announcement, on that same connection.
//
// Members of old hang up on a frame that they do not know, and on any frame that comes on a connection that they dialled.
// So whoever listens for announcements says so in a way that those pass over: it greets twice in the same words. They
// greet again only when the words have changed.
import type { MemberId } from "../../kernel/ids.ts";
import { minOf } from "../../kernel/lists.ts";
import { FrameReader, FrameWriter } from "./wire-buffer.ts";

/** What members read that announce nothing. */
export const OLDEST_FORMAT = 3;
/** On the wire; messages begin at 16 (codec.ts). */
const ANNOUNCEMENT_CODE = 2;
const ANNOUNCEMENT_BYTES = 5;

export function encodeAnnouncement(format: number): Uint8Array {
  const writer = new FrameWriter(ANNOUNCEMENT_BYTES);
  writer.byte(ANNOUNCEMENT_CODE);
  writer.uint32(format);
  return writer.frame;
}

/** @returns null if the frame is something else. Later versions may say more behind the format. */
export function decodeAnnouncement(frame: Uint8Array): number | null {
  const reader = new FrameReader(frame);
  const code = reader.byte();
  const format = reader.uint32();
  return reader.ok && code === ANNOUNCEMENT_CODE ? format : null;
}

export class Formats {
  private readonly own: number;
  private readonly announced: Map<MemberId, number> = new Map();

  constructor(own: number) {
    this.own = own;
  }

  note(member: MemberId, format: number): void {
    this.announced.set(member, format);
  }

  /** It is gone for good, or an older version runs there now. */
  forget(member: MemberId): void {
    this.announced.delete(member);
  }

  /** The highest that all of them read. Who has not been heard of since this process began counts as the oldest. */
  common(members: readonly MemberId[], self: MemberId): number {
    if (members.length === 0) return OLDEST_FORMAT;
    const formats = members.map((member) =>
      member === self ? this.own : (this.announced.get(member) ?? OLDEST_FORMAT),
    );
    return minOf(formats, this.own);
  }
}
