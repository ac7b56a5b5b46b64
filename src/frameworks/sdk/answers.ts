// Reads the body and the redirect target of a master's response.
import { ANSWER_BODY_TIMEOUT_MS, ANSWER_BYTES_MAX } from "./limits.ts";
import type { OutsideClock, TransportAnswer } from "./outside.ts";

/** Returns the body, truncated at RESPONSE_BYTES_MAX or after RESPONSE_BODY_TIMEOUT_MS. Never rejects. */
export function textOf(answer: TransportAnswer, clock: OutsideClock): Promise<string> {
  return new Promise((resolve) => {
    const parts: Uint8Array[] = [];
    let size = 0;
    const timer = clock.after(ANSWER_BODY_TIMEOUT_MS, () => answer.close());
    answer.read({
      onBytes(bytes) {
        size += bytes.length;
        if (size <= ANSWER_BYTES_MAX) parts.push(bytes);
      },
      // A partial body is good enough: it only explains the status code.
      onEnd() {
        timer.cancel();
        resolve(Buffer.concat(parts).toString("utf8"));
      },
    });
  });
}

/** Returns `host:port` from the Location header, which is `//host:port/path` (Mesos) or a full URL. */
export function leaderOf(answer: TransportAnswer): string | undefined {
  const match = /^(?:https?:)?\/\/([^/]+)/.exec(answer.header("location") ?? "");
  return match?.[1];
}
