// A soak worker thread: runs the seeds that its parent sends, one at a time.
import { parentPort } from "node:worker_threads";
import { runSeed, type Task } from "./run.ts";

parentPort?.on("message", (task: Task) => {
  void runSeed(task).then((report) => parentPort?.postMessage(report));
});
