// Sends recorded requests to a cluster and collects the differences from Mesos. The caller decides which are expected.
import { decodeJson, decodeProtobuf, encodeJson } from "../../../src/contract/codec/codec.ts";
import { messageTypes } from "../../../src/contract/message-types.ts";
import type { SchedulerCall } from "../../../src/contract/types.ts";
import type { TestResponse } from "../../unit/api/support/client.ts";
import { eventDifferences, headerDifferences, responseDifferences, statusDifferences } from "./compare.ts";
import {
  bodyOf,
  type Ids,
  type Json,
  type Recording,
  recordingOf,
  recordsOf,
  streamEventsOf,
  withIds,
} from "./recordings.ts";
import { shapeDifferences } from "./shape.ts";
import {
  RecordStream,
  sendRequest,
  type Target,
  TestFramework,
  withoutLength,
  withTimeout,
} from "./target.ts";

export type Differences = readonly string[];

/** Replays a request that involves no event stream. */
export async function plainExchange(target: Target, name: string): Promise<Differences> {
  const recording = recordingOf(name);
  return withFramework(target, undefined, async (framework) => {
    if (JSON.stringify(recording.request).includes("-O")) await framework.offered();
    await prepare(framework, name);
    const ids = framework.ids();
    return responseDifferences(recording, await send(target, recording, ids), ids);
  });
}

/** Always tears the framework down afterward. */
export async function withFramework<Value>(
  target: Target,
  request: string | undefined,
  use: (framework: TestFramework) => Promise<Value>,
): Promise<Value> {
  const framework = await TestFramework.start(target, request);
  try {
    return await use(framework);
  } finally {
    await framework.tearDown();
  }
}

/** Replays a request that causes events on the framework's stream. */
export async function exchangeWithEvents(target: Target, name: string): Promise<Differences> {
  const recording = recordingOf(name);
  const protobuf = recording.request.body_base64 !== undefined;
  return withFramework(target, protobuf ? "protobuf/scheduler-subscribe" : undefined, async (framework) => {
    await prepare(framework, name);
    if (!NEEDS_NO_OFFER.has(name)) await framework.offered();
    const ids = framework.ids();
    const differences = [...responseDifferences(recording, await send(target, recording, ids), ids)];
    return [...differences, ...(await eventsDifferences(framework, streamEventsOf(recording), ids))];
  });
}

/** Collects events until the last recorded one arrives, then compares each with its recorded counterpart. */
async function eventsDifferences(
  framework: TestFramework,
  events: readonly Json[],
  ids: Ids,
): Promise<Differences> {
  const recorded = events.filter(({ type }) => CAUSED.has(type));
  const last = recorded.at(-1);
  const actual: Json[] = [];
  while (last !== undefined && actual.filter(sameAs(last)).length < recorded.filter(sameAs(last)).length) {
    actual.push(await framework.nextOf(...CAUSED));
  }
  const missing = recorded.filter((event) => !actual.some(sameAs(event)));
  const added = actual.filter((event) => !recorded.some(sameAs(event)));
  const offers = events.find(({ type }) => type === "OFFERS");
  return [
    ...missing.map((event) => `event ${nameOf(event)}: not sent`),
    ...added.map((event) => `event ${nameOf(event)}: added`),
    ...recorded.flatMap((event) => {
      const counterpart = actual.find(sameAs(event));
      return counterpart === undefined ? [] : eventDifferences(event, counterpart, ids);
    }),
    ...(offers === undefined ? [] : shapeDifferences(offers, await framework.nextOf("OFFERS"))),
  ];
}

function nameOf(event: Json): string {
  return event.update?.status.state ?? event.type;
}

/** Matches events of the same kind for the same task. */
function sameAs(event: Json): (other: Json) => boolean {
  const task = event.update?.status.task_id.value;
  return (other) => nameOf(other) === nameOf(event) && other.update?.status.task_id.value === task;
}

/** Compares the headers and first records of a subscription. */
export async function subscription(target: Target, name: string): Promise<Differences> {
  const recording = recordingOf(name);
  const ids = FAILOVERS.has(name) ? await disconnectedFramework(target) : { agent: await target.agentId() };
  const stream = await open(target, recording, ids);
  const actual = new TestEvents(stream, name);
  try {
    const differences = [...streamHeadDifferences(recording, stream.head)];
    const recorded = recordsOf(name, recording.response).filter(({ type }) => COMPARED.has(type));
    for (const event of recorded)
      differences.push(...shapeDifferences(event, await actual.nextOf(event.type)));
    if (recording.response.closed_by_peer === true) await withTimeout(stream.untilEnd());
    return differences;
  } finally {
    await end(target, stream, actual.frameworkId);
  }
}

