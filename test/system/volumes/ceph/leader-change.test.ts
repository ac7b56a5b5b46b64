// The masters' leader changes while an agent takes over the Ceph volume of a real Postgres.
// Guards: nothing beyond test/system/volumes/ceph/power-loss.test.ts.

import { afterAll, beforeAll, expect, test } from "vitest";
import type { MasterStatus } from "../../../../src/cli/client/master-status.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { SetupCluster } from "../../../machines/setup-cluster.ts";
import { Database, POLL, startClusterForCeph, TAKEOVER_MS_MAX } from "./database.ts";

let cluster: SetupCluster;
let db: Database;

beforeAll(async () => {
  cluster = await startClusterForCeph(3);
  db = await Database.start(cluster);
});

afterAll(() => cluster?.destroy());

const status = () => cluster.get<MasterStatus>("/tepui/v1/status");

test("a takeover completes although the leader dies between the fence and the compare-and-set", async () => {
  const old = await db.writer();
  const next = db.otherThan(old);
  // The power loss in takeovers.test.ts includes the pull of the image. Here the election takes that time.
  await db.run(`tepui volume create pull --agent ${next.hostname}
    tepui job run --name pull --image postgres:17 -v pull:/data -- true`);
  await next.run("touch /run/pause-rbd");
  await old.powerOff();
  // The quorum will need this master.
  await db.powerOn(old);
  await cluster.start(old, "master");
  const takeover = db.takeoverMs(old);
  await expect.poll(() => next.read("/run/pause-rbd"), POLL).toContain("paused");
  const { leader, term } = await status();
  const machine = cluster.masters.find(({ address }) => leader?.apiAddress?.startsWith(`${address}:`));
  await cluster.stop(assertDefined(machine, "the leader"), "master", "SIGKILL");
  await next.run("rm /run/pause-rbd");
  const elapsed = await takeover;
  expect((await status()).term).toBeGreaterThan(term);
  await db.expectAllRowsOn(next);
  expect(elapsed).toBeLessThan(TAKEOVER_MS_MAX);
});
