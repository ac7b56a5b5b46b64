// Simulates open overview pages without a browser, in a separate process. Each page subscribes to change notifications
// and refetches the affected views, with the limits of web/src/api/refetch-limiter.ts.
// Arguments: the master's host:port, and the number of pages.
import { type ChangeNotification, subscribeToChanges } from "./notifications.ts";

const [api = "", count = "50"] = process.argv.slice(2);
/** Each view with the parts of the cluster state that it depends on. */
const VIEWS = {
  overview: ["cluster", "agents", "frameworks", "tasks", "offers"],
  waiting: ["agents", "frameworks", "tasks", "offers", "stores"],
  "frameworks?sort=cpus&desc=true&limit=6": ["frameworks", "tasks", "offers"],
  "timeline?limit=8": ["marks"],
  "marks?limit=200": ["marks"],
};
const BURST_MAX = 3;
const WINDOW_MS = 3_000;
const DUTY_CYCLE_MAX = 0.2;

let responses = 0;

function createViewClient([path, dependencies]: readonly [string, readonly string[]]): (
  notification: ChangeNotification,
) => Promise<void> {
  let startTimes: number[] = [];
  let idleUntil = 0;
  let isFetching = false;
  return async ({ index = 0, touched = [] }) => {
    const now = performance.now();
    startTimes = startTimes.filter((at) => at > now - WINDOW_MS);
    if (isFetching || now < idleUntil || startTimes.length >= BURST_MAX) return;
    if (!touched.some((part) => dependencies.includes(part))) return;
    isFetching = true;
    startTimes.push(now);
    const headers = { "Tepui-As-Of": String(index) };
    await (await fetch(`http://${api}/tepui/v1/history/${path}`, { headers })).arrayBuffer();
    const ended = performance.now();
    idleUntil = ended + ((ended - now) * (1 - DUTY_CYCLE_MAX)) / DUTY_CYCLE_MAX;
    isFetching = false;
    responses += 1;
  };
}

const started = performance.now();
for (let i = 0; i < Number(count); i++) {
  const views = Object.entries(VIEWS).map(createViewClient);
  void subscribeToChanges(api, new AbortController().signal, (notification) =>
    Promise.all(views.map((refetch) => refetch(notification))),
  );
}
process.on("message", () => {
  const seconds = (performance.now() - started) / 1_000;
  process.send?.(`${(responses / seconds).toFixed(0)} responses/s`, () => process.exit());
});
process.send?.("started");
