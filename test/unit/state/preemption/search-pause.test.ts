import { expect, test } from "vitest";
import { asMillis } from "../../../../src/kernel/ids.ts";
import { SEARCH_WORK_PER_PAUSE_MS } from "../../../../src/state/scheduling/limits.ts";
import { nextSearchAt } from "../../../../src/state/scheduling/schedule.ts";

test("searches repeat at aligned times, which never shorten the pause of a costly one", () => {
  expect(nextSearchAt(asMillis(1_150), 1)).toBe(1_200);
  expect(nextSearchAt(asMillis(1_000), 390 * SEARCH_WORK_PER_PAUSE_MS)).toBe(1_400);
});
