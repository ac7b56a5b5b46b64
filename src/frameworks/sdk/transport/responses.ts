// Reads the body of a master's response.
import { RESPONSE_BODY_TIMEOUT_MS, RESPONSE_BYTES_MAX } from "../limits.ts";
import type { PlatformClock, PlatformTimer, TransportResponse } from "../platform.ts";

/** Returns the body, truncated at `bytesMax` or after RESPONSE_BODY_TIMEOUT_MS. Never rejects. */
export function readResponseText(
  response: TransportResponse,
  clock: PlatformClock,
  bytesMax: number = RESPONSE_BYTES_MAX,
): Promise<string> {
  return new Promise((resolve) => {
    const chunks: Uint8Array[] = [];
    let size = 0;
    let timer: PlatformTimer | undefined;
    let hasEnded = false;
    response.read({
      onBytes(bytes) {
        size += bytes.length;
        if (size <= bytesMax) chunks.push(bytes);
      },
      // A partial body is good enough: it only explains the status code.
      onEnd() {
        hasEnded = true;
        timer?.cancel();
        resolve(chunks.length === 0 ? "" : Buffer.concat(chunks).toString("utf8"));
      },
    });
    // A pipelined response is already complete.
    if (!hasEnded) timer = clock.after(RESPONSE_BODY_TIMEOUT_MS, () => response.close());
  });
}
