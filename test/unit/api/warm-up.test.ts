// The warm-up must exercise the real launch path, in both formats.
import { expect, it } from "vitest";
import { WARM_UP_TASKS_PER_CALL } from "../../../src/api/limits.ts";
import { WarmUp } from "../../../src/api/warm-up.ts";

it("each warm-up call launches all of its tasks", () => {
  const warmUp = new WarmUp();
  const launched = [1, 2, 3].map((round) => warmUp.launch(round));
  expect(launched).toEqual([1, 2, 3].map((calls) => calls * WARM_UP_TASKS_PER_CALL));
});
