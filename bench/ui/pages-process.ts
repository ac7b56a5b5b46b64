// Simulates open overview pages without a browser, in a separate process. Each page subscribes to change notifications
// and refetches the affected views, with the limits of web/src/api/refetch-limiter.ts.
// Arguments: the master's host:port, and the number of pages.
import { type News, newsOf } from "./news.ts";

const [api = "", count = "50"] = process.argv.slice(2);
/** Each view with the parts of the cluster state that it depends on. */
const VIEWS = {
  overview: ["cluster", "agents", "frameworks", "tasks", "offers"],
  waiting: ["agents", "frameworks", "tasks", "offers", "stores"],
  "frameworks?sort=cpus&desc=true&limit=6": ["frameworks", "tasks", "offers"],
  "marks?limit=100&newest=true": ["marks"],
  "marks?limit=200": ["marks"],
};
const ASKED_AT_ONCE_MAX = 3;
const ASKED_WITHIN_MS = 3_000;
const WORK_PART = 0.2;

let answers = 0;

function view([path, shown]: readonly [string, readonly string[]]): (news: News) => Promise<void> {
  let asked: number[] = [];
  let restUntil = 0;
  let isAsking = false;
  return async ({ index = 0, touched = [] }) => {
    const now = performance.now();
    asked = asked.filter((at) => at > now - ASKED_WITHIN_MS);
    if (isAsking || now < restUntil || asked.length >= ASKED_AT_ONCE_MAX) return;
    if (!touched.some((part) => shown.includes(part))) return;
    isAsking = true;
    asked.push(now);
    const headers = { "Tepui-As-Of": String(index) };
    await (await fetch(`http://${api}/tepui/v1/history/${path}`, { headers })).arrayBuffer();
    const ended = performance.now();
    restUntil = ended + ((ended - now) * (1 - WORK_PART)) / WORK_PART;
    isAsking = false;
    answers += 1;
  };
}

const started = performance.now();
for (let i = 0; i < Number(count); i++) {
  const views = Object.entries(VIEWS).map(view);
  void newsOf(api, new AbortController().signal, (news) => Promise.all(views.map((ask) => ask(news))));
}
process.on("message", () => {
  const seconds = (performance.now() - started) / 1_000;
  process.send?.(`${(answers / seconds).toFixed(0)} responses/s`, () => process.exit());
});
process.send?.("begun");
