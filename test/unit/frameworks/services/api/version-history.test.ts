// Reconstruction of earlier desired states from the version history.
import { expect, it } from "vitest";
import {
  groupVersionsOf,
  versionHistoryOf,
} from "../../../../../src/frameworks/services/api/version-history.ts";
import { World } from "../core/world.ts";
import { app } from "../placement/samples.ts";

it("reconstructs each version, including run specs that were deleted since", async () => {
  const world = new World();
  const versions: string[] = [];
  for (const specs of [
    { "/shop/a": app({ id: "/shop/a", instances: 1 }) },
    { "/shop/a": app({ id: "/shop/a", instances: 2 }), "/other": app({ id: "/other" }) },
    { "/shop/a": undefined, "/shop/b": app({ id: "/shop/b" }) },
    { "/shop/a": app({ id: "/shop/a", instances: 3 }) },
  ]) {
    const changed = await world.change(specs);
    if (changed.ok) versions.push(changed.value.version);
    await world.settle();
  }
  const state = world.services.state();
  const states = versions.map((version) =>
    [...(versionHistoryOf(state).desiredState(version)?.specs ?? [])].map(([id, spec]) =>
      spec.kind === "app" ? `${id} ${spec.definition.instances}` : id,
    ),
  );
  expect(states.map((ids) => ids.sort())).toEqual([
    ["/shop/a 1"],
    ["/other 1", "/shop/a 2"],
    ["/other 1", "/shop/b 1"],
    ["/other 1", "/shop/a 3", "/shop/b 1"],
  ]);
  expect(groupVersionsOf(state, "/shop")).toEqual([...versions].reverse());
  expect(versionHistoryOf(state).desiredState("2001-01-01T00:00:00.000Z")).toBeUndefined();
});
