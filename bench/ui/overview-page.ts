// Simulates an open overview page without a browser. It subscribes to change notifications and refetches the affected
// views, with the limits of web/src/api/refetch-limiter.ts.
import { type ChangeNotification, type Get, subscribeToChanges } from "./notifications.ts";

/** Each view with the parts of the cluster state that it depends on. */
const VIEWS = {
  overview: ["cluster", "agents", "frameworks", "tasks", "offers"],
  "waiting?limit=5": ["agents", "frameworks", "tasks", "offers", "stores"],
  "frameworks?sort=cpus&desc=true&limit=6": ["frameworks", "tasks", "offers"],
  "timeline?limit=8": ["marks"],
  "marks?limit=200": ["marks"],
};
const BURST_MAX = 3;
const WINDOW_MS = 3_000;
const DUTY_CYCLE_MAX = 0.2;

function createViewClient(
  [path, dependencies]: readonly [string, readonly string[]],
  get: Get,
  onResponse: () => void,
): (notification: ChangeNotification) => Promise<void> {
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
    await (await get(`/tepui/v1/history/${path}`, { headers })).arrayBuffer();
    const ended = performance.now();
    idleUntil = ended + ((ended - now) * (1 - DUTY_CYCLE_MAX)) / DUTY_CYCLE_MAX;
    isFetching = false;
    onResponse();
  };
}

/** Resolves when the master ends the stream of notifications, and rejects when a request fails. */
export function openOverviewPage(get: Get, onResponse: () => void): Promise<void> {
  const views = Object.entries(VIEWS).map((view) => createViewClient(view, get, onResponse));
  const closing = new AbortController();
  return new Promise<void>((resolve, reject) => {
    subscribeToChanges(get, closing.signal, (notification) =>
      Promise.all(views.map((refetch) => refetch(notification))).catch(reject),
    ).then(resolve, reject);
  }).finally(() => closing.abort());
}
