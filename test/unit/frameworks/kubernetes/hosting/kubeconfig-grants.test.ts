// The grants that tie kubeconfigs to their holders' rights.
import { expect, test } from "vitest";
import { KubeconfigGrants } from "../../../../../src/frameworks/kubernetes/hosting/kubeconfig-grants.ts";
import { KUBECONFIG_HOLDERS_MAX } from "../../../../../src/frameworks/kubernetes/hosting/limits.ts";
import { DAY_MS, KUBECONFIG_DAYS } from "../../../../../src/frameworks/kubernetes/pki/limits.ts";
import type { Grants } from "../../../../../src/frameworks/kubernetes/records/registry.ts";
import { VirtualClock } from "../../../raft/support/virtual-clock.ts";

function setUp() {
  const world = {
    stored: { valid: [], revocations: 0 } as Grants,
    bound: [] as string[],
    isApiUp: true,
    removed: "",
  };
  async function apply({ subjects }: { subjects: { name: string }[] }) {
    if (!world.isApiUp) throw new Error("no API server");
    world.bound = subjects.map(({ name }) => name);
  }
  const grants = new KubeconfigGrants({
    clock: new VirtualClock(),
    client: { apply } as never,
    isBootstrapped: () => true,
    isRevoked: async (holder) => Object(holder).name === world.removed,
    read: () => world.stored,
    async write(next) {
      world.stored = next;
      return true;
    },
  });
  return { world, grants };
}

test("a revocation is counted only after the holder has lost its binding", async () => {
  const { world, grants } = setUp();
  const [kim, max] = [await grants.add({ name: "kim" }, 0), await grants.add({ name: "max" }, 0)];
  Object.assign(world, { removed: "max", isApiUp: false });
  await grants.sync();
  expect([world.bound, world.stored.revocations]).toEqual([[kim, max], 0]);
  world.isApiUp = true;
  await grants.sync();
  expect([world.bound, world.stored.revocations]).toEqual([[kim], 1]);
});

test("KUBECONFIG_HOLDERS_MAX counts each holder once, until its certificates have expired", async () => {
  const { world, grants } = setUp();
  for (let name = 0; name < KUBECONFIG_HOLDERS_MAX; name++) await grants.add({ name }, 0);
  await grants.add({ name: 0 }, 0);
  await expect(grants.add({ name: "kim" }, 0)).rejects.toThrow("KUBECONFIG_HOLDERS_MAX");
  await grants.add({ name: "kim" }, KUBECONFIG_DAYS * DAY_MS);
  expect(world.bound).toHaveLength(1);
});
