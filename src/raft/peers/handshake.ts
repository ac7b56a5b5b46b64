// The first frame of every connection: sender, receiver, cluster name and protocol version. It is sent again when the
// sender learns its group id.
import { assert } from "../../kernel/assert.ts";
import { asId, type GroupId, type MemberId } from "../../kernel/ids.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { isGroupId } from "../membership/membership-entry.ts";
import { FrameReader, FrameWriter, isValidName, textSize } from "./wire-buffer.ts";

/** Incremented on incompatible protocol changes. */
export const PROTOCOL_VERSION = 3;
const HANDSHAKE_CODE = 1;
/** "TEPU" in ASCII. Distinguishes Raft connections from other traffic. */
const MAGIC = 0x54_45_50_55;

export interface Handshake {
  readonly clusterName: string;
  readonly from: MemberId;
  readonly to: MemberId;
  /** The sender's advertised address, for a receiver that does not know it yet. */
  readonly address: string;
  /** The sender's group id (group-id.ts), or null if it has none yet. */
  readonly groupId: GroupId | null;
}

export function encodeHandshake(handshake: Handshake): Uint8Array {
  const { clusterName, from, to, address, groupId } = handshake;
  const texts = [clusterName, from, to, address];
  for (const text of texts) assert(isValidName(text), "a name is empty or too long", { text });
  const id = groupId ?? "";
  const writer = new FrameWriter(texts.reduce((size, text) => size + textSize(text), 9 + textSize(id)));
  writer.byte(HANDSHAKE_CODE);
  writer.uint32(MAGIC);
  writer.uint32(PROTOCOL_VERSION);
  for (const text of texts) writer.text(text);
  writer.text(id);
  return writer.frame;
}

/** Checks only the frame's code. */
export function isHandshake(frame: Uint8Array): boolean {
  return frame[0] === HANDSHAKE_CODE;
}

/**
 * Returns the handshake if it is for this cluster and this member, or else the reason to close the connection.
 * Membership is not checked here: a joining member does not know its peers yet, and the core decides who may vote or
 * lead.
 */
export function parseHandshake(
  frame: Uint8Array,
  expected: { readonly clusterName: string; readonly self: MemberId },
): Result<Handshake, string> {
  const reader = new FrameReader(frame);
  if (reader.byte() !== HANDSHAKE_CODE || reader.uint32() !== MAGIC) return err("not a Raft handshake");
  const version = reader.uint32();
  if (version !== PROTOCOL_VERSION) return err(`protocol version ${version}, not ${PROTOCOL_VERSION}`);
  const clusterName = reader.text();
  const from = asId<MemberId>(reader.text());
  const to = asId<MemberId>(reader.text());
  const address = reader.text();
  const id = reader.text();
  const groupId = isGroupId(id) ? id : null;
  if (!reader.isDone() || from === "" || address === "" || id !== (groupId ?? "")) {
    return err("malformed handshake");
  }
  if (clusterName !== expected.clusterName) return err(`cluster "${clusterName}"`);
  if (to !== expected.self) return err(`meant for member "${to}"`);
  if (from === expected.self) return err("the peer has this member's name");
  return ok({ clusterName, from, to, address, groupId });
}
