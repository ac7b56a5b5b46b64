// Simulates open overview pages in a separate process.
// Arguments: the master's host:port, and the number of pages.
import { getFrom } from "./notifications.ts";
import { openOverviewPage } from "./overview-page.ts";

const [api = "", count = "50"] = process.argv.slice(2);
let responses = 0;
const started = performance.now();
for (let i = 0; i < Number(count); i++) void openOverviewPage(getFrom(api), () => responses++);
process.on("message", () => {
  const seconds = (performance.now() - started) / 1_000;
  process.send?.(`${(responses / seconds).toFixed(0)} responses/s`, () => process.exit());
});
process.send?.("started");
