import { expect, test } from "vitest";
import { startAccessGuard } from "../../../../../src/frameworks/kubernetes/control-plane/access-guard.ts";
import {
  GUARD_CONFIRMED_MS,
  GUARD_WAIT_MS,
} from "../../../../../src/frameworks/kubernetes/control-plane/limits.ts";

test("the guard waits through a failover, denies during an outage, and never allows", async ({
  onTestFinished,
}) => {
  let [now, connectedFrom, probes] = [0, 0, 0];
  const after = (delayMs: number, action: () => void) => {
    now += delayMs;
    queueMicrotask(action);
    return { cancel: () => undefined };
  };
  const guard = await startAccessGuard({ monotonicMs: () => now, wallMs: () => now, after }, async () => {
    probes++;
    return now >= connectedFrom;
  });
  onTestFinished(() => guard.close());
  const review = async () =>
    JSON.parse(await (await fetch(`http://127.0.0.1:${guard.port}`, { method: "POST", body: "{}" })).text())
      .status;

  expect([await review(), await review()]).toEqual([{ allowed: false }, { allowed: false }]);
  expect(probes).toBe(1);
  now += GUARD_CONFIRMED_MS;
  connectedFrom = now + 1.5 * GUARD_WAIT_MS;
  expect(await review()).toMatchObject({ allowed: false, denied: true });
  expect(await review()).toEqual({ allowed: false });
  expect(now).toBeGreaterThanOrEqual(connectedFrom);
});
