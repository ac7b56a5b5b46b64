// Renders state and events as JSON: bytes as base64, bigints as strings, Maps as lists of pairs, encoded TaskInfos and
// statuses decoded, and secrets redacted.
import { readTaskInfo } from "../../contract/codec/encoded.ts";
import { isInlineSecret } from "../../contract/redact-secrets.ts";
import type { EncodedMessage } from "../../kernel/encoded-message.ts";
import { readableStatus } from "./readable-statuses.ts";

/** A replacer for JSON.stringify. It reads the original value, because Buffer's `toJSON` has already run. */
export function plainJson(this: unknown, key: string, value: unknown): unknown {
  const original: unknown = typeof this === "object" && this !== null ? Reflect.get(this, key) : value;
  if (key === "value" && isInlineSecret(this)) return { data: "" };
  if (original instanceof Uint8Array) return Buffer.from(original).toString("base64");
  if (original instanceof Map) return [...original];
  if (key === "wire" && typeof original === "string") return decodeWire(original as EncodedMessage, this);
  return typeof value === "bigint" ? value.toString() : readableStatus(value);
}

/** Falls back to base64. A decodable status has already been replaced by `readableStatus`. */
function decodeWire(wire: EncodedMessage, parent: unknown): unknown {
  const fields = typeof parent === "object" && parent !== null ? parent : {};
  const role: unknown = Reflect.get(fields, "role");
  const info = "uuid" in fields ? null : readTaskInfo(wire, typeof role === "string" ? role : "*");
  return info?.ok === true ? info.value : Buffer.from(wire, "latin1").toString("base64");
}
