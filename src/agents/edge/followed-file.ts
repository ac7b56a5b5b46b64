// Follows a file as a task appends to it, like `tail -f`.
import { watch } from "node:fs";
import type { OpenedFile } from "../../contract/file-shelf.ts";
import { FOLLOWED_FILE_LOOK_MS, FOLLOWED_PIECE_BYTES } from "../limits.ts";

/**
 * Yields data from the file's current end until the signal aborts and everything has been read. A truncated file is
 * read from the start again. Closes the file when done.
 */
export async function* followed(
  { handle, size }: OpenedFile,
  ended: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const change = changesOf(handle.fd, ended);
  try {
    for (let offset = size; ; ) {
      // Checked before the read, so that data written before the abort is still delivered.
      const isLast = ended.aborted;
      const { buffer, bytesRead } = await handle.read(
        Buffer.alloc(FOLLOWED_PIECE_BYTES),
        0,
        FOLLOWED_PIECE_BYTES,
        offset,
      );
      offset += bytesRead;
      if (bytesRead > 0) yield buffer.subarray(0, bytesRead);
      else if (isLast) return;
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
function changesOf(fd: number, ended: AbortSignal): { next(): Promise<void>; stop(): void } {
  let wake: () => void = () => undefined;
  let isChanged = false;
  const tell = () => {
    isChanged = true;
    wake();
  };
  const watcher = watchOpened(fd, tell);
  const timer = setInterval(tell, FOLLOWED_FILE_LOOK_MS);
  ended.addEventListener("abort", tell);
  return {
    async next() {
      if (!isChanged)
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      isChanged = false;
    },
    stop() {
      watcher?.close();
      clearInterval(timer);
      ended.removeEventListener("abort", tell);
    },
  };
}

/** Watches through the file descriptor: the path may refer to another file by now. */
function watchOpened(fd: number, tell: () => void) {
  try {
    const watcher = watch(`/proc/self/fd/${fd}`, { persistent: false }, tell);
    watcher.on("error", () => watcher.close());
    return watcher;
  } catch {
    return undefined;
  }
}
