// The soak test's worker threads. Each runs one seed at a time. A worker that exceeds the timeout is replaced, and its
// seed counts as failed.
import { Worker } from "node:worker_threads";
import { swarmOptions } from "../worlds/cluster/options.ts";
import type { Report, Task } from "./run.ts";

/** A seed that takes longer is assumed to hang. */
const SEED_MS_MAX = 600_000;

export interface WorkerPoolOptions {
  readonly threads: number;
  /** Returns null when there is no more work. */
  nextTask(): Task | null;
  done(report: Report): void;
}

/** Resolves when all tasks have finished. */
export async function runWorkerPool(options: WorkerPoolOptions): Promise<void> {
  await Promise.all(Array.from({ length: options.threads }, () => runThread(options)));
}

async function runThread({ nextTask, done }: WorkerPoolOptions): Promise<void> {
  let worker: Worker | null = null;
  for (let task = nextTask(); task !== null; task = nextTask()) {
    worker ??= new Worker(new URL("./worker.ts", import.meta.url));
    const report = await runOn(worker, task);
    done(report);
    if (!report.threadIsLost) continue;
    await worker.terminate();
    worker = null;
  }
  await worker?.terminate();
}

/** A worker that times out or dies fails the seed. */
function runOn(worker: Worker, task: Task): Promise<Report & { readonly threadIsLost?: true }> {
  return new Promise((resolve) => {
    const settle = (report: Report & { readonly threadIsLost?: true }): void => {
      clearTimeout(timer);
      worker.off("message", settle).off("error", onError).off("exit", onExit);
      resolve(report);
    };
    const lost = (message: string): void => settle({ ...failed(task, message), threadIsLost: true });
    const timer = setTimeout(() => lost("the run timed out"), SEED_MS_MAX);
    const onError = (error: unknown): void => lost(`the worker thread crashed: ${String(error)}`);
    const onExit = (code: number): void => lost(`the worker thread exited with code ${code}`);
    worker.on("message", settle).on("error", onError).on("exit", onExit);
    worker.postMessage(task);
  });
}

function failed({ seed, ticks }: Task, message: string): Report {
  const options = swarmOptions(seed, ticks);
  const failure = { checker: "soak", message, tick: 0 };
  return { seed, ticks: options.ticks, virtualMs: 0, events: 0, hash: "", failure };
}
