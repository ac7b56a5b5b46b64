// The encrypted form of a secret that a framework passes by value: a marker, then the ciphertext, in Secret.value.data.
import type { FrameworkId } from "../../kernel/ids.ts";
import type { SecretBox } from "../store/secrets.ts";

export const MARKER_TEXT = "\0tepui-sealed\0";
const MARKER = Buffer.from(MARKER_TEXT);

/** Encryption is deterministic per framework, because masters compare the ExecutorInfos of its tasks byte for byte. */
export function sealValue(data: Uint8Array, frameworkId: FrameworkId, box: SecretBox): Uint8Array {
  const sealed = box.sealDeterministically(Buffer.from(data).toString("base64"), locationOf(frameworkId));
  return Buffer.concat([MARKER, Buffer.from(sealed, "base64")]);
}

/** @returns the data itself if it is not encrypted; null if this master lacks the key */
export function openValue(
  data: Uint8Array,
  frameworkId: FrameworkId,
  box: SecretBox | null,
): Uint8Array | null {
  const sealed = ciphertextOf(data);
  if (sealed === null) return data;
  const opened = box?.open(sealed, locationOf(frameworkId)) ?? null;
  return opened === null ? null : Buffer.from(opened, "base64");
}

/** @returns base64, or null if the data is not encrypted */
export function ciphertextOf(data: Uint8Array): string | null {
  if (!MARKER.equals(data.subarray(0, MARKER.length))) return null;
  return Buffer.from(data.subarray(MARKER.length)).toString("base64");
}

/** Store names are never empty, so this cannot collide with the location of a store entry. */
function locationOf(frameworkId: FrameworkId): string {
  return `/${frameworkId}`;
}
