// Large updates share a window of starts and stops, and name the agents that they need.
import { expect, it } from "vitest";
import {
  CHANGE_COUNTED_MS,
  UPDATE_WINDOW,
  UPDATE_WINDOW_MIN,
} from "../../../../src/frameworks/services/core/limits.ts";
import { FOREVER, Lab } from "../../state/queue/lab.ts";

const STRATEGY = { upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0.5 } };
const SMALL = { cpus: 0.01, mem: 1 };

async function labWith(agents: number, ids: readonly string[], app: object): Promise<Lab> {
  const lab = new Lab({ cpus: Array<number>(agents).fill(64), latencyMs: 50 });
  for (const id of ids) await lab.service(id, app);
  await lab.run(10);
  return lab;
}

/** Returns the launches and kills since the call. */
function watchChanges(lab: Lab): () => number {
  const from = lab.events.length;
  return () =>
    lab.events.slice(from).filter(({ kind }) => /^Task(Launched|KillRequested)$/.test(kind)).length;
}

it("two updates share the window, and slow starts and stops leave it after a while", async () => {
  const [ids, app] = [["/a/one", "/a/two"], { ...SMALL, ...STRATEGY, instances: 150 }];
  const lab = await labWith(4, ids, app);
  const changes = watchChanges(lab);
  for (const id of ids) {
    lab.behaviors.set(id, () => ({ runMs: FOREVER, startMs: 60_000 }));
    lab.putService(id, { role: "a", ...app, cmd: "new" });
  }
  await lab.run(0.15);
  expect(lab.services.api?.state().instances.size).toBeGreaterThan(300);
  expect(changes()).toBeLessThanOrEqual(UPDATE_WINDOW + UPDATE_WINDOW_MIN);
  await lab.run((4 * CHANGE_COUNTED_MS) / 1_000);
  // Each has started its surge, stopped its spare instances, and launched their replacements.
  expect(changes()).toBe(2 * 3 * 75);
});

it("a large service gets few offers for a few instances, and spreads them as with all offers", async () => {
  const lab = await labWith(60, ["/a/web"], { ...SMALL, instances: 50 });
  const from = lab.events.length;
  await lab.service("/a/web", { ...SMALL, instances: 60 });
  await lab.run(5);
  const offers = lab.events.slice(from).flatMap((event) => (event.kind === "OffersMade" ? event.offers : []));
  expect(offers).toHaveLength(10);
  expect(new Set(lab.launches.map(({ agentId }) => agentId)).size).toBe(60);
});

it("gets all offers if the agents that it names have become full", async () => {
  const lab = await labWith(60, ["/a/web"], { cpus: 1, instances: 59 });
  const free = lab.agents
    .map(({ id }) => id)
    .find((id) => !lab.launches.some(({ agentId }) => agentId === id));
  await lab.job("whole", FOREVER, { role: "b", cpus: 64 });
  expect(lab.launches.at(-1)?.agentId).toBe(free);
  await lab.service("/a/web", { cpus: 1, instances: 60 });
  await lab.run(3);
  expect(lab.starts("/a/web")).toHaveLength(60);
});
