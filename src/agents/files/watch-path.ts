// Watches a file or a directory for callers that also poll.
import { type FSWatcher, watch } from "node:fs";
import { unlessFailed } from "../expected-errors.ts";

/** Returns undefined if the path is missing, or if inotify is out of watches. */
export function watchPath(path: string, onChange: () => void): FSWatcher | undefined {
  const watcher = unlessFailed(() => watch(path, { persistent: false }, onChange));
  return watcher?.on("error", () => watcher.close());
}
