// The operations that `tepui pool run` starts in the cloud for the leader's orders.
// Guards: data.

import { setImmediate as settle } from "node:timers/promises";
import { expect, test } from "vitest";
import { POOL_SYNC_MS, type RunnerPorts, runPool } from "../../../../src/contract/pools/runner.ts";
import type { CloudOrders, CloudReport } from "../../../../src/kernel/agents/pools.ts";
import { deferred } from "../../../../src/kernel/deferred.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { ManualClock } from "../support/manual-clock.ts";

/** An operation of the cloud lasts until the test calls `finish`. */
async function start(create: readonly string[], invite: RunnerPorts["invite"] = async () => "invitation") {
  const clock = new ManualClock();
  const calls: string[] = [];
  const reports: CloudReport[] = [];
  const running = new Map<string, () => void>();
  const operation = (verb: string) => (name: string) => {
    calls.push(`${verb} ${name}`);
    return new Promise<void>((resolve) => running.set(name, resolve));
  };
  let orders: CloudOrders = { create, delete: [], needsList: false };
  const runner = runPool({
    cloud: { create: operation("create"), delete: operation("delete"), list: async () => [] },
    clock,
    logger: silentLogger,
    sync: async (report) => {
      reports.push(report);
      return orders;
    },
    invite,
  });
  await settle();
  return {
    runner,
    calls,
    lastError: () => reports.at(-1)?.error,
    finish: async (name: string) => {
      running.get(name)?.();
      await settle();
    },
    sync: async (changed: Partial<CloudOrders> = {}) => {
      orders = { ...orders, ...changed };
      clock.advance(POOL_SYNC_MS);
      await settle();
    },
  };
}

test("a slow creation is not repeated, and the machine's deletion waits for it", async () => {
  const { calls, finish, sync } = await start(["m1"]);
  await sync();
  await sync({ create: [], delete: ["m1"] });
  expect(calls).toEqual(["create m1"]);
  await finish("m1");
  await sync();
  expect(calls).toEqual(["create m1", "delete m1"]);
});

test("at most eight operations run at once", async () => {
  const { calls, finish, sync } = await start(Array.from({ length: 10 }, (_, at) => `m${at}`));
  expect(calls).toHaveLength(8);
  await finish("m0");
  await sync();
  expect(calls.slice(8)).toEqual(["create m8"]);
});

test("deletions that hang delay no creation, and take turns", async () => {
  const { calls, finish, sync } = await start([]);
  const doomed = Array.from({ length: 17 }, (_, at) => `d${at}`);
  await sync({ create: ["new"], delete: doomed });
  expect(calls.at(-1)).toBe("create new");
  for (const name of doomed.slice(0, 8)) await finish(name);
  for (let step = 0; step < 10; step++) await sync();
  await finish("d8");
  await sync();
  expect(calls.at(-1)).toBe("delete d16");
});

test("a machine is created only once it has an invitation", async () => {
  let hasLeader = false;
  const { calls, sync } = await start(["m1"], async () => {
    if (!hasLeader) throw new Error("no leader");
    return "invitation";
  });
  expect(calls).toEqual([]);
  hasLeader = true;
  await sync();
  expect(calls).toEqual(["create m1"]);
});

test.each(["an invitation arrives", "the order is canceled"])(
  "a lasting failure to get an invitation is reported until %s",
  async (end) => {
    let canSign = false;
    const { lastError, sync } = await start(["m1"], async () => {
      if (!canSign) throw new Error("this master cannot sign certificates");
      return "invitation";
    });
    await sync();
    expect(lastError()).toBeUndefined();
    for (let step = 0; step < 10; step++) await sync();
    expect(lastError()).toBe("it cannot get an invitation: this master cannot sign certificates");
    canSign = end === "an invitation arrives";
    await sync(canSign ? {} : { create: [] });
    await sync();
    expect(lastError()).toBeUndefined();
  },
);

test("a runner that is stopped while it waits for an invitation creates no machine", async () => {
  const invitation = deferred<string>();
  const { runner, calls } = await start(["m1"], () => invitation.promise);
  runner.stop();
  invitation.resolve("invitation");
  await settle();
  expect(calls).toEqual([]);
});
