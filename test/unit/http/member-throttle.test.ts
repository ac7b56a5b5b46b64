// The limits requests and streams of namespaces, on one server.
import { EventEmitter } from "node:events";
import type { ServerResponse } from "node:http";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { DEFAULT_WORKLOAD_POLICY, type NamespaceMaxima } from "../../../src/access/workload-policy.ts";
import { THROTTLE_POLL_MS, THROTTLE_WAIT_MS_MAX } from "../../../src/contract/limits.ts";
import { MemberThrottle } from "../../../src/http/member-throttle.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp(max: NamespaceMaxima) {
  const throttle = new MemberThrottle({
    clock: { monotonicMs: () => Date.now(), after: (delayMs, action) => setTimeout(action, delayMs) },
    policyOf: () => ({ ...DEFAULT_WORKLOAD_POLICY, max }),
  });
  return (namespaces: string, { role = "member", socket = new EventEmitter() } = {}) => {
    const response = Object.assign(new EventEmitter(), { req: { socket } });
    const memberships = namespaces.split(",").map((namespace) => ({ namespace }));
    return {
      socket,
      response,
      verdict: throttle.admit({ role, memberships }, response as unknown as ServerResponse),
    };
  };
}

test("a burst passes, further requests wait, and the rest are refused, for that team alone", async () => {
  const send = setUp({ requests: 1 });
  const verdicts = Array.from({ length: 13 }, () => send("shop").verdict);
  const [waits, refusal] = [
    expect.any(Promise),
    expect.stringContaining("'shop' has reached its limit requests (1 per second)"),
  ];
  expect(verdicts).toEqual([...Array(10).fill(null), waits, waits, refusal]);
  for (const other of [send("bank"), send("bank,shop"), send("shop", { role: "admin" })])
    expect(other.verdict).toBeNull();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(await verdicts[11]).toBeNull();
  expect(send("shop").verdict).toBeNull();
});

test("a request waits for a stream to end, and a pipeline counts as one stream", async () => {
  const send = setUp({ streams: 2 });
  const [first, second] = [send("shop"), send("shop")];
  expect([send("shop", { socket: first.socket }).verdict, send("bank").verdict]).toEqual([null, null]);
  first.response.emit("close");
  const refused = send("shop");
  await vi.advanceTimersByTimeAsync(THROTTLE_WAIT_MS_MAX);
  expect(await refused.verdict).toContain("limit streams (2 per server)");

  const waiting = [send("shop"), send("shop")];
  first.socket.emit("close");
  second.response.emit("close");
  await vi.advanceTimersByTimeAsync(THROTTLE_POLL_MS);
  expect(await Promise.all(waiting.map(({ verdict }) => verdict))).toEqual([null, null]);
  expect(second.socket.listenerCount("close")).toBe(0);
});
