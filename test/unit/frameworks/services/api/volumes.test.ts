// `/v2/volumes` deletes only the retained volumes within the given path.
import { expect, test, vi } from "vitest";
import { deleteVolumes, listVolumes } from "../../../../../src/frameworks/services/api/handlers/volumes.ts";
import { json, notFound } from "../../../../../src/frameworks/shared/api/reply.ts";

const WHERE = { agentId: "a1", host: "h1" };
const INSTANCES = [
  ["used", "/shop/db", "Running", "data"],
  ["kept", "/shop/db", "Stopped", "data"],
  ["renamed", "/shop/db", "Running", "former"],
  ["leaving", "/shop/db", "Decommissioned", "data"],
  ["foreign", "/shopping", "Stopped", "data"],
  ["unplaced", "/shop/new", "Running"],
].map(([id, specId, goal, containerPath]) => ({
  id,
  specId,
  goal,
  place: containerPath && { ...WHERE, volumes: [{ containerPath, persistenceId: id }] },
}));
const KEPT = {
  ...WHERE,
  service: "/shop/db",
  containerPath: "data",
  persistenceId: "kept",
  size: 20,
  state: "retained",
};

function setUp(result: object = { ok: true }) {
  const volumes = Object.entries({ logs: 10, data: 20 }).map(([containerPath, size]) => ({
    containerPath,
    persistent: { size },
  }));
  const specs = new Map([
    ["/shop/db", { kind: "app", definition: { id: "/shop/db", container: { volumes } } }],
  ]);
  const state = () => ({ instances: new Map(INSTANCES.entries()), versions: new Map(), desired: { specs } });
  const kill = vi.fn(async () => result);
  const context = { services: { state, kill } } as never;
  return { context, kill, remove: (id: string) => deleteVolumes(context, { params: { id } } as never) };
}

test("lists the volumes that are in use or retained", () => {
  const volumes = [
    { ...KEPT, persistenceId: "used", state: "in use" },
    KEPT,
    { ...KEPT, persistenceId: "renamed", state: "in use", containerPath: "former", size: undefined },
    { ...KEPT, persistenceId: "foreign", service: "/shopping", size: undefined },
  ];
  expect(listVolumes(setUp().context)).toEqual(json({ volumes }));
});

test.each(["shop", "shop/db"])("deletes the retained volume of %s", async (id) => {
  const { remove, kill } = setUp();
  expect(await remove(id)).toEqual(json({ volumes: [KEPT] }));
  expect(kill.mock.calls).toEqual([[["kept"], { wipe: true }]]);
});

test("reports a path without retained volumes, and a refusal", async () => {
  const { remove } = setUp({ ok: false, error: { deploymentIds: [] } });
  expect(await remove("shop/new")).toEqual(notFound("'/shop/new' has no retained volumes"));
  expect((await remove("shop")).status).toBe(409);
});
