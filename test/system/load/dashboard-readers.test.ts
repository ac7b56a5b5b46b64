// Dashboards that continuously read the whole cluster state must not cause an election. A read replica thread serves
// them.
// Guards: nothing.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createFixture, type Fixture } from "../../../bench/pipeline/workloads.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";

const AGENTS = 20;
const TASKS_PER_AGENT = 250;
const READS = 3;

let cluster: TestCluster;
let stage: Fixture | null = null;

beforeEach(async () => {
  cluster = await startTestCluster({ masters: 3, agents: 0 });
});

afterEach(() => {
  stage?.close();
  return cluster.destroy();
});

test("a cluster with 5,000 tasks keeps its leader while ten clients repeatedly read the full state", async () => {
  const { api, name } = await cluster.ready();
  stage = await createFixture(api, { agents: AGENTS, tasksPerAgent: TASKS_PER_AGENT });
  const before = await termOf(api);
  const byLeader = await fetchText(`http://${api}/state`);
  const state = (accept: string) => () => fetchText(`http://${api}/api/v1`, { type: "GET_STATE" }, accept);
  const readers = [
    state("application/json"),
    state("application/x-protobuf"),
    () => fetchText(`http://${api}/state`),
    () => subscribe(`http://${api}/api/v1`),
    () => fetchText(`http://${api}/api/v1`, { type: "GET_METRICS", get_metrics: {} }),
  ];
  await Promise.all([...readers, ...readers].map((read) => readAgain(read)));
  expect(await termOf(api)).toBe(before);
  const { get_state } = JSON.parse(await state("application/json")());
  expect(get_state.get_tasks.tasks.length).toBe(AGENTS * TASKS_PER_AGENT);
  const log = join(cluster.dataDirectory, "logs", `${name}.log`);
  await eventually("the read replica thread to respond", async () => {
    expect(await fetchText(`http://${api}/state`)).toBe(byLeader);
    return (await readFile(log, "utf8")).includes("list built");
  });
  const follower = cluster.apis.find((each) => each !== api);
  await eventually("a follower to serve the read", async () => {
    const request = { ...requestOf({ type: "GET_STATE" }, "application/json"), redirect: "manual" } as const;
    const response = await fetch(`http://${follower}/api/v1?from=here`, request);
    const text = await response.text();
    return response.status === 200 && text === (await state("application/json")());
  });
});

async function readAgain(read: () => Promise<unknown>): Promise<void> {
  for (let i = 0; i < READS; i++) await read();
}

async function fetchText(url: string, call?: object, accept = "application/json"): Promise<string> {
  const response = await fetch(url, call === undefined ? {} : requestOf(call, accept));
  expect(response.status).toBe(200);
  return response.text();
}

/** Reads the stream until the initial state has arrived, like a dashboard on reload. */
async function subscribe(url: string): Promise<void> {
  const response = await fetch(url, requestOf({ type: "SUBSCRIBE" }, "application/json"));
  let text = "";
  for await (const piece of response.body ?? []) {
    text += Buffer.from(piece).toString("latin1");
    if (text.endsWith('{"type":"HEARTBEAT"}')) break;
  }
  expect(text).toContain('"type":"SUBSCRIBED"');
}

function requestOf(call: object, accept: string): RequestInit {
  const headers = { "Content-Type": "application/json", Accept: accept };
  return { method: "POST", headers, body: JSON.stringify(call) };
}

async function termOf(api: string): Promise<number> {
  return ((await getJson(`http://${api}/tepui/v1/status`)) as { readonly term: number }).term;
}
