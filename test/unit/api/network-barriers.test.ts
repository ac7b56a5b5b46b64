// Waiting for an agent to apply changes of the cluster network.
import { expect, test } from "vitest";
import { Barriers } from "../../../src/api/network/barriers.ts";

test("a barrier waits for its confirmation, and an agent that missed one is skipped until it catches up", async () => {
  const [sent, timeouts, passed]: [number[], (() => void)[], string[]] = [[], [], []];
  const after = (_: number, action: () => void) => {
    timeouts.push(action);
    return { cancel: () => undefined };
  };
  const barriers = new Barriers((barrier) => sent.push(barrier), { after });
  const pass = (name: string) => barriers.pass().then(() => passed.push(name));
  const [first, second] = [pass("first"), pass("second")];
  barriers.confirm(1);
  await first;
  expect(passed).toEqual(["first"]);
  timeouts[1]?.();
  await second;
  await pass("skipped");
  barriers.confirm(2);
  void pass("awaited");
  expect(sent).toEqual([1, 2, 3]);
});
