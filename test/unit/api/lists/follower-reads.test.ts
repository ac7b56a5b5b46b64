// Follower reads with `?from=here`: responses are at least as recent as the leader's commit index.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, expect, it } from "vitest";
import { HEARTBEAT_INTERVAL_MS } from "../../../../src/api/limits.ts";
import { call, sendRequest, subscribe, subscribeOperator } from "../support/client.ts";
import { type Fixture, startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { createReadReplica, type TestReadReplica } from "../support/read-replica.ts";

const CALLS = ["GET_STATE", "GET_AGENTS", "GET_FRAMEWORKS", "GET_EXECUTORS", "GET_TASKS", "GET_ROLES"];
const PATHS = ["/state", "/state-summary", "/slaves", "/frameworks", "/tasks", "/roles"];

let leader: Fixture;
/** The port at which the follower expects the leader. */
let leaderPort: number;
let follower: Fixture;
let replica: TestReadReplica;
let framework: Awaited<ReturnType<typeof subscribe>>;

beforeEach(async () => {
  const clock = new ManualClock();
  leader = await startApi({}, clock);
  leaderPort = leader.port;
  framework = await subscribe(leader.port, { user: "root", name: "one" });
  await framework.nextOf("SUBSCRIBED");
  replica = createReadReplica(() => leader.master, clock);
  follower = await startApi({}, clock, {
    lists: replica,
    memberApiAddress: (id) => (id === OTHER ? `127.0.0.1:${leaderPort}` : null),
  });
  follower.master.loseLeadership(OTHER);
});

afterEach(() => framework.close());

it("a follower serves lists on request, and otherwise redirects to the leader", async () => {
  const asOf = leader.master.status().commitIndex;
  for (const path of PATHS) {
    expect((await sendRequest(follower.port, { path })).status).toBe(307);
    const { status, headers, text } = await sendRequest(follower.port, { path: `${path}?from=here` });
    expect([path, status, headers.age, headers["tepui-index"]]).toEqual([path, 200, "0", `${asOf}`]);
    if (path === "/frameworks") expect(text).toBe((await sendRequest(leader.port, { path })).text);
  }
  for (const type of CALLS) {
    expect((await call(follower.port, "/api/v1", { type })).status).toBe(307);
    const { status, body } = await call(follower.port, "/api/v1?from=here", { type });
    expect([type, status]).toEqual([type, 200]);
    expect(body).toEqual((await call(leader.port, "/api/v1?from=here", { type })).body);
  }
  expect(replica.queries.every(([, known]) => known === asOf)).toBe(true);
  const state = JSON.parse((await sendRequest(follower.port, { path: "/master/state?from=here" })).text);
  expect(state.leader).toBe(`master@127.0.0.1:${leader.port}`);
});

it("requests other than lists always go to the leader", async () => {
  expect((await sendRequest(follower.port, { path: "/weights?from=here" })).status).toBe(307);
  expect((await call(follower.port, "/api/v1?from=here", { type: "GET_WEIGHTS" })).status).toBe(307);
  const { status, headers } = await sendRequest(leader.port, { path: "/state?from=here" });
  expect([status, headers.age]).toEqual([200, "0"]);
  const [there, old] = ["/state?from=there", "/state?from=here&max_age=old"];
  expect((await sendRequest(follower.port, { path: there })).text).toBe(
    "Invalid from 'there': expecting here or leader",
  );
  expect((await sendRequest(follower.port, { path: old })).status).toBe(400);
});

it("a response may be as old as max_age allows, and reports its age", async () => {
  const path = "/state?from=here&max_age=10";
  await sendRequest(follower.port, { path });
  follower.clock.advance(4_000);
  leader.master.loseLeadership(null);
  const { status, headers } = await sendRequest(follower.port, { path });
  expect([status, headers.age]).toEqual([200, "4"]);
  expect((await sendRequest(follower.port, { path: "/state?from=here" })).status).toBe(307);
  follower.clock.advance(7_000);
  expect((await sendRequest(follower.port, { path })).status).toBe(307);
});

it("a request to an unresponsive leader times out", async () => {
  const silent = createServer();
  await once(silent.listen(0, "127.0.0.1"), "listening");
  leaderPort = (silent.address() as AddressInfo).port;
  const request = once(silent, "request");
  const response = sendRequest(follower.port, { path: "/state?from=here" });
  await request;
  follower.clock.advance(5_000);
  expect((await response).status).toBe(307);
  silent.close();
  silent.closeAllConnections();
});

it("an operator stream from a follower survives an election, and ends when no leader is reachable", async () => {
  expect((await subscribeOperator(follower.port)).head.status).toBe(307);
  const stream = await subscribeOperator(follower.port, "?from=here");
  expect(stream.head.headers["tepui-index"]).toBe(`${leader.master.status().commitIndex}`);
  expect((await stream.next()).subscribed.get_state.get_frameworks.frameworks).toHaveLength(1);
  const status = follower.master.status.bind(follower.master);
  follower.master.status = () => ({ ...status(), commitIndex: leader.master.status().commitIndex });
  for (const leaderId of [OTHER, OTHER, null, OTHER, null, null]) {
    await stream.nextOf("HEARTBEAT");
    follower.master.loseLeadership(leaderId);
    follower.clock.advance(HEARTBEAT_INTERVAL_MS);
  }
  expect([await stream.nextRecord(), stream.ended]).toEqual([null, "clean"]);
  expect(replica.feeds.map(({ signal }) => signal.aborted)).toEqual([true]);
});

it("an operator stream ends when the leader responds but the follower stops receiving its commits", async () => {
  const stream = await subscribeOperator(follower.port, "?from=here");
  expect(follower.master.status().commitIndex).toBeLessThan(leader.master.status().commitIndex);
  for (let beats = 0; beats < 2; beats++) {
    await stream.nextOf("HEARTBEAT");
    follower.clock.advance(HEARTBEAT_INTERVAL_MS);
  }
  expect(await stream.nextRecord()).toBeNull();
});
