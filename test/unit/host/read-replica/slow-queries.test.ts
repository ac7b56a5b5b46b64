// A slow history query reports its progress, and continues for as long as its client retries.
import { expect, test, vi } from "vitest";
import {
  ABANDONED_MS,
  FIRST_WAIT_MS,
  RETRY_WAIT_MS,
  SlowQueries,
} from "../../../../src/host/read-replica/slow-queries.ts";

/** A search that goes back by one entry per second. */
function start(entries: number) {
  vi.useFakeTimers();
  const queries = new SlowQueries(() => null);
  const searched: number[] = [];
  const request = async (waitMs: number, isActive = () => true) => {
    const response = queries.run("key", isActive, async ({ onProgress }) => {
      for (let index = entries; index > 0; index--) {
        onProgress(index);
        searched.push(index);
        await new Promise((resolve) => setTimeout(resolve, 1_001));
      }
      return { status: 200, value: {} };
    });
    await vi.advanceTimersByTimeAsync(waitMs);
    return await response;
  };
  return { request, searched };
}

test("retries get the progress and then the result of one search", async () => {
  const { request, searched } = start(20);
  expect(await request(FIRST_WAIT_MS)).toEqual({
    status: 503,
    value: "The log is still being read, now at entry 6",
    errorCode: "history-loading",
  });
  expect((await request(RETRY_WAIT_MS)).value).toContain("entry 3");
  expect((await request(RETRY_WAIT_MS)).status).toBe(200);
  expect(searched).toHaveLength(20);
});

test("a search ends when its client stops retrying", async () => {
  const { request, searched } = start(100);
  await request(100_000);
  expect(searched).toHaveLength((FIRST_WAIT_MS + ABANDONED_MS) / 1_000);
});

test("a search ends when its client disconnects", async () => {
  const { request, searched } = start(100);
  expect((await request(100_000, () => searched.length < 2)).value).toContain("canceled");
  expect(searched).toHaveLength(2);
});
