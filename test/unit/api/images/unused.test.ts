// Which images count as used, and when the leader removes an unused upload.
import { expect, test, vi } from "vitest";
import { UploadSweeper } from "../../../../src/api/images/upload-sweeper.ts";
import { pinnedDigests, runningImages, spareUploads } from "../../../../src/api/images/usage.ts";
import { UPLOAD_SWEEP_MS } from "../../../../src/contract/uploads/limits.ts";
import { namespaceOwner } from "../../../../src/kernel/namespaced-names.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { storeIdOf } from "../../../../src/state/stores.ts";
import { VirtualClock } from "../../agents/rig/virtual-clock.ts";

const SHOP = namespaceOwner("shop");
const indexed = <Item>(items: Item[]) => new Map(items.entries());
const store = (owner: string, name: string, ...declarations: (object | undefined)[]) =>
  [
    storeIdOf({ owner, name }),
    { owner, name, entries: indexed(declarations.map((declares) => ({ key: "k", value: "", declares }))) },
  ] as const;
const BASE = {
  format: FORMAT_VERSION,
  builtInPrincipal: "services",
  namespaces: new Map([
    ["shop", {}],
    ["bank", {}],
  ]),
  stores: {
    all: new Map([
      store(
        "services",
        "jobs",
        { paths: ["/shop/a"], images: ["shop"] },
        { paths: ["/bank/a"], images: ["bank"] },
        { paths: ["/plain"], images: ["plain"] },
      ),
      store(
        "kim",
        "own",
        { images: ["pinned"] },
        { paths: ["/shop/b"], images: ["kim-in-shop"] },
        {},
        undefined,
      ),
    ]),
  },
};

test.each([
  [SHOP, ["shop", "kim-in-shop"]],
  ["services", ["plain"]],
  ["kim", ["pinned"]],
  ["lee", []],
])("the store entries pin for %s: %j", (owner, expected) => {
  expect([...pinnedDigests(BASE as never, owner)]).toEqual(expected);
});

test("an image runs if a live task of its owner or that task's executor has it", () => {
  const uses = (image: string) => ({ container: { docker: { image } } });
  const task = (id: string, wire: object, more = {}) => ({
    id,
    role: "shop",
    state: "TASK_RUNNING",
    wire,
    ...more,
  });
  const tasks = indexed([
    task("t1", uses("a")),
    task("t2", { executor: uses("b") }),
    task("ended", uses("c"), { state: "TASK_FINISHED" }),
    task("foreign", uses("d"), { role: "bank" }),
    task("registry", uses("nginx")),
  ]);
  const images = new Map([[SHOP, { images: [..."abcd"].map((id) => ({ id, tags: [] })) }]]);
  const state = { ...BASE, images, frameworks: indexed([{ spec: { name: "f", principal: null }, tasks }]) };
  expect(Object.fromEntries(runningImages(state as never, SHOP))).toEqual({ a: "t1", b: "t2" });
});

function sweeping() {
  const upload = { id: "unused", upload: {}, updatedAt: 1 };
  const images = [upload, { ...upload, id: "pinned" }, { id: "image" }];
  const state = {
    ...BASE,
    images: indexed([{ owner: "kim", images }]),
    restore: undefined as object | undefined,
  };
  const [clock, submit, onRemoved] = [new VirtualClock(), vi.fn(async (_: object) => undefined), vi.fn()];
  const context = { clock, isLeading: (): boolean => true, master: { state: () => state, submit } };
  const sweeper = new UploadSweeper(context as never, onRemoved);
  sweeper.start();
  const sweep = (times = 1) => clock.advance(times * UPLOAD_SWEEP_MS).then(() => submit.mock.calls.flat());
  return { upload, images, state, context, sweeper, sweep, onRemoved };
}

test("removes an upload after two sweeps in which it was neither pinned nor uploaded again", async () => {
  const { sweeper, sweep, upload, onRemoved } = sweeping();
  sweeper.start();
  expect(await sweep()).toEqual([]);
  upload.updatedAt = 2;
  expect(await sweep()).toEqual([]);
  expect(await sweep()).toEqual([{ kind: "remove-images", owner: "kim", ids: ["unused"] }]);
  expect(onRemoved).toHaveBeenCalledOnce();
});

test("removes nothing during a restore, as a follower, or after it was stopped", async () => {
  const [restoring, follower, stopped] = [sweeping(), sweeping(), sweeping()];
  restoring.state.restore = { resumesAt: 1 };
  follower.context.isLeading = () => false;
  stopped.sweeper.stop();
  stopped.sweeper.stop();
  for (const { sweep } of [restoring, follower, stopped]) expect(await sweep(3)).toEqual([]);
});

test("sets no timer without uploads", async () => {
  const { images, context, sweep } = sweeping();
  images.splice(0, 2);
  const after = vi.spyOn(context.clock, "after");
  await sweep();
  expect(after).not.toHaveBeenCalled();
});

test("an upload is spare once all its runs have finished, unless it was just uploaded again", () => {
  const finished = (at: number, ...images: string[]) => ({ images, gauges: [`finished-at-ms=${at}`] });
  const entries = [
    { images: ["shared"] },
    finished(30, "late", "shared", "again", "image"),
    finished(20, "early"),
  ];
  const uploads = Object.entries({ late: 1, early: 2, shared: 1, again: 40, new: 41 });
  const images = [{ id: "image" }, ...uploads.map(([id, updatedAt]) => ({ id, updatedAt, upload: {} }))];
  const state = {
    ...BASE,
    stores: { all: new Map([store("kim", "own", ...entries)]) },
    images: new Map([["kim", { images }]]),
  };
  const spare = (wallMs: number, ageMs?: number) =>
    spareUploads(state as never, "kim", wallMs, ageMs).map(({ id }) => id);
  expect(spare(50)).toEqual(["early", "late"]);
  expect(spare(50, 25)).toEqual(["early"]);
  expect(spare(41 + UPLOAD_SWEEP_MS)).toEqual(["early", "late", "again", "new"]);
});