/** Compares how a stream closes when its framework resubscribes. */
export async function failoverExchange(target: Target, name: string): Promise<Differences> {
  const recording = recordingOf(name);
  const stream = await open(target, recording, {});
  const events = new TestEvents(stream, name);
  await events.nextOf("SUBSCRIBED");
  const again = await reopen(target, name, events.frameworkId);
  const last = recordsOf(name, recording.response).at(-1);
  try {
    const differences = shapeDifferences(last, await events.nextOf("ERROR"));
    return (await withTimeout(stream.untilEnd())) === "clean"
      ? differences
      : [...differences, "the stream broke"];
  } finally {
    await end(target, again, events.frameworkId);
  }
}

/** Replays operator requests after populating every list in their responses. */
export async function operatorExchanges(
  target: Target,
  names: readonly string[],
): Promise<ReadonlyMap<string, Differences>> {
  await withFramework(target, undefined, async (framework) => {
    await framework.launch("t-life", "true");
    await framework.nextStatus("TASK_FINISHED");
  });
  return withFramework(target, undefined, async (framework) => {
    await framework.launch("t-finish", "true");
    await framework.nextStatus("TASK_FINISHED");
    await framework.launchRecorded();
    await framework.offered();
    const differences = new Map<string, Differences>();
    for (const name of names) {
      const recording = recordingOf(name);
      const response = await send(target, recording, framework.ids());
      differences.set(name, responseDifferences(recording, response, framework.ids()));
    }
    return differences;
  });
}

/** Replays the quota requests in the given order. Roles in a response may be in any order. */
export async function quotaExchanges(
  target: Target,
  names: readonly string[],
): Promise<ReadonlyMap<string, Differences>> {
  return withFramework(target, undefined, async (framework) => {
    const found = new Map<string, Differences>();
    await framework.offered();
    for (const name of names) {
      const recording = recordingOf(name);
      const response = await send(target, recording, framework.ids());
      const { body } = recording.response;
      const compare = body === undefined ? responseDifferences : headDifferences;
      const differences = [...compare(recording, response, framework.ids())];
      if (body !== undefined && canonicalJson(body) !== canonicalJson(JSON.parse(response.text))) {
        differences.push(`body: ${response.text}`);
      }
      for (const event of recording.scheduler_stream_events ?? []) {
        differences.push(...shapeDifferences(event, await framework.nextOf(event.type)));
      }
      found.set(name, differences);
    }
    return found;
  });
}

function headDifferences(recording: Recording, response: TestResponse, ids: Ids): Differences {
  return [...statusDifferences(recording, response), ...headerDifferences(recording, response, ids)];
}

/** Serializes with sorted keys and sorted lists. */
function canonicalJson(value: Json): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).sort().join(",")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const fields = Object.keys(value).sort();
  return `{${fields.map((name) => `${name}:${canonicalJson(value[name])}`).join(",")}}`;
}

/** Replays the weights requests in the given order. Response bodies must match exactly. */
export async function weightsExchanges(
  target: Target,
  names: readonly string[],
): Promise<ReadonlyMap<string, Differences>> {
  return withFramework(target, undefined, async (framework) => {
    const found = new Map<string, Differences>();
    for (const name of names) {
      const recording = recordingOf(name);
      await framework.offered();
      const response = await send(target, recording, framework.ids());
      const differences = [...responseDifferences(recording, response, framework.ids())];
      if (
        recording.response.body !== undefined &&
        JSON.stringify(recording.response.body) !== response.text
      ) {
        differences.push(`body: ${response.text}`);
      }
      for (const event of recording.scheduler_stream_events ?? []) {
        differences.push(...shapeDifferences(event, await framework.nextOf(event.type)));
      }
      found.set(name, differences);
    }
    return found;
  });
}

/** Replays the reservation and volume requests in the given order. They rescind outstanding offers. */
export async function operationsExchanges(
  target: Target,
  names: readonly string[],
): Promise<ReadonlyMap<string, Differences>> {
  return withFramework(target, undefined, async (framework) => {
    const found = new Map<string, Differences>();
    for (const name of names) {
      const recording = withAgentIdInForm(recordingOf(name), framework.ids());
      if (recording.scheduler_stream_events !== undefined) await framework.nextOf("OFFERS");
      const response = await send(target, recording, framework.ids());
      const differences = [...responseDifferences(recording, response, framework.ids())];
      for (const event of recording.scheduler_stream_events ?? []) {
        if (event.type === "RESCIND")
          differences.push(...shapeDifferences(event, await framework.nextOf(event.type)));
      }
      found.set(name, differences);
    }
    return found;
  });
}

