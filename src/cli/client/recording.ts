// Opens the history of a recorded log for a command, and shows the progress and any corruption.
import { setImmediate } from "node:timers/promises";
import type { OfflineHistory } from "../../host/log-tools/offline-history.ts";
import { overwriteLine, printNotice } from "../output/terminal.ts";

/** @param pause yields to the event loop, and rejects if the user has canceled */
export async function openRecording(
  source: string,
  pause: () => Promise<void> = setImmediate,
): Promise<OfflineHistory> {
  // Most commands query the running cluster, and should not wait for the state machine to load.
  const { openOfflineHistory } = await import("../../host/log-tools/offline-history.ts");
  const onProgress = (index: number | null): void =>
    showProgress(index === null ? "" : `reading the log: entry ${index}`);
  const history = await openOfflineHistory(source, { pause, onProgress }).finally(() => showProgress(""));
  for (const message of history.damage) printNotice(message);
  return history;
}

function showProgress(text: string): void {
  if (process.stderr.isTTY) overwriteLine(process.stderr, text);
}
