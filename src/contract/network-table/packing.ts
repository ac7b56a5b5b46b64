// Compresses entries. The leader does that once for all agents. They travel as JSON, which the digest also covers.
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { Entry } from "./frames.ts";

/** A frame of one change has no repetitions of its own. The dictionary is a part of the agent protocol. */
const OPTIONS = {
  dictionary: Buffer.from(
    '"isReady":true}],.svc",true]][["member 10.240.",{"networks":[{"name":"/cluster","aliases":[]}],"isReady":false}],["backend 10.240..svc",null]]',
  ),
};

export function packEntries(entries: readonly Entry[]): Uint8Array {
  return deflateRawSync(JSON.stringify(entries), OPTIONS);
}

export function unpackEntries(bytes: Uint8Array): readonly Entry[] {
  return JSON.parse(inflateRawSync(bytes, OPTIONS).toString()) as readonly Entry[];
}
