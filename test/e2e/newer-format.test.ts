// A master whose log was written by a newer release.
import { join } from "node:path";
import { expect, test } from "vitest";
import { createNodeDisk } from "../../src/host/node/disk.ts";
import { asId, asIndex, type MemberId } from "../../src/kernel/ids.ts";
import { openLog } from "../../src/log/index.ts";
import { encodeMembership } from "../../src/master/storage/membership-header.ts";
import { createPreamble } from "../../src/state/checkpoint/frames.ts";
import { packValue } from "../../src/state/codec/packing.ts";
import { FORMAT_VERSION } from "../../src/state/format.ts";
import { startTestCluster } from "../support/cluster.ts";
import { tepui } from "../support/tepui.ts";

const NEWER = FORMAT_VERSION + 1;

test.for(["entry", "snapshot"])(
  "a newer %s stops the master with advice",
  async (kind, { onTestFinished }) => {
    const cluster = await startTestCluster({ masters: 1, agents: 0 });
    onTestFinished(() => cluster.destroy());
    await (await cluster.ready()).stop("SIGTERM");
    const { log, hardState } = await openLog({
      disk: createNodeDisk(cluster.dataDirectory),
      directory: "m1/log",
    });
    const point = { index: asIndex(log.lastIndex + 1), term: hardState.term };
    await log.append({ entries: [{ ...point, payload: packValue([NEWER, 0, 0, []]) }] });
    const membership = {
      voters: [asId<MemberId>("m1")],
      outgoing: [],
      learners: [],
      contacts: {},
    };
    if (kind === "snapshot")
      await log.writeSnapshot(point, [encodeMembership(membership), createPreamble(NEWER)]);
    await log.close();

    const member = `m1=127.0.0.1:${cluster.port + 2},${cluster.apis[0]}`;
    const { code, stderr } = await tepui([
      "master",
      "--id",
      "m1",
      "--member",
      member,
      "--data-dir",
      join(cluster.dataDirectory, "m1"),
    ]);
    expect(stderr).toContain(`Install Tepui 0.${NEWER} or newer`);
    expect(stderr).not.toMatch(/InvariantError|^\s+at /m);
    expect(code).toBe(70);
  },
);
