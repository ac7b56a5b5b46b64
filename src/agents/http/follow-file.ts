// Follows a file as a task appends to it, like `tail -f`.
import type { OpenedFile } from "../../http/file-source.ts";
import { watchPath } from "../files/watch-path.ts";
import { FOLLOW_CHUNK_BYTES, FOLLOW_POLL_MS } from "../limits.ts";

/**
 * Yields data from the file's current end until the signal aborts and everything has been read. A truncated file is
 * read from the start again. Closes the file when done.
 * @param firstOffset returns the offset before which the file's data has been discarded
 */
export async function* followFile(
  { handle, size }: OpenedFile,
  signal: AbortSignal,
  firstOffset: () => number,
): AsyncGenerator<{ readonly bytes: Uint8Array; readonly offset: number }> {
  const change = watchChanges([handle.fd], signal);
  try {
    for (let offset = size; ;) {
      // Checked before the read, so that data written before the abort is still delivered.
      const isLast = signal.aborted;
      const { buffer, bytesRead } = await handle.read(
        Buffer.alloc(FOLLOW_CHUNK_BYTES),
        0,
        FOLLOW_CHUNK_BYTES,
        offset,
      );
      if (offset < firstOffset() && bytesRead > 0) offset = firstOffset();
      else if (bytesRead > 0) {
        yield { bytes: buffer.subarray(0, bytesRead), offset };
        offset += bytesRead;
      } else if (isLast) return;
      else {
        await change.next();
        if ((await handle.stat()).size < offset) offset = 0;
      }
    }
  } finally {
    change.stop();
    await handle.close();
  }
}

/** Also polls, because inotify may be out of watches or miss a change. */
export function watchChanges(
  fds: readonly number[],
  signal: AbortSignal,
): { next(): Promise<void>; stop(): void } {
  let wake: () => void = () => undefined;
  let isChanged = false;
  const notify = () => {
    isChanged = true;
    wake();
  };
  // Through the file descriptor, because the path may refer to another file by now.
  const watchers = fds.map((fd) => watchPath(`/proc/self/fd/${fd}`, notify));
  const timer = setInterval(notify, FOLLOW_POLL_MS);
  signal.addEventListener("abort", notify);
  return {
    async next() {
      if (!isChanged)
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      isChanged = false;
    },
    stop() {
      for (const watcher of watchers) watcher?.close();
      clearInterval(timer);
      signal.removeEventListener("abort", notify);
    },
  };
}
