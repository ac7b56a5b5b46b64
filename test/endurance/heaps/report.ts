// The table and the verdict of a measurement.
import type { Growth } from "./growth.ts";

/** A daemon that has exited or restarted has no series, and must not pass for that reason. */
const EXPECTED_THREADS = {
  master: 3,
  "raft thread": 3,
  "dns thread": 3,
  "history thread": 1,
  services: 3,
  "host/published-ports/port-proxy": 3,
  agent: 1,
  "host/dns/dns-relay": 1,
  ingress: 1,
  "kubernetes-executor control-plane": 1,
  "kubernetes-executor node": 1,
};
const COLUMNS = ["early", "middle", "late", "bytes/task", "external", "allocated", "RSS"];

export function complaintsAbout(growths: readonly Growth[]): readonly string[] {
  const leaks = growths
    .filter(({ isLeaking }) => isLeaking)
    .map(({ thread, bytesPerTask }) => `${thread} leaks ${bytesPerTask} bytes per task`);
  const missing = Object.entries(EXPECTED_THREADS).flatMap(([name, count]) => {
    const found = growths.filter(({ thread }) => thread.includes(` ${name} (`)).length;
    return found < count ? [`${name}: only ${found} of ${count} ran throughout the measurement`] : [];
  });
  return [...leaks, ...missing];
}

export function tableOf(growths: readonly Growth[]): readonly string[] {
  const mebibytes = (bytes: number) => (bytes / 2 ** 20).toFixed(2);
  const row = (name: string, cells: readonly string[]) =>
    name.padEnd(48) + cells.map((cell) => cell.padStart(11)).join("");
  const rows = growths.map(({ thread, floors, bytesPerTask, last: { external, allocated, rss } }) =>
    row(thread, [
      ...floors.map(mebibytes),
      String(bytesPerTask),
      ...[external, allocated, rss].map(mebibytes),
    ]),
  );
  return [row("live memory in MiB", COLUMNS), ...rows.sort()];
}
