// The text by which an agent and its client compare a file's content: its size and a hash.
import { createHash } from "node:crypto";

export async function fileDigest(
  chunks: AsyncIterable<Uint8Array>,
  onChunk?: (chunk: Uint8Array) => Promise<void>,
): Promise<string> {
  const hash = createHash("sha256");
  let size = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    size += chunk.length;
    await onChunk?.(chunk);
  }
  return `${size} ${hash.digest("base64url").slice(0, 22)}`;
}
