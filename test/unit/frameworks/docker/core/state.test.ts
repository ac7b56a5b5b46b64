// Names, tables and the diagnosis of containers.

import { expect, test } from "vitest";
import { parseAcls } from "../../../../../src/access/acls.ts";
import { reportLines } from "../../../../../src/explain/causes/format.ts";
import type { Entry } from "../../../../../src/frameworks/docker/core/store-entries.ts";
import { CONTAINER_NAME_CHARACTERS_MAX } from "../../../../../src/frameworks/docker/lifecycle/limits.ts";
import { generateName, parseContainerName } from "../../../../../src/frameworks/docker/lifecycle/names.ts";
import { DOCKER_OBJECT_CHARACTERS_MAX } from "../../../../../src/frameworks/docker/state/limits.ts";
import { openTables } from "../../../../../src/frameworks/docker/state/tables.ts";
import { recordType } from "../../../../../src/frameworks/runtime/records/codec.ts";
import { string } from "../../../../../src/frameworks/runtime/records/schemas.ts";
import { diagnoseByName } from "../../../../../src/history/views/diagnoses.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { FORMAT_VERSION } from "../../../../../src/state/format.ts";
import { createClusterState } from "../../../../../src/state/initial-state.ts";
import { visibleState } from "../../../../../src/state/read-filter.ts";
import type { StoredEntry } from "../../../../../src/state/stores.ts";
import { DockerWorld } from "./world.ts";

test("names are limited to CONTAINER_NAME_CHARACTERS_MAX, and generated ones are valid and unique", () => {
  const longest = "a".repeat(CONTAINER_NAME_CHARACTERS_MAX);
  expect(parseContainerName(`/${longest}`)).toBe(longest);
  expect(() => parseContainerName(`${longest}a`)).toThrow("at most 255 characters");
  const [taken, random] = [new Set<string>(), seededRandom(1)];
  for (let count = 0; count < 3_000; count++)
    taken.add(parseContainerName(generateName(random, (name) => taken.has(name))));
  expect(taken.size).toBe(3_000);
});

test("a table reads back what it wrote, and refuses more than DOCKER_OBJECT_CHARACTERS_MAX", async () => {
  const written: Entry[] = [];
  const table = openTables(
    { notes: recordType(string) },
    [],
    async (entry) => void written.push(entry),
  )<string>("notes");
  const largest = "x".repeat(DOCKER_OBJECT_CHARACTERS_MAX - 2);
  await table.put("", "a/b", "outside");
  await table.put("shop", "large", largest);
  await expect(table.put("shop", "large", `${largest}x`)).rejects.toMatchObject({ status: 413 });
  const stored = written.map(([key, value]) => ({ key, value: JSON.stringify(value), version: 1 }));
  const reopened = openTables({ notes: recordType(string) }, stored, async () => undefined)<string>("notes");
  expect([reopened.get("", "a/b"), reopened.list("shop")]).toEqual(["outside", [largest]]);
});

test("tepui why explains the containers that the user may view", async () => {
  const world = new DockerWorld();
  void world.create("idle", { namespace: "shop" });
  void world.run("web", { namespace: "shop" });
  void world.run("crashing", { namespace: "shop", restart: "always", runMs: 0, exitCode: 3 });
  void world.run("secret", { namespace: "bank" });
  await world.advance(1_400);
  const state = createClusterState();
  const entries = new Map([...world.store].map(([key, value]) => [key, { key, value } as StoredEntry]));
  Object.assign(state, { format: FORMAT_VERSION, builtInPrincipal: "services" });
  state.stores.all.set("services/docker", { owner: "services", name: "docker", entries, characters: 0 });
  const acls = parseAcls({
    permissive: false,
    view_services: [{ principals: "kim", services: ["/shop/%"] }],
  });
  if (!acls.ok) throw new Error(acls.error);
  const visible = visibleState(state, acls.value, { name: "kim" });
  expect([...(visible.stores.all.get("services/docker")?.entries.keys() ?? [])]).toEqual(
    ["idle", "web", "crashing"].map((id) => `container-state/${id}`),
  );
  expect(diagnoseByName(visible, "/shop/", String).flatMap(reportLines)).toEqual([
    "Container /shop/idle: 0 running.",
    "  state: created, but not started",
    "Container /shop/web: 1 running, no problem found.",
    "Container /shop/crashing: 0 running.",
    "  state: restart 4 after a delay of 0.8 s; exited with code 3",
  ]);
  expect(diagnoseByName(state, "bank/secret", String)).toMatchObject([{ kind: "container", running: 1 }]);
});
