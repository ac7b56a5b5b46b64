// The text by which an agent and its client compare content: a file's size and hash, or a symlink's target.
import { createHash, type Hash } from "node:crypto";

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
  return format(size, hash);
}

export function bytesDigest(bytes: Uint8Array): string {
  return format(bytes.length, createHash("sha256").update(bytes));
}

function format(size: number, hash: Hash): string {
  return `${size} ${hash.digest("base64url").slice(0, 22)}`;
}

export function hasSize(digest: string, size: number): boolean {
  return digest.startsWith(`${size} `);
}

export function linkDigest(target: string): string {
  return `link ${target}`;
}
