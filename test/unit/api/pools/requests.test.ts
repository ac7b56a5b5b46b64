// The requests that the pools' API refuses, and which `tepui pool run` gets a pool's orders.
// Guards: data.
import { expect, test } from "vitest";
import { NO_SIGNER } from "../../../../src/api/endpoints/tepui/certificates.ts";
import { KNOWN_MASTERS_MAX } from "../../../../src/contract/limits.ts";
import { startApi } from "../support/fixture.ts";
import { startSecuredMaster } from "./secured-master.ts";

const POOLS = "/tepui/v1/pools";
const MACHINE = "cpus:8;mem:32G";
const REPORT = { runner: "first", created: [], failed: [] };

async function withPools() {
  const cluster = await startSecuredMaster();
  await cluster.asAdmin(`POST ${POOLS}`, { name: "sized", machine: MACHINE, max: 2 });
  await cluster.asAdmin(`POST ${POOLS}`, { name: "manual" });
  return cluster;
}

test.each([
  [
    "a new pool with a machine and no maximum",
    `POST ${POOLS}`,
    { name: "new", machine: MACHINE },
    "400 A pool that the leader sizes needs max",
  ],
  ["a malformed machine", `PUT ${POOLS}/sized`, { machine: "cpus" }, "400 machine: "],
  [
    "attributes without a machine",
    `PUT ${POOLS}/manual`,
    { attributes: { zone: "a" } },
    "400 The attributes describe the machines that the leader orders",
  ],
  ["a new name", `PUT ${POOLS}/sized`, { name: "new", max: 3 }, "400 A pool cannot be renamed"],
  ["a change of an unknown pool", `PUT ${POOLS}/new`, { max: 3 }, '404 Pool "new" does not exist'],
  ["an unknown route", `POST ${POOLS}/sized/token`, {}, "404 No such route"],
  ["a malformed report", `POST ${POOLS}/sized/sync`, { ...REPORT, created: "m1" }, "400 "],
  [
    "a report for a pool without a machine",
    `POST ${POOLS}/manual/sync`,
    REPORT,
    '409 The leader does not size pool "manual"',
  ],
])("the API refuses %s, and writes nothing", async (_, request, body, error) => {
  const { asAdmin, master } = await withPools();
  const { eventCount } = master.state();
  await expect(asAdmin(request, body)).rejects.toThrow(error);
  expect(master.state().eventCount).toBe(eventCount);
});

test("the masters of an invitation must be a list of limited length", async () => {
  const { asAdmin, address } = await withPools();
  for (const masters of [5, Array(KNOWN_MASTERS_MAX + 1).fill(address)])
    await expect(asAdmin(`POST ${POOLS}/sized/invitations`, { masters })).rejects.toThrow(
      `400 "masters" must be a list of at most ${KNOWN_MASTERS_MAX} addresses`,
    );
});

test.each(["invitations", "machines/m1/invitation"])(
  "a master without the CA's key responds to %s with the missing flag",
  async (route) => {
    const { port } = await startApi();
    const post = (path: string, body: object) =>
      fetch(`http://127.0.0.1:${port}${path}`, { method: "POST", body: JSON.stringify(body) });
    expect((await post(POOLS, { name: "spot" })).status).toBe(200);
    const response = await post(`${POOLS}/spot/${route}`, {});
    expect([response.status, await response.text()]).toEqual([501, NO_SIGNER]);
  },
);

test("a second runner gets a pool's orders only after the first has been silent for 10 seconds", async () => {
  const { asAdmin, clock } = await withPools();
  const sync = (runner: string) => asAdmin(`POST ${POOLS}/sized/sync`, { ...REPORT, runner });
  const refusal = '409 Another tepui pool run has the orders of pool "sized"';
  for (let round = 0; round < 2; round++) {
    await sync("first");
    clock.advance(9_999);
    await expect(sync("second")).rejects.toThrow(refusal);
  }
  clock.advance(1);
  expect(await sync("second")).toMatchObject({ create: [], delete: [] });
  await expect(sync("first")).rejects.toThrow(refusal);
});
