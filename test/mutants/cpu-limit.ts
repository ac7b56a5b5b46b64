// Ends this process when a trial has used its CPU time. Only another thread can interrupt a synchronous loop, and a
// timeout cannot tell such a loop from a busy machine.
import { Worker } from "node:worker_threads";

const WATCHDOG = `setInterval(() => {
  const { user, system } = process.cpuUsage();
  const [deadlineMs] = process.getBuiltinModule("node:worker_threads").workerData;
  if ((user + system) / 1000 > deadlineMs) process.kill(process.pid, "SIGKILL");
}, 500)`;

export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Returns a function that sets the remaining CPU time. */
export function startCpuLimit(): (ms: number) => void {
  const deadline = new Float64Array(new SharedArrayBuffer(8)).fill(Number.POSITIVE_INFINITY);
  new Worker(WATCHDOG, { eval: true, workerData: deadline, execArgv: [] }).unref();
  return (ms) => deadline.fill(cpuMs() + ms);
}
