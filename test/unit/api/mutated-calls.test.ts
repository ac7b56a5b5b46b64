// Sends mutated copies of recorded requests to every call and endpoint of a master. A rejected request must get an
// explanation and change nothing, and none may cause an internal error. TEPUI_MUTANTS=2000 sets the number of mutations
// for each.
// Guards: access.
import { expect, it } from "vitest";
import { PATH_NAMES } from "../../../src/api/endpoints/routes.ts";
import { MASTER_CALLS, SCHEDULER_CALLS } from "../../../src/contract/calls/master-calls.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import type { Event } from "../../../src/state/events.ts";
import {
  bodyOf,
  type Ids,
  namesOf,
  type Recording,
  recordingOf,
} from "../../conformance/recorded/recordings.ts";
import { registeredAgent, TestFramework, withoutLength } from "../../conformance/recorded/target.ts";
import { requestHead, type TestRequest } from "./support/client.ts";
import { FakeAgent } from "./support/fake-agent.ts";
import { startApi } from "./support/fixture.ts";
import { mayContainAddress, mutateRequest } from "./support/mutate-request.ts";

const MUTANTS = Number(process.env.TEPUI_MUTANTS ?? 12);
/** Tepui's own calls, for which there are no recordings. */
const TEPUI_BODIES: Readonly<Record<string, string>> = {
  "POST /tepui/v1/members": '{"kind":"promote","id":"m2"}',
  "POST /tepui/v1/can-i": '{"words":["kill","task","x"]}',
  "POST /tepui/v1/tokens": '{"principal":"ops","role":"viewer","seconds":60}',
};

const recordings = ["scheduler", "operator", "legacy"].flatMap(namesOf).map(recordingOf);
const rows = [
  ...Object.keys(SCHEDULER_CALLS).map((type) => `/api/v1/scheduler ${type}`),
  ...Object.keys(MASTER_CALLS).map((type) => `/api/v1 ${type}`),
  ...PATH_NAMES,
];

/** Returns the recorded requests for a call or endpoint, or a minimal one. */
function requestsTo(row: string, ids: Ids): readonly TestRequest[] {
  const [first = "", second = ""] = row.split(" ");
  const isCall = first.startsWith("/");
  const isOfRow = ({ request: { method, path, body } }: Recording) =>
    isCall
      ? path === first && body?.type === second
      : path.split("?")[0] === second && (first === "ANY" || method === first);
  const sent = recordings.filter(isOfRow).map((recording) => ({
    ...recording.request,
    headers: { ...withoutLength(recording.request.headers), ...(isCall ? streamOf(ids) : {}) },
    body: bodyOf(recording, ids)?.toString() ?? "",
  }));
  if (sent.length > 0) return sent;
  const headers = { "Content-Type": "application/json" };
  if (isCall) return [{ method: "POST", path: first, headers, body: JSON.stringify({ type: second }) }];
  return [{ method: first === "ANY" ? "GET" : first, path: second, headers, body: TEPUI_BODIES[row] ?? "" }];
}

function streamOf({ stream = "" }: Ids): Readonly<Record<string, string>> {
  return { "Mesos-Stream-Id": stream };
}

it.each(rows)("%s", (row) => tryMutants(row, (ids) => requestsTo(row, ids)));

it("calls in protobuf", () =>
  tryMutants("protobuf", (ids) =>
    namesOf("protobuf")
      .filter((name) => !name.startsWith("protobuf/agent"))
      .map(recordingOf)
      .map((recording) => ({ recording, body: bodyOf(recording, ids) ?? Buffer.alloc(0) }))
      .filter(({ body }) => !mayContainAddress(body))
      .map(({ recording: { request }, body }) => ({
        ...request,
        headers: { ...withoutLength(request.headers), ...streamOf(ids) },
        body,
      })),
  ));

async function tryMutants(seed: string, requestsOf: (ids: Ids) => readonly TestRequest[]): Promise<void> {
  const { port, master, logs } = await startApi();
  const agent = new FakeAgent(port);
  agent.register();
  const framework = await TestFramework.start({ port, agentId: () => registeredAgent(port) });
  await framework.offered();
  master.allocates = false;
  const requests = requestsOf(framework.ids());
  const random = seededRandom(seed);
  const events: Event["kind"][] = [];
  master.watch(({ kind }) => void events.push(kind));
  const responses: { close(): void }[] = [];
  for (let i = 0; i < Math.max(MUTANTS, requests.length); i++) {
    const request = mutateRequest(random, requests[i % requests.length] ?? {});
    events.length = 0;
    const response = await requestHead(port, request);
    const { status, text } = response;
    if (status < 400) {
      responses.push(response);
      continue;
    }
    const description = `${JSON.stringify(request)}: ${status} ${text}`;
    // 501 means that the feature is not configured on this master.
    if (status !== 501) expect(status, description).toBeLessThan(500);
    expect(events, description).toEqual([]);
    if (status !== 404) expect(text, description).not.toBe("");
  }
  expect(logs.filter(({ event }) => event === "request failed")).toEqual([]);
  for (const response of responses) response.close();
  framework.stream.close();
  agent.close();
}

const ADDRESS = /"(?:\w*port|begin|end|number|ip)"\s*:\s*[\d.]+|\d+(?:\.\d+){3}|\w+:\/\/[^"\s]*/g;

it("never mutates addresses, hosts or ports", () => {
  const random = seededRandom("places");
  const bodies = recordings.flatMap(({ request }) => (request.body === undefined ? [] : [request.body]));
  for (const body of bodies.map((each) => JSON.stringify(each))) {
    const before = new Set(body.match(ADDRESS));
    for (let i = 0; i < 20; i++) {
      const { body: after } = mutateRequest(random, { method: "POST", path: "/", body });
      expect([...(String(after).match(ADDRESS) ?? [])].filter((address) => !before.has(address))).toEqual([]);
    }
  }
});
