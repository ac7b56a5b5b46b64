// The removal of the writable layers that removed containers have left on agents.

import { getEventListeners } from "node:events";
import { expect, test, vi } from "vitest";
import type { Leftover } from "../../../../../src/frameworks/docker/core/model.ts";
import { forgetLeftover } from "../../../../../src/frameworks/docker/core/removal.ts";
import { leftoverEntry } from "../../../../../src/frameworks/docker/core/store-entries.ts";
import { LAYER_REMOVAL_RETRY_MS } from "../../../../../src/frameworks/docker/lifecycle/limits.ts";
import { OrphanedLayers } from "../../../../../src/frameworks/docker/lifecycle/orphaned-layers.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";

function setUp() {
  const [clock, abort, debug, request] = [new VirtualClock(), new AbortController(), vi.fn(), vi.fn()];
  const leftovers = new Map<string, Leftover>();
  const step = { state: { leftovers, reconciler: { request } }, writes: [] };
  const json = vi.fn(async (_address: string, _request: { query: { layer: string } }) => undefined);
  const agents = { find: async (id: string) => (id === "absent" ? undefined : { address: id }) };
  const engine = { clock, signal: abort.signal, logger: { debug }, agents, agentClient: { json } };
  const core = { state: step.state, run: async (work: (step: object) => void) => work(step) };
  const layers = new OrphanedLayers(engine as never, core as never);
  const add = (id: string, agentId: string, more = {}) => {
    leftovers.set(id, { id, agentId, ...more });
    layers.add({ id, agentId, ...more });
  };
  const requestsWithin = async (ms: number) => {
    await clock.advance(ms);
    return json.mock.calls.splice(0).map(([address, { query }]) => `${address}/${query.layer}`);
  };
  return { add, requestsWithin, json, leftovers, step, abort, debug, request };
}

test("removes the layer that the record names, and then the record, once", async () => {
  const { add, requestsWithin, step } = setUp();
  add("c1", "a1");
  expect(await requestsWithin(0)).toEqual(["a1/c1"]);
  add("c2-a1", "a1", { layer: "c2" });
  expect(await requestsWithin(0)).toEqual(["a1/c2"]);
  forgetLeftover(step as never, "c1");
  expect(step.writes).toEqual(["c1", "c2-a1"].map((id) => leftoverEntry(id, undefined)));
});

test("a failure delays only its agent, and its layer goes last", async () => {
  const { add, requestsWithin, json, leftovers, abort } = setUp();
  json.mockRejectedValueOnce(new Error("busy"));
  for (const id of ["c1", "c2", "forgotten"]) add(id, "a1");
  add("c3", "a2");
  expect(await requestsWithin(LAYER_REMOVAL_RETRY_MS - 1)).toEqual(["a1/c1", "a2/c3"]);
  leftovers.delete("forgotten");
  expect(await requestsWithin(1)).toEqual(["a1/c2", "a1/c1"]);
  expect(getEventListeners(abort.signal, "abort")).toEqual([]);
});

test("asks the masters about an unregistered agent and keeps the record, until the term ends", async () => {
  const { add, requestsWithin, leftovers, request, debug, abort } = setUp();
  add("c1", "absent");
  await requestsWithin(LAYER_REMOVAL_RETRY_MS);
  expect(getEventListeners(abort.signal, "abort")).toHaveLength(1);
  abort.abort();
  expect(await requestsWithin(3 * LAYER_REMOVAL_RETRY_MS)).toEqual([]);
  expect(request.mock.calls.flat()).toMatchObject([{ agentId: "absent" }, { agentId: "absent" }]);
  expect(leftovers.size).toBe(1);
  expect(debug).toHaveBeenCalledWith("cannot remove a writable layer yet", {
    agentId: "absent",
    id: "c1",
    error: "the agent is not registered",
  });
});
