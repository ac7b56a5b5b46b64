// Loaded with `node --import`: lets a test shift the wall clock of a running process. The file named in the URL's query
// holds the offset in milliseconds. Timers and monotonic clocks are unaffected, as when an operator corrects the system
// time.
import { readFileSync } from "node:fs";

const control = new URL(import.meta.url).searchParams.get("ahead") ?? "";
const realNow = Date.now;
let ahead = 0;

function readOffset() {
  try {
    ahead = Number(readFileSync(control, "utf8"));
  } catch {
    // The test is writing the file.
  }
}

readOffset();
setInterval(readOffset, 20).unref();
Date.now = () => realNow() + ahead;
