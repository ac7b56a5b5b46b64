// The limit on the agents that a sample of offers names.
import { expect, test } from "vitest";
import { asId, asMillis, type RoleName } from "../../../src/kernel/ids.ts";
import { OfferSamples } from "../../../src/state/scheduling/samples.ts";

function isSampled(count: number): boolean {
  const samples = new OfferSamples();
  const role = asId<RoleName>("web");
  const agentIds = Array.from({ length: count }, (_, number) => `agent-${number}`);
  samples.onRevive(asId("f"), [role], [{ role, agentsPerZone: 1, cpus: 1, mem: 1, agentIds }], asMillis(0));
  return (
    samples.options({ allocator: { frameworks: new Map() } } as never, asMillis(0)).sampler !== undefined
  );
}

test("a role that names more than 1,000 agents gets all offers", () => {
  expect([isSampled(1_000), isSampled(1_001)]).toEqual([true, false]);
});
