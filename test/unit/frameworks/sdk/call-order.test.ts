// Which calls wait for the responses to earlier ones, with and without batches.
import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { CallOrder } from "../../../../src/frameworks/sdk/scheduler/call-order.ts";

function setUp(isBatched: boolean) {
  const order = new CallOrder(isBatched);
  const responders = new Map<string, () => void>();
  const call = (name: string) => () => new Promise<void>((resolve) => responders.set(name, resolve));
  const sentAfter = async (...responded: string[]) => {
    await setImmediate();
    for (const name of responded) responders.get(name)?.();
    await setImmediate();
    return [...responders.keys()].join(" ");
  };
  return { order, call, sentAfter };
}

it.each([
  [false, "accept"],
  [true, "accept request suppress revive"],
])("with batches: %s, a slow ACCEPT lets these through: %s", async (isBatched, sent) => {
  const { order, call, sentAfter } = setUp(isBatched);
  void order.send({ type: "ACCEPT", accept: { offer_ids: [] } }, call("accept"));
  void order.statement(call("request"));
  void order.serialize(call("suppress"));
  void order.afterFilterCalls(call("revive"));
  expect(await sentAfter()).toBe(sent);
});

it("sends one statement at a time, and no REVIVE waits for it", async () => {
  const { order, call, sentAfter } = setUp(true);
  void order.statement(call("first"));
  void order.statement(call("second"));
  void order.afterFilterCalls(call("revive"));
  expect(await sentAfter()).toBe("first revive");
  expect(await sentAfter("first")).toBe("first revive second");
});

it("sends an UPDATE_FRAMEWORK alone, also in batches", async () => {
  const { order, call, sentAfter } = setUp(true);
  void order.serialize(call("suppress"));
  void order.alone(call("update"));
  void order.afterFilterCalls(call("revive"));
  expect(await sentAfter()).toBe("suppress");
  expect(await sentAfter("suppress")).toBe("suppress update");
  expect(await sentAfter("update")).toBe("suppress update revive");
});
