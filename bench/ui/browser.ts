// Measures latency in a real browser: the first page load, sorting, filtering and dragging the time slider.
import { setTimeout as pause } from "node:timers/promises";
import { type Browser, chromium, type Page } from "playwright-core";
import { assert } from "../../src/kernel/assert.ts";

const PAGE_LOADS = 5;
/** The delay between two keystrokes or pointer moves. */
const INPUT_DELAY_MS = 100;
const DRAG_STEPS = 25;
/** Where each drag stops, as a fraction of the timeline. Every drag starts at the right end. */
const DRAG_TARGETS = [0.7, 0.4, 0.1];
const SEARCH_TERMS = ["bench-123", "bench-456", "bench-789"];

/** Returns the latencies in milliseconds, by interaction. */
export async function measureBrowserLatency(api: string): Promise<ReadonlyMap<string, readonly number[]>> {
  const browser = await chromium.launch({
    executablePath: "/usr/bin/chromium",
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--disable-background-networking",
      "--disable-component-update",
    ],
  });
  try {
    const pageLoads = await measureEach([...Array(PAGE_LOADS).keys()], () => measurePageLoad(browser, api));
    const page = await browser.newPage();
    await page.goto(`http://${api}/ui/tasks`);
    await page.locator("tbody tr").first().waitFor();
    const [headers, filter] = [await page.locator("th button").all(), page.getByLabel("Search tasks")];
    const type = (term: string) =>
      filter.clear().then(() => filter.pressSequentially(term, { delay: INPUT_DELAY_MS }));
    return new Map([
      ["first view", pageLoads],
      ["tasks sorted", await measureEach(headers, (header) => measureUpdate(page, header.click()))],
      ["tasks filtered", await measureEach(SEARCH_TERMS, (term) => measureUpdate(page, type(term)))],
      [
        "slider dragged",
        await measureEach(DRAG_TARGETS, (fraction) => measureUpdate(page, drag(page, fraction))),
      ],
    ]);
  } finally {
    await browser.close();
  }
}

async function measureEach<Item>(
  items: readonly Item[],
  measure: (item: Item) => Promise<number>,
): Promise<readonly number[]> {
  const latency: number[] = [];
  for (const item of items) latency.push(await measure(item));
  return latency;
}

/** The time until the overview shows the agent count. */
async function measurePageLoad(browser: Browser, api: string): Promise<number> {
  const page = await browser.newPage();
  const started = performance.now();
  await page.goto(`http://${api}/ui/`);
  await page.getByText("connected").first().waitFor();
  const latency = performance.now() - started;
  await page.close();
  return latency;
}

/** The time from the end of the interaction until the page shows the result. */
async function measureUpdate(page: Page, interaction: Promise<void>): Promise<number> {
  await interaction;
  const started = performance.now();
  // Waits one frame, so that the page has started its request.
  await page.evaluate("new Promise(requestAnimationFrame)");
  while ((await page.locator("main").getAttribute("aria-busy")) === "true") await pause(5);
  return performance.now() - started;
}

async function drag(page: Page, fraction: number): Promise<void> {
  const box = await page.getByRole("slider").boundingBox();
  assert(box !== null, "the slider is visible");
  const { x, y, width, height } = box;
  await page.mouse.move(x + width - 1, y + height / 2);
  await page.mouse.down();
  for (let step = 1; step <= DRAG_STEPS; step++) {
    await pause(INPUT_DELAY_MS);
    await page.mouse.move(x + width * (1 - ((1 - fraction) * step) / DRAG_STEPS), y + height / 2);
  }
  await page.mouse.up();
}
