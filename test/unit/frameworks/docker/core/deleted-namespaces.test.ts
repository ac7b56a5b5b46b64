// What the Docker framework keeps of a deleted namespace.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../../src/access/workload-policy.ts";
import { createEventLog } from "../../../../../src/frameworks/docker/events/event-log.ts";
import { DOCKER_RECORDS } from "../../../../../src/frameworks/docker/records/layout.ts";
import { forgetDeletedNamespaces } from "../../../../../src/frameworks/docker/state/deleted-namespaces.ts";
import { openTables } from "../../../../../src/frameworks/docker/state/tables.ts";
import { NamespaceCache } from "../../../../../src/frameworks/shared/caches/namespace-cache.ts";

test("the events and the build cache go with their namespace", async () => {
  const names = ["shop", "lab"];
  const fetch = async () => ({ policies: new Map(names.map((name) => [name, DEFAULT_WORKLOAD_POLICY])) });
  const namespaces = new NamespaceCache({ fetch } as never);
  const events = createEventLog({ wallMs: () => 0 as never });
  const table = openTables(DOCKER_RECORDS, [], async () => undefined);
  forgetDeletedNamespaces({ namespaces, events, table, signal: new AbortController().signal });
  await namespaces.refresh();
  const all = ["", ...names];
  for (const namespace of all) {
    events.emit({ namespace } as never);
    await table("builds").put(namespace, "k", { key: "k", imageId: "i", builtAt: 0 });
  }
  names.pop();
  await namespaces.refresh();
  expect(all.map((name) => events.recent(name).length + table("builds").list(name).length)).toEqual([
    2, 2, 0,
  ]);
});
