// An exception is blamed on the service that causes it, and the core's invariants catch a damaged index.
import { expect, test, vi } from "vitest";
import { steadyClock } from "../../../../../src/frameworks/runtime/steady-time.ts";
import { startServices } from "../../../../../src/frameworks/services/core/start.ts";
import type { MutableState } from "../../../../../src/frameworks/services/core/state/mutable-state.ts";
import { placeInstance } from "../../../../../src/frameworks/services/placement/place-instance.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { ok } from "../../../../../src/kernel/result.ts";
import { VirtualClock } from "../../../raft/support/virtual-clock.ts";
import { app, ports, scalar } from "../placement/samples.ts";

const OFFER = {
  id: { value: "o" },
  framework_id: { value: "f" },
  agent_id: { value: "a" },
  hostname: "a",
  resources: [scalar("cpus", 4), scalar("mem", 4096), scalar("disk", 4096), ports(31_000, 32_000)],
};

/** The placement of /bad throws. */
async function startTerm(setAside?: string) {
  const [place, send, onException] = [placeInstance, vi.fn(), vi.fn()];
  const isSetAside = (name: string) => name === setAside;
  const services = startServices(
    {
      clock: steadyClock(new VirtualClock()),
      random: seededRandom(1),
      place: (offer, request) =>
        request.spec.definition.id === "/bad" ? expect.fail("bug") : place(offer, request),
      secret: () => undefined,
      persist: async () => undefined,
      send,
      supervisor: {
        onException,
        isSetAside,
        isWary: () => setAside !== undefined,
        storeRefusal: () => undefined,
      },
    },
    [],
  );
  const specs = new Map(["/bad", "/good"].map((id) => [id, app({ id })]));
  await services.change((desired) => ok({ ...desired, specs }));
  const accepts = () => send.mock.calls.filter(([{ kind }]) => kind === "accept");
  return { services, onException, accepts };
}

test("the other services launch once the service whose placement throws is set aside", async () => {
  const first = await startTerm();
  await expect(first.services.handle({ kind: "offers", offers: [OFFER] })).rejects.toThrow();
  const name = first.onException.mock.calls[0]?.[1];
  expect(name).toMatch(/^service \/bad \(version /);
  expect(first.accepts()).toEqual([]);
  const second = await startTerm(name);
  await second.services.handle({ kind: "offers", offers: [OFFER] });
  expect(second.accepts()).toMatchObject([
    [{ operations: [{ launch: { task_infos: [{ name: "good" }] } }] }],
  ]);
});

test("an instance that is removed without its indexes ends the term", async () => {
  const { services, onException } = await startTerm();
  const state = services.liveState() as MutableState;
  for (const instance of [...state.instances.values()]) state.deleteInstance(instance);
  for (let step = 0; step < 100; step++) services.resetDelay("/other");
  expect(onException.mock.calls).toMatchObject([
    [{ message: "the launch queue has a removed instance" }, undefined],
  ]);
});
