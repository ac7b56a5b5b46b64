// The master's responses during and just after an election.
import { expect, test, vi } from "vitest";
import { ReturningAgents } from "../../../src/api/agents/returning-agents.ts";
import { FakeAgent } from "./support/fake-agent.ts";
import { startApi } from "./support/fixture.ts";

test("a 503 says whether the write may have taken effect", async () => {
  const { master, port } = await startApi();
  const codeOfWrite = async () => {
    const response = await fetch(`http://127.0.0.1:${port}/weights`, {
      method: "PUT",
      body: '[{"role":"a","weight":2}]',
    });
    expect(response.status).toBe(503);
    return response.headers.get("Tepui-Error-Code");
  };
  master.nextOutcome = { kind: "unknown" };
  expect(await codeOfWrite()).toBe("outcome-unknown");
  master.loseLeadership(null);
  expect(await codeOfWrite()).toBe("no-leader");
  master.recover();
  expect(await codeOfWrite()).toBe("no-leader");
});

test.each([
  ["the agent returns", 1_400],
  ["the leadership is lost", 1_200],
  ["the timeout", 3_000],
])("a new leader holds a request that needs an agent until %s", async (event, waitMs) => {
  const { master, clock, port } = await startApi();
  const agent = new FakeAgent(port);
  agent.register();
  await agent.nextOf("registered");
  const connected = structuredClone(master.state().agents);
  master.loseLeadership(null);
  master.winLeadership();
  const isLeading = vi.fn(() => true);
  const returning = new ReturningAgents({ master, clock, isLeading });
  returning.onLeading();
  expect(returning.waitBefore("GET /tepui/v1/volumes")).toBeUndefined();
  const startMs = clock.monotonicMs();
  const waited = returning.waitBefore("POST /tepui/v1/volumes")?.then(() => clock.monotonicMs() - startMs);
  for (let ms = 0; ms < 4_000; ms += 200) {
    if (ms === 1_000 && event === "the agent returns")
      vi.spyOn(master, "state").mockReturnValue({ ...master.state(), agents: connected });
    if (ms === 1_000 && event === "the leadership is lost") isLeading.mockReturnValue(false);
    clock.advance(200);
    await new Promise(setImmediate);
  }
  expect(await waited).toBe(waitMs);
  expect(returning.waitBefore("POST /tepui/v1/volumes")).toBeUndefined();
});