/** Replaces the agent id in form-encoded bodies. */
function withAgentIdInForm(recording: Recording, { agent = "" }: Ids): Recording {
  const text = JSON.stringify(recording).replace(/slaveId=[\da-f-]+-S\d+/, `slaveId=${agent}`);
  return JSON.parse(text) as Recording;
}

/** Compares the events that a framework receives when its task's agent unregisters. */
export async function agentRemovalExchange(target: Target, name: string): Promise<Differences> {
  const framework = await TestFramework.start(target, name);
  try {
    const ids = framework.ids();
    await framework.launch("t-both", "while true; do sleep 1; done");
    await framework.nextStatus("TASK_RUNNING");
    await framework.offered();
    await target.unregisterAgent();
    const records = recordsOf(name, recordingOf(name).response);
    const differences: string[] = [];
    for (const recorded of records.slice(-3)) {
      // These must arrive in order. The task's freed resources may also be offered and rescinded in between.
      const actual = await framework.nextOf(recorded.type);
      differences.push(...eventDifferences(recorded, actual, ids));
    }
    return differences;
  } finally {
    await target.startAgent();
    await framework.tearDown();
  }
}

/** Compares the operator events for a framework's lifecycle and for the removal and addition of an agent. */
export async function operatorStreams(target: Target): Promise<ReadonlyMap<string, Differences>> {
  const names = ["operator/subscribe-stream", "operator/subscribe-stream-agent-added-removed"];
  const stream = await open(target, recordingOf(names[0] ?? ""), {});
  const received: Json[] = [];
  const listening = listen(stream, received);
  const framework = await TestFramework.start(target);
  await framework.launch("t-life", "true");
  await framework.nextStatus("TASK_FINISHED");
  const again = await reopen(target, "scheduler/subscribe-failover", framework.ids().framework ?? "");
  await target.unregisterAgent();
  await target.startAgent();
  await end(target, again, framework.ids().framework ?? "");
  await until(received, "FRAMEWORK_REMOVED");
  stream.close();
  await listening;
  return new Map(
    names.map((name) => [name, operatorEventDifferences(recordingOf(name), stream.head, received)]),
  );
}

function operatorEventDifferences(
  recording: Recording,
  response: TestResponse,
  received: readonly Json[],
): Differences {
  const records = recording.response.records ?? [];
  const types = [...new Set(records.map(({ type }) => type as string))];
  return [
    ...streamHeadDifferences(recording, response),
    ...types.flatMap((type) => {
      const actual = received.find((event) => event.type === type);
      if (actual === undefined) return [`${type}: not received`];
      const counterpart = records.find((event) => event.type === type && hasSameState(event, actual));
      return shapeDifferences(
        withoutState(counterpart ?? records.find((event) => event.type === type)),
        withoutState(actual),
      );
    }),
  ];
}

/** Only updates with the same task state are compared. */
function hasSameState(recorded: Json, actual: Json): boolean {
  return recorded.task_updated?.state === actual.task_updated?.state;
}

/** The initial state depends on earlier tests. GET_STATE is compared elsewhere. */
function withoutState(event: Json): Json {
  if (event.subscribed?.get_state === undefined) return event;
  const lists = Object.keys(event.subscribed.get_state).sort();
  return { ...event, subscribed: { ...event.subscribed, get_state: lists } };
}

async function listen(stream: RecordStream, received: Json[]): Promise<void> {
  for (;;) {
    const record = await stream.nextRecord();
    if (record === null) return;
    received.push(JSON.parse(record.toString("utf8")));
  }
}

