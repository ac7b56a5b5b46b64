// A busy master accepts its waiting connections without a step of other work for each.
import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { yieldingClock } from "../../../../src/host/node/yielding-clock.ts";
import { AcceptBursts } from "../../../../src/http/connections/accept-bursts.ts";
import { ACCEPT_BURST_MS_MAX, ACCEPT_BURST_TURNS_MIN } from "../../../../src/http/connections/limits.ts";
import { createHttpServer } from "../../../../src/http/server.ts";

test("a hundred connections wait for only a few steps", async () => {
  const server = createHttpServer({}, () => undefined);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const sockets = Array.from({ length: 100 }, () => connect(port, "127.0.0.1"));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  let [accepted, steps] = [0, 0];
  server.on("connection", () => accepted++);
  for (; accepted < sockets.length; steps++)
    await new Promise<void>((resolve) => yieldingClock.after(0, resolve));
  expect(steps).toBeLessThan(25);
});

test("endless connections delay other work for a bounded time, and keep its order", async () => {
  let now = 0;
  const bursts = new AcceptBursts(() => now);
  const done: number[] = [];
  for (; now < ACCEPT_BURST_MS_MAX + 3; now++) {
    bursts.onAccept();
    const at = now;
    if (at < 3) bursts.defer(() => done.push(at));
    if (at < ACCEPT_BURST_MS_MAX) expect(done).toEqual([]);
    await setImmediate();
  }
  expect(done).toEqual([0, 1, 2]);
});

test("steps that each outlast a burst do not limit the master to one connection per step", async () => {
  let [now, steps] = [0, 0];
  const bursts = new AcceptBursts(() => now);
  const step = () => {
    now += 2 * ACCEPT_BURST_MS_MAX;
    if (++steps < 50) bursts.defer(step);
  };
  bursts.defer(step);
  for (let accepted = 0; accepted < 50; accepted++) {
    bursts.onAccept();
    await setImmediate();
  }
  expect(steps).toBe(1);
});

test("turns whose input outlasts a burst do not limit the master to two connections per step", async () => {
  let [now, steps] = [0, 0];
  const bursts = new AcceptBursts(() => now);
  const step = () => ++steps < 50 && bursts.defer(step);
  bursts.defer(step);
  for (let accepted = 0; accepted < 3 * ACCEPT_BURST_TURNS_MIN; accepted++) {
    bursts.onAccept();
    now += 2 * ACCEPT_BURST_MS_MAX;
    await setImmediate();
  }
  expect(steps).toBeOneOf([3, 4]);
});

test("a canceled action does not run", async () => {
  const action = vi.fn();
  yieldingClock.after(0, action).cancel();
  await new Promise<void>((resolve) => yieldingClock.after(0, resolve));
  expect(action).not.toHaveBeenCalled();
});
