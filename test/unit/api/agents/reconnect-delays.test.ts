// The delays that stagger the agents' reconnection after a failover.
import { expect, test } from "vitest";
import { ReconnectDelays } from "../../../../src/api/agents/reconnect-delays.ts";

const AGENTS = 50_000;

test("200 agents reconnect at once and the others at 8,000 per second, however many have reregistered", () => {
  const delays = new ReconnectDelays();
  const growing = Array.from({ length: AGENTS }, (_, i) => delays.next(i + 1));
  expect(growing.filter((ms) => ms < 800)).toEqual(Array(200).fill(0));
  expect(growing.filter((ms) => ms >= 2_000 && ms < 3_000)).toHaveLength(8_000);
  expect(growing.at(-1)).toBe(7_024);
  const reregistered = growing.map(() => delays.next(AGENTS));
  expect(reregistered.join()).toBe(growing.join());
});
