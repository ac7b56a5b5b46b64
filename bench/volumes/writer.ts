// The benchmark's task. It writes to its volume's file all the time, as a database does. When it is stopped, it changes 1%
// of the file, so that only the last pass finds that.
import { randomBytes, randomInt } from "node:crypto";
import { closeSync, existsSync, fstatSync, openSync, writeFileSync, writeSync } from "node:fs";

const PAGE_BYTES = 8_192;
const WRITE_INTERVAL_MS = 100;

function writePages(count: (pages: number) => number): void {
  if (!existsSync("data/file")) return;
  const file = openSync("data/file", "r+");
  const pages = fstatSync(file).size / PAGE_BYTES;
  for (let i = 0; i < count(pages); i++)
    writeSync(file, randomBytes(PAGE_BYTES), 0, PAGE_BYTES, randomInt(pages) * PAGE_BYTES);
  closeSync(file);
}

writeFileSync("data/started", `${Date.now()}`);
setInterval(() => writePages(() => 1), WRITE_INTERVAL_MS);
process.once("SIGTERM", () => {
  writePages((pages) => pages / 100);
  writeFileSync("data/stopped", `${Date.now()}`);
  process.exit(0);
});
