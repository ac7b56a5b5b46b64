// Compresses entries. The leader does that once for all agents. They travel as JSON, which the digest also covers.
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { Entry } from "./frames.ts";

export function packEntries(entries: readonly Entry[]): Uint8Array {
  return deflateRawSync(JSON.stringify(entries));
}

export function unpackEntries(bytes: Uint8Array): readonly Entry[] {
  return JSON.parse(inflateRawSync(bytes).toString()) as readonly Entry[];
}
