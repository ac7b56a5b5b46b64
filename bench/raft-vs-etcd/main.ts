// Compares Tepui with etcd on this machine: three members each, the same disk, fsync on. See
// docs/reference/performance.md.
import { ensurePrograms } from "../../test/support/programs.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { createAttempts } from "./attempts.ts";
import { createCleanup } from "./cleanup.ts";
import { etcdName } from "./etcd-cluster.ts";
import { EQUAL_TIMERS, etcdFailovers, tepuiFailovers } from "./failover.ts";
import { failoverTable, writesTable } from "./tables.ts";
import { measureWrites } from "./writes.ts";

const options = parseOptions("Compares Tepui's 1 KB writes and its failover with etcd's.", {
  only: ["", "parts to run, separated by commas: writes, failover"],
  rounds: [3, "new clusters of each system for the writes"],
  seconds: [4, "duration of each measurement"],
  kills: [7, "leaders of each system to kill, and as many to freeze"],
});
const parts = selectParts(options.only, ["writes", "failover"]);
const cleanup = createCleanup();
const attempts = createAttempts(cleanup, console.error);
let isEnding = false;

async function measure(): Promise<void> {
  await ensurePrograms(["etcd", "etcdctl"]);
  const peer = await etcdName();
  if (parts.has("writes")) report(writesTable(await measureWrites(options, cleanup, attempts), peer));
  if (!parts.has("failover")) return;
  console.error("failover");
  const etcdDefault = await attempts.run(() => etcdFailovers(options.kills, [], cleanup));
  const etcd = await attempts.run(() => etcdFailovers(options.kills, EQUAL_TIMERS, cleanup));
  const tepui = await attempts.run(() => tepuiFailovers(options.kills, cleanup));
  report(failoverTable({ tepui, etcd, etcdDefault }));
}

async function end(code: number): Promise<void> {
  if (isEnding) return;
  isEnding = true;
  await cleanup.run();
  process.exit(code);
}

function abort(reason: unknown): void {
  if (!isEnding) console.error(reason);
  void end(1);
}

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, abort);
process.on("uncaughtException", (error) => {
  if (!attempts.handleError(error)) abort(error);
});
await measure().then(() => end(0), abort);
