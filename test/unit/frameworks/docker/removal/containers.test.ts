// `docker container prune` removes only stopped containers, and never by force or with their volumes.
import { expect, test, vi } from "vitest";
import { EngineError } from "../../../../../src/frameworks/docker/http/errors.ts";
import { pruneContainers } from "../../../../../src/frameworks/docker/lifecycle/prune.ts";

const caller = { namespace: "shop" };

/** Each container's layer has 10 bytes, on an agent with the container's name. */
function setUp() {
  const containers = Object.entries({
    old: "exited",
    silent: "created",
    inactive: "exited",
    up: "running",
    new: "exited",
  }).map(([id, status], at) => ({
    id,
    status,
    layerAgentId: id,
    createdAt: (at + 1) * 1_000,
    definition: { config: { Labels: { [id]: "" } } },
  }));
  const [remove, emit] = [vi.fn(), vi.fn()];
  const json = vi.fn(async (id: string, { query }: { query: { size: boolean } }) =>
    id === "silent" ? Promise.reject(new Error("timeout")) : [{ id, sizeBytes: query.size ? 10 : undefined }],
  );
  const engine = {
    clock: { wallMs: () => 0 },
    events: { emit },
    containers: { list: () => containers, remove },
    agents: {
      list: async () => containers.map(({ id }) => ({ id, address: id, isActive: id !== "inactive" })),
    },
    agentClient: { json },
  };
  const prune = (filters = {}) =>
    pruneContainers({
      engine,
      caller,
      query: new URLSearchParams({ filters: JSON.stringify(filters) }),
    } as never);
  return { prune, remove, emit, json };
}

test.each([
  [{}, ["new", "inactive", "silent", "old"], 20],
  [{ until: ["2"] }, ["silent", "old"], 10],
  [{ "label!": ["old"] }, ["new", "inactive", "silent"], 10],
  [{ label: ["up"] }, null, 0],
])("with %j, it removes %j", async (filters, ids, bytes) => {
  const { prune, remove, emit, json } = setUp();
  expect(await prune(filters)).toEqual({
    status: 200,
    body: { ContainersDeleted: ids, SpaceReclaimed: bytes },
  });
  expect(remove.mock.calls).toEqual((ids ?? []).map((id) => [caller, id, { force: false, volumes: false }]));
  expect(emit).toHaveBeenCalledWith({
    ...caller,
    type: "container",
    action: "prune",
    id: "",
    attributes: { reclaimed: `${bytes}` },
  });
  expect(json).not.toHaveBeenCalledWith("up", expect.anything());
});

test("it leaves out a container that has started meanwhile, and reports any other failure", async () => {
  const { prune, remove } = setUp();
  remove.mockRejectedValueOnce(new EngineError(409, "running")).mockRejectedValueOnce(new Error("bug"));
  expect((await prune({ label: ["old"] })).body).toEqual({ ContainersDeleted: null, SpaceReclaimed: 0 });
  await expect(prune()).rejects.toThrow("bug");
});
