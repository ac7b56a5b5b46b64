// Assignment of service ports.
import { expect, test } from "vitest";
import { app } from "../placement/samples.ts";
import { World } from "./world.ts";

test("assigns the lowest free port, retains it across updates and frees it on deletion", async () => {
  const world = new World();
  const portOf = (id: string): number | undefined => {
    const spec = world.services.state().desired.specs.get(id);
    return spec?.kind === "app" ? spec.definition.portDefinitions?.[0]?.port : undefined;
  };
  const withPort = (id: string, cmd: string) => ({ [id]: app({ id, cmd, portDefinitions: [{ port: 0 }] }) });
  await world.change({ ...withPort("/a", "1"), ...withPort("/b", "1") });
  await world.settle();
  expect([portOf("/a"), portOf("/b")]).toEqual([10_000, 10_001]);
  await world.change({ "/a": undefined, ...withPort("/b", "2") });
  await world.settle();
  await world.change(withPort("/c", "1"));
  expect([portOf("/b"), portOf("/c")]).toEqual([10_001, 10_000]);
});

test("resubmitting an unchanged app does not create a new version", async () => {
  const world = new World();
  const version = () => world.services.state().desired.specs.get("/a")?.definition.version;
  const again = { "/a": app({ id: "/a", portDefinitions: [{ port: 0 }] }) };
  await world.change(again);
  await world.settle();
  const first = version();
  await world.change({ ...again, "/b": app({ id: "/b" }) });
  expect(version()).toBe(first);
});
