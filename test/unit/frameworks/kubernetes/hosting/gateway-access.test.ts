// The gateway passes connections on to an API server only while its process would learn of a revocation.
import { Socket } from "node:net";
import { expect, test } from "vitest";
import { Clusters } from "../../../../../src/frameworks/kubernetes/hosting/clusters.ts";
import { Gate } from "../../../../../src/frameworks/shared/auth/gate.ts";
import { ManualClock } from "../../../api/support/manual-clock.ts";

test.each([
  ["closes on a secured cluster", { name: "services" }, true],
  ["stays open without authentication", {}, false],
])("while no master responds, the gateway %s", async (_, principal, closes) => {
  const clock = new ManualClock();
  let status = 200;
  const gate = new Gate(async () => ({ status, isAllowed: true, reason: "", ...principal }), clock);
  const clusters = new Clusters({
    masters: ["127.0.0.1:1"],
    clock,
    isCurrent: () => gate.isCurrent(),
  } as never);
  const pass = async (seconds: number): Promise<void> => {
    for (let i = 0; i < seconds; i++) {
      clock.advance(1_000);
      await new Promise(setImmediate);
    }
  };
  const socket = new Socket();
  expect(await clusters.admit("dev", socket)).toBe(true);
  await pass(60);
  status = 503;
  await pass(7);
  expect([await clusters.admit("dev", new Socket()), socket.destroyed]).toEqual([!closes, false]);
  await pass(13);
  expect(socket.destroyed).toBe(closes);
});
