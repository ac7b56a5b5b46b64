// The core creates instances as far as they can run, whatever count a stored definition has.

import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../../src/access/workload-policy.ts";
import { DEMANDS_MAX } from "../../../../../src/frameworks/sdk/limits.ts";
import { renderQueue } from "../../../../../src/frameworks/services/api/render/queue.ts";
import { type Core, newCore } from "../../../../../src/frameworks/services/core/core.ts";
import { changeDesiredState } from "../../../../../src/frameworks/services/core/deployments/change.ts";
import {
  DELETED_SPECS_MAX,
  QUEUED_INSTANCES_MAX,
} from "../../../../../src/frameworks/services/core/limits.ts";
import { demandOf } from "../../../../../src/frameworks/services/core/preemption/demand.ts";
import { load } from "../../../../../src/frameworks/services/core/state/load.ts";
import { finishStep, handleInput } from "../../../../../src/frameworks/services/core/step.ts";
import type { RunSpec } from "../../../../../src/frameworks/services/model.ts";
import { placeInstance } from "../../../../../src/frameworks/services/placement/place-instance.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { app, ports, scalar } from "../placement/samples.ts";

const MANY = 3 * QUEUED_INSTANCES_MAX;

function shop(max: { readonly tasks?: number } = {}) {
  return { policies: new Map([["shop", { ...DEFAULT_WORKLOAD_POLICY, max }]]), hasClusterNetwork: false };
}

function start(namespaces = shop(), entries: Parameters<typeof load>[1] = []): Core {
  const core = newCore(seededRandom("room"), { place: placeInstance, secret: () => undefined });
  core.namespaces = namespaces;
  load(core, entries);
  return core;
}

function deploy(core: Core, ...added: readonly RunSpec[]) {
  const entries = added.map((spec) => [spec.definition.id, spec] as const);
  changeDesiredState(core, (desired) => ({ ...desired, specs: new Map([...desired.specs, ...entries]) }));
  return finishStep(core).flatMap((output) => output.entries);
}

const countOf = (core: Core, id: string) => core.state.instancesOf.get(id)?.size;
const service = (id: string, instances: number, cpus = 1) => app({ id, instances, cpus, role: "shop" });

function offer(core: Core, cpus: number): void {
  const resources = [scalar("cpus", cpus), scalar("mem", 100_000), ports(31_000, 32_000)];
  const ids = { id: { value: "o" }, framework_id: { value: "f" }, agent_id: { value: "a" } };
  const allocation_info = { role: "shop" };
  const allocated = resources.map((each) => ({ ...each, allocation_info }));
  handleInput(core, {
    kind: "offers",
    offers: [{ ...ids, hostname: "a", allocation_info, resources: allocated }],
  });
  finishStep(core);
}

test("a stored count far above the limit tasks costs one instance more than the limit, also after a recovery", () => {
  const entries = deploy(start(shop({ tasks: 3 })), service("/shop/web", MANY));
  const core = start(shop({ tasks: 3 }), entries);
  finishStep(core);
  expect(countOf(core, "/shop/web")).toBe(4);
  const [queued] = renderQueue({ state: core.state.snapshot(new Map()), nowMs: 0, withUnusedOffers: false });
  expect(queued).toMatchObject({ count: MANY });
  offer(core, 100);
  expect(countOf(core, "/shop/web")).toBe(4);
  handleInput(core, { kind: "namespaces", namespaces: shop({ tasks: 9 }) });
  finishStep(core);
  expect(countOf(core, "/shop/web")).toBe(10);
});

test("a namespace shares one queue, in which every service still advances to its count", () => {
  const core = start();
  deploy(
    core,
    service("/shop/huge", MANY, 900),
    service("/shop/web", 3),
    app({ id: "/other", instances: 5, cpus: 900 }),
  );
  expect(["/shop/huge", "/shop/web", "/other"].map((id) => countOf(core, id))).toEqual([
    QUEUED_INSTANCES_MAX,
    1,
    5,
  ]);
  for (let round = 0; round < 3; round++) offer(core, 4);
  expect([countOf(core, "/shop/web"), core.launchQueue.has("/shop/web")]).toEqual([3, false]);
  expect([...core.state.deferred.keys()]).toEqual(["/shop/huge"]);
});

test("a service outside of namespaces queues QUEUED_INSTANCES_MAX", () => {
  const core = start();
  deploy(core, app({ id: "/web", instances: MANY }));
  expect(countOf(core, "/web")).toBe(QUEUED_INSTANCES_MAX);
});

test("a namespace with many services takes neither the demand nor the history of others", () => {
  const core = start();
  const many = Array.from({ length: Math.max(DEMANDS_MAX, DELETED_SPECS_MAX) }, (_, at) =>
    service(`/shop/a${at}`, 1),
  );
  deploy(core, app({ id: "/old", instances: 0 }), ...many, app({ id: "/web" }));
  expect(demandOf(core).map(({ name }) => name)).toContain("/web");
  for (let round = 0; round < 2; round++) {
    changeDesiredState(core, (desired) => ({ ...desired, specs: new Map() }));
    finishStep(core);
  }
  expect(["/old", "/shop/a0"].map((id) => core.state.versions.has(id))).toEqual([true, false]);
});

test.each([true, false])(
  "a deleted namespace leaves versions and groups only with a service: %s",
  (hasService) => {
    const core = start();
    deploy(core, service("/shop/branch/web", 0));
    if (!hasService) changeDesiredState(core, (desired) => ({ ...desired, specs: new Map() }));
    finishStep(core);
    handleInput(core, { kind: "namespaces", namespaces: { ...shop(), policies: new Map() } });
    const deleted = finishStep(core).flatMap(({ entries }) =>
      entries.filter(({ value }) => value === undefined),
    );
    expect(deleted.map(({ kind }) => kind)).toEqual(hasService ? [] : ["spec", "group", "group"]);
    expect([core.state.versions.size, core.state.groups.size]).toEqual(hasService ? [1, 3] : [0, 1]);
  },
);
