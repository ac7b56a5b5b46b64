// Every master must stream the same operator events as the leader, without a gap on failover.
// Guards: nothing.

import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";
import { type RecordStream, subscribeOperator } from "../../unit/api/support/client.ts";

let cluster: TestCluster;

beforeEach(async () => {
  cluster = await startTestCluster({ masters: 3, hasStableLeader: true, agents: 1 });
});

afterEach(() => cluster.destroy());

test("followers stream the same events as the leader and continue after it is killed", async () => {
  const leader = await cluster.ready();
  const followers = cluster.masters.filter((each) => each !== leader);
  const at = ({ api }: { readonly api: string }, query = "", accept?: string) =>
    subscribeOperator(Number(api.split(":")[1]), query, accept);
  const leaders = await at(leader);
  const streams = await Promise.all(followers.map((each) => at(each, "?from=here")));
  const PROTOBUF = "application/x-protobuf";
  const [packed, packedHere] = [await at(leader, "", PROTOBUF), await at(leader, "?from=here", PROTOBUF)];

  // With the default election timeout, this stall would end the leader's streams.
  process.kill(leader.pid() as number, "SIGSTOP");
  await sleep(1_000);
  process.kill(leader.pid() as number, "SIGCONT");
  await runTask("before", [leaders, ...streams], 1);
  expect(typesOf(leaders)).toEqual(expect.arrayContaining(["SUBSCRIBED", "TASK_ADDED", "TASK_UPDATED"]));
  for (const stream of streams) expect(eventsOf(stream)).toEqual(eventsOf(leaders));
  await eventually(
    "the same events in protobuf",
    () => eventsOf(packedHere).length === eventsOf(leaders).length,
  );
  expect(eventsOf(packedHere)).toEqual(eventsOf(packed));

  await leader.stop("SIGKILL");
  await leaders.untilEnd();
  await runTask("after", streams, 2);
  // One of the followers is now the leader.
  const [one = [], other] = streams.map(eventsOf);
  expect(one).toEqual(other);
  const ends = one.map((text) => JSON.parse(text).task_updated?.status).filter(Boolean);
  expect(ends.filter(({ state }) => state === "TASK_FINISHED")).toHaveLength(2);
  expect(streams.map(({ ended }) => ended)).toEqual([null, null]);
  for (const stream of streams) stream.close();
});

/** Runs a task and waits until every stream has `count` FRAMEWORK_REMOVED events. */
async function runTask(name: string, streams: readonly RecordStream[], count: number): Promise<void> {
  const { code } = await tepui(["run", "--master", cluster.apis.join(), "--name", name, "--", "true"]);
  expect(code).toBe(0);
  const hasReported = (stream: RecordStream) =>
    typesOf(stream).filter((type) => type === "FRAMEWORK_REMOVED").length === count;
  await eventually(`all streams to report ${name}`, () => streams.every(hasReported));
}

/** Drops heartbeats, which each stream times separately. In protobuf a heartbeat is two bytes. */
function eventsOf({ records }: RecordStream): readonly string[] {
  const texts = records.map((record) => record.toString("latin1"));
  return texts.filter((text) => text.length > 2 && text !== '{"type":"HEARTBEAT"}');
}

function typesOf(stream: RecordStream): readonly string[] {
  return eventsOf(stream).map((text) => JSON.parse(text).type);
}
