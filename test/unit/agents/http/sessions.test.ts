// What the output stream of a session leaves behind. Every `docker exec` and Docker health check is a session.
import { getEventListeners } from "node:events";
import { expect, test, vi } from "vitest";
import { attachOutput } from "../../../../src/agents/http/sessions.ts";

test("a finished stream leaves no listener on its combined signal", async () => {
  const combine = vi.spyOn(AbortSignal, "any");
  const [exited, closed] = [new AbortController(), new AbortController()];
  const containers = { streams: () => ({ stdout: null, stderr: null }) };
  const exchange = {
    call: { attach_container_output: { container_id: { value: "c" } } },
    stream: () => ({ explainEndWith: vi.fn(), send: vi.fn(), close: vi.fn() }),
    closed: closed.signal,
  };
  const finished = attachOutput(
    { agent: { containers }, exitSignal: () => exited.signal } as never,
    exchange as never,
  );
  const listeners = () => getEventListeners(combine.mock.results[0]?.value, "abort");
  expect(listeners()).not.toEqual([]);
  closed.abort();
  await finished;
  expect(listeners()).toEqual([]);
});
