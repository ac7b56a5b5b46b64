// Writes a CPU profile of each thread for each phase. `--cpu-prof` would write none for a leader that is killed.
// The query of this module's URL names a file, which holds the path prefix of the current phase's profiles.
import { readFileSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { hostname } from "node:os";
import { threadId } from "node:worker_threads";

const POLL_MS = 250;
const SAMPLE_MICROS = 10_000;
const file = new URL(import.meta.url).searchParams.get("phase") ?? "";
const argv = readFileSync("/proc/self/cmdline", "utf8").split("\0");
const daemon = argv.find((word) => ["master", "services", "agent"].includes(word));
const session = new Session();
let prefix = "";

function followPhase(): void {
  const [ended, next] = [prefix, readFileSync(file, "utf8")];
  if (next === ended) return;
  prefix = next;
  if (ended !== "")
    session.post("Profiler.stop", (_error, { profile }) =>
      writeFileSync(`${ended}.${daemon}.${hostname()}.${threadId}.cpuprofile`, JSON.stringify(profile)),
    );
  if (next !== "") session.post("Profiler.start");
}

if (daemon !== undefined) {
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.setSamplingInterval", { interval: SAMPLE_MICROS });
  setInterval(followPhase, POLL_MS).unref();
}
