// Runs a simulation in another thread, so that the two simulations of a long log run at the same time.
import { Worker } from "node:worker_threads";
import type { Observation } from "../observer.ts";
import type { Recording } from "../recording/recording.ts";
import type { Unknown } from "../report/report.ts";
import type { Unknowns } from "../unknowns.ts";

/** A number is the share that is done. */
export type BaselineMessage =
  number | { readonly observation: Observation; readonly unknowns: readonly Unknown[] };

/** @param signal stops the thread; the promise then never settles */
export function simulateBaselineInThread(
  recording: Recording,
  unknowns: Unknowns,
  onProgress: (share: number) => unknown,
  signal: AbortSignal,
): Promise<Observation> {
  const worker = new Worker(new URL("./baseline-worker.ts", import.meta.url), { workerData: recording });
  signal.addEventListener("abort", () => void worker.terminate());
  return new Promise((resolve, reject) => {
    worker.on("error", reject).on("message", (message: BaselineMessage) => {
      if (typeof message === "number") return void onProgress(message);
      for (const { kind, names } of message.unknowns) for (const name of names) unknowns.add(kind, name);
      resolve(message.observation);
    });
  });
}
