// Adapts a stream to the sequential reads with which a blob is stored.
import type { OpenBlob } from "../store-image.ts";

/** The stream is not started unless the blob is read. */
export function streamedBlob(stream: AsyncIterable<Uint8Array>): OpenBlob {
  const chunks = stream[Symbol.asyncIterator]();
  let pending: Uint8Array = new Uint8Array();
  return {
    async read(target) {
      for (let filled = 0; filled < target.length;) {
        if (pending.length === 0) {
          const next = await chunks.next();
          if (next.done === true) throw new Error("the blob is shorter than its size in the manifest");
          pending = next.value;
        }
        const taken = pending.subarray(0, target.length - filled);
        target.set(taken, filled);
        filled += taken.length;
        pending = pending.subarray(taken.length);
      }
    },
    close: () => void chunks.return?.().catch(() => undefined),
  };
}
