// The benchmark's task. When it is stopped, it changes 1% of its volume's file, so that only the last pass finds that.
import { randomBytes, randomInt } from "node:crypto";
import { fstatSync, openSync, writeFileSync, writeSync } from "node:fs";

const PAGE_BYTES = 8_192;

writeFileSync("data/started", `${Date.now()}`);
setInterval(() => undefined, 60_000);
process.once("SIGTERM", () => {
  const file = openSync("data/file", "r+");
  const pages = fstatSync(file).size / PAGE_BYTES;
  for (let i = 0; i < pages / 100; i++)
    writeSync(file, randomBytes(PAGE_BYTES), 0, PAGE_BYTES, randomInt(pages) * PAGE_BYTES);
  writeFileSync("data/stopped", `${Date.now()}`);
  process.exit(0);
});
