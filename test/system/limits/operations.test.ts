// The cluster at its limit of unacknowledged operations, across a failover.
// Guards: nothing.
import { expect, test } from "vitest";
import type { Command, Conversion } from "../../../src/state/commands.ts";
import { OPERATIONS_MAX, OPERATIONS_PER_FRAMEWORK_MAX } from "../../../src/state/limits.ts";
import { scalars } from "../../unit/state/support/cluster.ts";
import { LargeCluster } from "./large-cluster.ts";

const meta = JSON.stringify({ name: "", type: "SCALAR", reservations: [{ type: "DYNAMIC", role: "dev" }] });
const resources = scalars({ mem: 1 }).map((resource) => ({ ...resource, meta }));

/**
 * Subscribes a new framework and waits for its offer of the only agent.
 * @returns an ACCEPT with `count` reservations, and a SUPPRESS
 */
async function reservations(cluster: LargeCluster, count: number): Promise<readonly [Command, Command]> {
  await cluster.fill(1, () => cluster.subscription());
  await cluster.until(() => cluster.state.offers.size > 0);
  const [offer] = cluster.state.offers.values();
  if (offer === undefined) throw new Error("no offer");
  const { frameworkId, id } = offer;
  const operations = Array.from(
    { length: count },
    (_, i): Conversion => ({
      kind: "convert",
      type: "RESERVE",
      operationId: `op-${i}`,
      resources,
      source: null,
      invalid: null,
    }),
  );
  return [
    { kind: "accept", frameworkId, offerIds: [id], operations, refuseMs: 0 },
    { kind: "suppress", frameworkId, roles: [] },
  ];
}

test("OPERATIONS_MAX", async () => {
  const cluster = await LargeCluster.start();
  await cluster.fill(1, () => cluster.registration());
  for (let count = 0; count < OPERATIONS_MAX; count += OPERATIONS_PER_FRAMEWORK_MAX)
    await cluster.submit(await reservations(cluster, OPERATIONS_PER_FRAMEWORK_MAX));
  await cluster.failOver();
  expect(cluster.state.operations.size).toBe(OPERATIONS_MAX);
  await cluster.fill(1, () => cluster.registration());
  const [accept] = await reservations(cluster, 1);
  expect((await cluster.resultOf(accept)).includes("(OPERATIONS_MAX)")).toBe(true);
});
