// If the read replica cannot follow the log, the main thread serves the requests.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { createReadReplica } from "../../../../src/host/read-replica/read-replica.ts";
import { asIndex } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { eventually } from "../../../support/cluster.ts";
import { LocalMaster } from "../../api/support/local-master.ts";

const ADVERTISED = { id: "m", host: "127.0.0.1", port: 5050, version: "0" };
const REQUEST = {
  query: { kind: "state" },
  asOf: asIndex(0),
  self: { advertised: ADVERTISED, startedAt: 0, flags: {} },
  filter: null,
  leader: null,
  wantsCompressed: false,
} as const;

test("falls back to the main thread if there is no log to read", async () => {
  const dataDirectory = await mkdtemp(join(tmpdir(), "tepui-reader-"));
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (event: string) => void errors.push(event) };
  const logging = { level: "silent", name: "test", pretty: false } as const;
  const reader = createReadReplica({ dataDirectory, logging }, new LocalMaster(nodeClock), logger);
  expect(await reader.list(REQUEST)).toBeNull();
  let isNotified = false;
  reader.follow(
    () => undefined,
    () => {
      isNotified = true;
    },
  );
  await eventually("the thread to end", () => errors.length > 0);
  expect(isNotified).toBe(true);
  expect(errors).toEqual(["read-replica.exited"]);
  expect(await reader.list(REQUEST)).toBeNull();
  await reader.stop();
  await rm(dataDirectory, { recursive: true });
});
