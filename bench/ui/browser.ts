// Measures latency in a real browser: the first page load, sorting, filtering and dragging the time slider.
import { setTimeout as pause } from "node:timers/promises";
import { type Browser, chromium, type Page } from "playwright-core";
import { assert } from "../../src/kernel/assert.ts";

const VIEWS = 5;
/** The delay between two keystrokes or pointer moves. */
const HAND_MS = 100;
const DRAG_STEPS = 25;
/** Where each drag stops, as a fraction of the timeline. Every drag starts at the right end. */
const DRAGS_TO = [0.7, 0.4, 0.1];
const WORDS = ["bench-123", "bench-456", "bench-789"];

/** Returns the latencies in milliseconds, by interaction. */
export async function inBrowser(api: string): Promise<ReadonlyMap<string, readonly number[]>> {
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
    const views = await inTurn([...Array(VIEWS).keys()], () => firstView(browser, api));
    const page = await browser.newPage();
    await page.goto(`http://${api}/ui/tasks`);
    await page.locator("tbody tr").first().waitFor();
    const [titles, filter] = [await page.locator("th button").all(), page.getByLabel("Search tasks")];
    const type = (word: string) =>
      filter.clear().then(() => filter.pressSequentially(word, { delay: HAND_MS }));
    return new Map([
      ["first view", views],
      ["tasks sorted", await inTurn(titles, (title) => after(page, title.click()))],
      ["tasks filtered", await inTurn(WORDS, (word) => after(page, type(word)))],
      ["slider dragged", await inTurn(DRAGS_TO, (part) => after(page, drag(page, part)))],
    ]);
  } finally {
    await browser.close();
  }
}

async function inTurn<Each>(
  all: readonly Each[],
  time: (each: Each) => Promise<number>,
): Promise<readonly number[]> {
  const took: number[] = [];
  for (const each of all) took.push(await time(each));
  return took;
}

/** The time until the overview shows the agent count. */
async function firstView(browser: Browser, api: string): Promise<number> {
  const page = await browser.newPage();
  const started = performance.now();
  await page.goto(`http://${api}/ui/`);
  await page.getByText("connected").first().waitFor();
  const took = performance.now() - started;
  await page.close();
  return took;
}

/** The time from the end of the interaction until the page shows the result. */
async function after(page: Page, done: Promise<void>): Promise<number> {
  await done;
  const started = performance.now();
  // Waits one frame, so that the page has started its request.
  await page.evaluate("new Promise(requestAnimationFrame)");
  while ((await page.locator("main").getAttribute("aria-busy")) === "true") await pause(5);
  return performance.now() - started;
}

async function drag(page: Page, part: number): Promise<void> {
  const box = await page.getByRole("slider").boundingBox();
  assert(box !== null, "the slider is visible");
  const { x, y, width, height } = box;
  await page.mouse.move(x + width - 1, y + height / 2);
  await page.mouse.down();
  for (let step = 1; step <= DRAG_STEPS; step++) {
    await pause(HAND_MS);
    await page.mouse.move(x + width * (1 - ((1 - part) * step) / DRAG_STEPS), y + height / 2);
  }
  await page.mouse.up();
}
