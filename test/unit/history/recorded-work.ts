// Writes the records of services and jobs into a cluster's log, and reads the history's views of it.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { MemberRole } from "../../../src/access/namespaces.ts";
import {
  HistoryReader,
  handleHistoryRequest,
  LogFollower,
  SegmentCache,
  type Timeline,
} from "../../../src/history/index.ts";
import { flushSegment } from "../../../src/host/log-tools/history-cache.ts";
import { compressors } from "../../../src/host/node/compression.ts";
import { createNodeDisk } from "../../../src/host/node/disk.ts";
import { historyQueryHelpers } from "../../../src/host/read-replica/query-helpers.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import type { Reader } from "../../../src/state/read-filter.ts";
import { createClusterState } from "../../../src/state/snapshot.ts";
import { completeRecord } from "../../records/complete.ts";
import type { PreemptingCluster } from "../state/support/preempting-cluster.ts";

/** @param entriesPerSegment the log is cut into cached segments of this size */
export async function follow(cluster: PreemptingCluster, entriesPerSegment = 1_000) {
  const directory = await mkdtemp(join(tmpdir(), "tepui-timeline-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const cache = await SegmentCache.open(createNodeDisk(directory), compressors());
  const follower = new LogFollower(createClusterState(), 0).startCollecting();
  for (const [i, entry] of cluster.entries().entries()) {
    follower.apply({ index: i + 1, payload: encodeEntry(entry, FORMAT_VERSION) });
    if ((i + 1) % entriesPerSegment === 0) await flushSegment(cache, follower);
  }
  await flushSegment(cache, follower);
  const history = new HistoryReader(cache, [follower]);
  const get = async <View>(path: string, query = {}, reader?: Reader) =>
    (await handleHistoryRequest(history, { path, query, ...(reader && { reader }) }, historyQueryHelpers))
      .value as View;
  const lines = async (query = {}, reader?: Reader) =>
    (await get<Timeline>("timeline", query, reader)).lines.map(
      ({ text, count, detail }) => `${text}${count > 1 ? ` ×${count}` : ""}${detail ? ` (${detail})` : ""}`,
    );
  return { get, lines };
}

export function member(namespace: string, role: MemberRole = "developer"): Reader {
  const principal = { name: "kim", role: "member", memberships: [{ namespace, role }] } as const;
  return { principal, acls: { permissive: false, rules: [] } };
}

/** An undefined value deletes the key. @param request the user and the paths */
export function write(
  cluster: PreemptingCluster,
  name: string,
  values: object,
  request?: [string, ...string[]],
): void {
  const entries = Object.entries(values);
  cluster.wait(1_000);
  cluster.do({
    kind: "change-store",
    store: { owner: "services", name },
    expect: [],
    put: entries.flatMap(([key, value]) =>
      value === undefined ? [] : { key, value: JSON.stringify(completeRecord(key, value)) },
    ),
    deleted: entries.flatMap(([key, value]) => (value === undefined ? key : [])),
    ...(request && {
      onBehalfOf: [{ principal: request[0], action: "changed service", about: request.slice(1) }],
    }),
    askedBy: "services",
  });
}

export function deploy(
  cluster: PreemptingCluster,
  id: string,
  version: string,
  fields: object,
  by = "ci",
): void {
  const definition = { id, version, instances: 2, mem: 64, ...fields };
  write(cluster, "marathon", { [`spec/${id}@${version}`]: { definition }, [`wanted/${id}`]: version }, [
    by,
    id,
  ]);
}

export function crash(cluster: PreemptingCluster, id: string, taskId: string, fields = {}): void {
  const failure = {
    taskId,
    agentId: "a",
    host: "host-1",
    state: "TASK_FAILED",
    message: "status 3",
    ...fields,
  };
  write(cluster, "marathon", { [`failure/${id}`]: failure });
}
