// The consensus thread handles a master's heartbeats, votes and log, independently of the load on the main thread.
// consensus-link.ts starts it, and it exits with the process.

import { parentPort, workerData } from "node:worker_threads";
import { DISK_FULL_BYTES, DISK_RECOVERY_FACTOR } from "../../contract/limits.ts";
import { diskSpace } from "../../contract/metrics/machine.ts";
import { THREAD_POOL_SHARE } from "../../http/connections/limits.ts";
import { connections } from "../../http/connections/process-pool.ts";
import { assert } from "../../kernel/assert.ts";
import type { Disk, Logger } from "../../kernel/ports.ts";
import type { Channel } from "../../master/consensus/channel.ts";
import { openMember } from "../../master/consensus/member.ts";
import type { ToDecider, ToMember } from "../../master/consensus/messages.ts";
import { serializeError } from "../../master/consensus/serialized-error.ts";
import { electionTuning } from "../../raft/index.ts";
import { createLogger } from "../logging/pino-logger.ts";
import { raftNetwork } from "../net/raft-network.ts";
import { nodeClock } from "../node/clock.ts";
import { compressors } from "../node/compression.ts";
import { createNodeDisk } from "../node/disk.ts";
import { DiskReserve } from "../node/disk-reserve.ts";
import { startLagMonitor } from "../node/event-loop-lag.ts";
import { nodeRandom } from "../node/random.ts";
import { collectStartupGarbage } from "../node/startup-garbage.ts";
import type { ConsensusConfig, StartupResult } from "./consensus-link.ts";

assert(parentPort !== null, "this module must run in a worker thread");
const port = parentPort;

const channel: Channel<ToDecider, ToMember> = {
  post: (message, transfer = []) => port.postMessage(message, [...transfer]),
  listen: (onMessage) => void port.on("message", onMessage),
};

async function open(config: ConsensusConfig): Promise<StartupResult> {
  const { self, members, joining, clusterName, archive } = config;
  const logger = await createLogger(config.logging);
  connections.configure({ logger, share: THREAD_POOL_SHARE });
  const own = members.find(({ id }) => id === self);
  assert(own !== undefined, "the member list must include this master", { self });
  const { raftAddress } = own;
  const raft = await raftNetwork({ ...config.raft, self, raftAddress, logger });
  const member = await openMember(
    {
      self,
      members,
      joining,
      clusterName,
      clock: nodeClock,
      random: nodeRandom(),
      network: raft.network,
      disk: openDisk(config, logger),
      directory: "log",
      archive: {
        ...archive,
        compressor: compressors()[0],
        clock: nodeClock,
        shortages: () => shortagesOf(config),
      },
      raftListenAddress: raft.listenAddress,
      lag: startLagMonitor().lag,
      logger,
      tuning: {
        snapshotIntervalEntries: config.snapshotIntervalEntries,
        raft: electionTuning(config.electionTimeoutMs),
      },
    },
    channel,
  );
  // A pause would delay a leader's heartbeats.
  collectStartupGarbage(() => member.raft.status().role === "follower");
  return { kind: "opened", opened: { snapshotIndex: member.snapshotIndex, status: member.status } };
}

/** At the first level, a master that has refused work accepts it again. The second is a margin. */
async function shortagesOf({ dataDirectory }: ConsensusConfig): Promise<readonly number[]> {
  const space = await diskSpace(dataDirectory);
  return space === null
    ? []
    : [DISK_RECOVERY_FACTOR, 2].map((factor) => factor * DISK_FULL_BYTES - space.freeBytes);
}

function openDisk({ dataDirectory, reserveBytes = 0 }: ConsensusConfig, logger: Logger): Disk {
  const disk = createNodeDisk(dataDirectory);
  if (reserveBytes === 0) return disk;
  const reserve = new DiskReserve(dataDirectory, reserveBytes, logger);
  reserve.keepFilled(nodeClock);
  // On a full disk, the archive deletes segments instead.
  return reserve.protect(disk, (path) => !path.includes("/archive/"));
}

const opening = await open(workerData as ConsensusConfig).catch(
  (error: unknown): StartupResult => ({ kind: "failed", error: serializeError(error) }),
);
port.postMessage(opening);
