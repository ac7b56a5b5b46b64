// Measures latency in a real browser: the first page load, dragging the time slider, sorting and filtering.
import { setTimeout as pause } from "node:timers/promises";
import { type Browser, chromium, type Page, type Request } from "playwright-core";
import { assert } from "../../src/kernel/assert.ts";

export interface Measurement {
  readonly label: string;
  readonly values: readonly number[];
  /** Milliseconds if omitted. */
  readonly unit?: string;
  /** The target for the median. */
  readonly bound?: number;
}

const PAGE_LOADS = 5;
/** The delay between two keystrokes. */
const KEY_DELAY_MS = 100;
/** A drag takes half a second. */
const DRAG_STEPS = 10;
const DRAG_STEP_MS = 50;
/** Where each drag stops, as a fraction of the timeline. The first starts at the right end, the others where they are. */
const DRAG_TARGETS = [0.9, 0.5, 0.97, 0.1, 0.7, 0.3, 0.8, 0.6, 0.2, 0.4];
const SEARCH_TERMS = ["bench-123", "bench-456", "bench-789"];

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--disable-background-networking",
      "--disable-component-update",
    ],
  });
}

/** The first page starts the master's read replica. Its first drag starts as soon as the slider is enabled. */
export async function measureColdStart(browser: Browser, api: string): Promise<readonly Measurement[]> {
  const { page, ms, sliderMs } = await loadOverview(browser, api);
  const dragMs = await measureUpdate(page, drag(page, DRAG_TARGETS[0] ?? 0));
  await page.close();
  return [
    { label: "cold start: first view", values: [ms] },
    { label: "cold start: slider enabled", values: [sliderMs] },
    { label: "cold start: result of the first drag", values: [sliderMs + dragMs] },
  ];
}

/** Each load has an empty browser cache. */
export async function measureFirstView(browser: Browser, api: string): Promise<readonly Measurement[]> {
  const loads = await measureEach([...Array(PAGE_LOADS).keys()], async () => {
    const load = await loadOverview(browser, api);
    await load.page.close();
    return load;
  });
  const kilobytes = loads.map(({ scriptBytes }) => scriptBytes / 1_000);
  return [
    { label: "first view", values: loads.map(({ ms }) => ms), bound: 1_000 },
    { label: "compressed scripts of the overview", values: kilobytes, unit: "KB", bound: 300 },
  ];
}

export async function measureSlider(browser: Browser, api: string): Promise<readonly Measurement[]> {
  return await measureEach(Object.entries({ overview: "", "task list": "tasks" }), async ([name, path]) => {
    const page = await openPage(browser);
    await page.goto(`http://${api}/ui/${path}`);
    await page.locator("input[type=range]:enabled").waitFor();
    const times = await measureEach(DRAG_TARGETS, (fraction) => measureUpdate(page, drag(page, fraction)));
    await page.close();
    return { label: `${name} after dragging the time slider`, values: times, bound: 300 };
  });
}

export async function measureTaskList(browser: Browser, api: string): Promise<readonly Measurement[]> {
  const page = await openPage(browser);
  await page.goto(`http://${api}/ui/tasks`);
  await page.locator("tbody tr").first().waitFor();
  const [headers, filter] = [await page.locator("th button").all(), page.getByLabel("Search tasks")];
  const type = (term: string) =>
    filter.clear().then(() => filter.pressSequentially(term, { delay: KEY_DELAY_MS }));
  const sorted = await measureEach(headers, (header) => measureUpdate(page, header.click()));
  const filtered = await measureEach(SEARCH_TERMS, (term) => measureUpdate(page, type(term)));
  await page.close();
  return [
    { label: "task list sorted", values: sorted },
    { label: "task list filtered", values: filtered },
  ];
}

/** The page records the time of the last input, so that the delays of remote control are not measured. */
async function openPage(browser: Browser): Promise<Page> {
  const page = await browser.newPage();
  await page.addInitScript(`for (const type of ["input", "mouseup"])
    addEventListener(type, ({ timeStamp }) => { window.lastInputAt = timeStamp; }, true);`);
  return page;
}

async function measureEach<Item, Result>(
  items: readonly Item[],
  measure: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const item of items) results.push(await measure(item));
  return results;
}

/** The time until the overview shows the agent count, and the size of all its scripts, including the chart's. */
async function loadOverview(browser: Browser, api: string) {
  const page = await openPage(browser);
  const scripts: Request[] = [];
  page.on("request", (request) => request.resourceType() === "script" && scripts.push(request));
  const started = performance.now();
  await page.goto(`http://${api}/ui/`);
  await page.getByText("connected").first().waitFor();
  const ms = performance.now() - started;
  await page.locator("input[type=range]:enabled").waitFor();
  const sliderMs = performance.now() - started;
  const sizes = await Promise.all(scripts.map((request) => request.sizes()));
  const scriptBytes = sizes.reduce((sum, { responseBodySize }) => sum + responseBodySize, 0);
  return { page, ms, sliderMs, scriptBytes };
}

/** Resolves in the first frame in which no view of the page is outdated. The first frame starts the requests. */
const UNTIL_UPDATED = `(async () => {
  do await new Promise(requestAnimationFrame);
  while (document.querySelector("main").ariaBusy === "true");
  return performance.now() - lastInputAt;
})()`;

/** The time from the last input of the interaction until the page shows the result. */
async function measureUpdate(page: Page, interaction: Promise<void>): Promise<number> {
  await interaction;
  return await page.evaluate(UNTIL_UPDATED);
}

async function drag(page: Page, fraction: number): Promise<void> {
  const slider = page.getByRole("slider");
  const box = await slider.boundingBox();
  assert(box !== null, "the slider is visible");
  const { x, y, width, height } = box;
  const start: number = await page.evaluate(
    `(({ value, min, max }) => (value - min) / (max - min))(document.querySelector("input[type=range]"))`,
  );
  const moveTo = (part: number) => page.mouse.move(x + 1 + (width - 2) * part, y + height / 2);
  await moveTo(start);
  await page.mouse.down();
  for (let step = 1; step <= DRAG_STEPS; step++) {
    await pause(DRAG_STEP_MS);
    await moveTo(start + ((fraction - start) * step) / DRAG_STEPS);
  }
  await page.mouse.up();
}
