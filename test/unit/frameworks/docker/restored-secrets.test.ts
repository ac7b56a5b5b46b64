// `docker stack deploy` compares a secret with its digest, which holds only while the stored value is unchanged.
import { expect, test } from "vitest";
import { secretStore } from "../../../../src/frameworks/docker/swarm/file-stores.ts";
import { listSecrets } from "../../../../src/frameworks/services/api/handlers/secrets.ts";
import { SECRET_PREFIX } from "../../../../src/frameworks/shared/tasks/secrets.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

test("a secret keeps its digest across a restore, until its value is replaced", async () => {
  const store = new MemoryStore();
  const set = () => store.change({ put: { [`${SECRET_PREFIX}key`]: "value" } });
  await set();
  const engine = {
    servicesApi: { request: () => listSecrets({ secretStore: store } as never) },
    table: () => ({ get: () => ({ name: "key", digest: "abc", version: 1 }) }),
  };
  const digest = async () =>
    (await secretStore.list({ engine, caller: { namespace: "" } } as never))[0]?.digest;
  store.restoreFrom(await store.list());
  expect(await digest()).toBe("abc");
  await set();
  expect(await digest()).toBeUndefined();
});