async function until(received: readonly Json[], type: string): Promise<void> {
  for (let i = 0; i < 1_000 && !received.some((event) => event.type === type); i++) {
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

/** Event types that a call causes. Other events in the recording are unrelated. */
const CAUSED: ReadonlySet<string> = new Set(["UPDATE", "FAILURE", "MESSAGE", "RESCIND"]);
/** Event types that a subscription receives regardless of other cluster activity. */
const COMPARED: ReadonlySet<string> = new Set(["SUBSCRIBED", "HEARTBEAT", "OFFERS", "ERROR"]);
const FAILOVERS: ReadonlySet<string> = new Set(["scheduler/subscribe-failover"]);
/** These requests refer to no offer, or to a nonexistent one. */
const NEEDS_NO_OFFER: ReadonlySet<string> = new Set([
  "scheduler/kill",
  "scheduler/reconcile-implicit",
  "scheduler/reconcile-explicit",
]);

/** Recreates the state that the recorded cluster had before the request. */
async function prepare(framework: TestFramework, name: string): Promise<void> {
  if (name === "scheduler/error-call-after-teardown") await framework.call({ type: "TEARDOWN" });
  if (NEEDS_NO_OFFER.has(name)) {
    await framework.launchRecorded();
  }
}

async function disconnectedFramework(target: Target): Promise<Ids> {
  const framework = await TestFramework.start(target);
  framework.stream.close();
  return framework.ids();
}

export function send(target: Target, recording: Recording, ids: Ids): Promise<TestResponse> {
  const { method, path } = recording.request;
  const body = bodyOf(recording, ids);
  return sendRequest(target.port, {
    method,
    path: withIds(path, ids),
    headers: headersOf(recording, ids),
    ...(body === undefined ? {} : { body }),
  });
}

function open(target: Target, recording: Recording, ids: Ids): Promise<RecordStream> {
  const { method, path } = recording.request;
  const body = bodyOf(recording, ids);
  return RecordStream.open(target.port, {
    method,
    path,
    headers: headersOf(recording, ids),
    ...(body === undefined ? {} : { body }),
  });
}

/** Resubscribes with the framework's assigned id. */
function reopen(target: Target, name: string, framework: string): Promise<RecordStream> {
  const { request } = recordingOf(name);
  const call = callOf(recordingOf(name));
  const framework_id = { value: framework };
  const subscribe = {
    ...call.subscribe,
    framework_info: { ...call.subscribe?.framework_info, id: framework_id },
  };
  const body = encodeJson(messageTypes.SchedulerCall, { ...call, framework_id, subscribe } as SchedulerCall);
  const headers = { ...withoutLength(request.headers), "Content-Type": "application/json" };
  return RecordStream.open(target.port, { method: "POST", path: request.path, headers, body });
}

function callOf(recording: Recording): SchedulerCall {
  const body = bodyOf(recording, {}) ?? Buffer.alloc(0);
  const decoded =
    recording.request.body_base64 === undefined
      ? decodeJson(messageTypes.SchedulerCall, body.toString("utf8"))
      : decodeProtobuf(messageTypes.SchedulerCall, body);
  if (!decoded.ok) throw new Error(decoded.error);
  return decoded.value;
}

/** Replaces a valid recorded stream id with the current one. */
function headersOf(recording: Recording, ids: Ids): Readonly<Record<string, string>> {
  const headers = withoutLength(recording.request.headers);
  const recorded = headers["Mesos-Stream-Id"];
  if (recorded === undefined || ids.stream === undefined || WRONG_STREAM.has(recording.name)) return headers;
  return { ...headers, "Mesos-Stream-Id": ids.stream };
}

const WRONG_STREAM: ReadonlySet<string> = new Set([
  "scheduler/error-garbage-stream-id",
  "scheduler/error-wrong-stream-id",
  "scheduler/error-old-stream-id-after-failover",
]);

function streamHeadDifferences(recording: Recording, response: TestResponse): Differences {
  const status = statusDifferences(recording, response);
  return status.length > 0 ? status : headerDifferences(recording, response, {});
}

/** Decodes the events of a subscription in its requested format. */
class TestEvents {
  frameworkId = "";
  private readonly stream: RecordStream;
  private readonly name: string;

  constructor(stream: RecordStream, name: string) {
    this.stream = stream;
    this.name = name;
  }

  nextOf(type: string): Promise<Json> {
    return withTimeout(this.firstOf(type));
  }

  private async firstOf(type: string): Promise<Json> {
    for (;;) {
      const record = await this.stream.nextRecord();
      if (record === null) throw new Error(`the stream ended before a ${type}`);
      const event = this.eventOf(record);
      this.frameworkId = event.subscribed?.framework_id?.value ?? this.frameworkId;
      if (event.type === type) return event;
    }
  }

  private eventOf(record: Buffer): Json {
    if (this.stream.head.headers["content-type"] === "application/json")
      return JSON.parse(record.toString("utf8"));
    const [event] = recordsOf(this.name, {
      status: 200,
      headers: {},
      records_base64: [record.toString("base64")],
    });
    return event;
  }
}

/** Closes the stream, and tears down the framework unless its subscription was rejected. */
async function end(target: Target, stream: RecordStream, frameworkId: string): Promise<void> {
  if (frameworkId !== "") {
    const body = JSON.stringify({ type: "TEARDOWN", teardown: { framework_id: { value: frameworkId } } });
    const headers = { "Content-Type": "application/json" };
    await sendRequest(target.port, { method: "POST", path: "/api/v1", headers, body });
  }
  stream.close();
}
