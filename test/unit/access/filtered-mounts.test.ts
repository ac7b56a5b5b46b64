// What a user who may view only some paths can read about named volumes and config files.
import { expect, test } from "vitest";
import { parseAcls } from "../../../src/access/acls.ts";
import { createClusterState } from "../../../src/state/initial-state.ts";
import type { NamedVolume } from "../../../src/state/named-volumes/types.ts";
import { visibleState } from "../../../src/state/read-filter.ts";
import type { StoredEntry } from "../../../src/state/stores.ts";

test("a restricted user sees the volumes of their groups, and no stored config file", () => {
  const state = createClusterState();
  const entries = new Map(
    ["config/abc", "wanted//shop/db"].map((key) => [key, { key, value: '""' } as StoredEntry]),
  );
  state.stores.all.set("s", { owner: "services", name: "marathon", entries, characters: 0 });
  for (const [owner, name] of [
    ["services", "shop/a"],
    ["services", "bank/a"],
    ["spark", "shop/b"],
  ])
    state.namedVolumes.set(`${name}`, { owner, name } as NamedVolume);
  const acls = parseAcls({
    permissive: false,
    view_services: [{ principals: "kim", services: ["/shop/%"] }],
  });
  if (!acls.ok) throw new Error(acls.error);
  const visible = visibleState(state, acls.value, { name: "kim" });
  expect([...visible.namedVolumes.keys()]).toEqual(["shop/a"]);
  expect([...(visible.stores.all.get("s")?.entries.keys() ?? [])]).toEqual(["wanted//shop/db"]);
});
