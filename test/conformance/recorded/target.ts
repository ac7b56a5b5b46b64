// The cluster under test, and a framework like the one in the recordings.

import type { MessageType } from "../../../src/contract/codec/schema.ts";
import { messageTypes } from "../../../src/contract/message-types.ts";
import { call, RecordStream, sendRequest } from "../../unit/api/support/client.ts";
import type { Ids, Json } from "./recordings.ts";
import { fromProtobuf, recordingOf } from "./recordings.ts";

/** A cluster with one agent: 2 cpus, 4096 MB, attributes rack and zone, and nothing running. */
export interface Target {
  /** The leader's API port on 127.0.0.1. */
  readonly port: number;
  agentId(): Promise<string>;
  /** Unregisters the agent permanently. */
  unregisterAgent(): Promise<void>;
  /** Starts a new agent after the previous one has unregistered. */
  startAgent(): Promise<void>;
  stop(): Promise<void>;
}

const EVENT_TIMEOUT_MS = 10_000;

/** A subscribed framework that acknowledges every update and tracks its offers. */
export class TestFramework {
  readonly stream: RecordStream;
  readonly port: number;
  readonly format: "json" | "protobuf";
  private frameworkId = "";
  /** Outstanding offers, newest last. Resources that a task frees may arrive in a separate offer. */
  private offerIds: readonly string[] = [];
  private readonly agentId: string;

  private constructor(port: number, stream: RecordStream, agentId: string, format: "json" | "protobuf") {
    this.port = port;
    this.stream = stream;
    this.agentId = agentId;
    this.format = format;
  }

  /** @param request the recorded SUBSCRIBE call that provides the FrameworkInfo */
  static async start(
    target: Pick<Target, "port" | "agentId">,
    request = "scheduler/subscribe-multi-role",
  ): Promise<TestFramework> {
    const recording = recordingOf(request);
    const protobuf = recording.request.body_base64 !== undefined;
    const stream = await RecordStream.open(target.port, {
      method: "POST",
      path: "/api/v1/scheduler",
      headers: withoutLength(recording.request.headers),
      body: protobuf
        ? Buffer.from(recording.request.body_base64 ?? "", "base64")
        : JSON.stringify(recording.request.body),
    });
    const format = stream.head.headers["content-type"] === "application/x-protobuf" ? "protobuf" : "json";
    const framework = new TestFramework(target.port, stream, await target.agentId(), format);
    const subscribed = await framework.next();
    framework.frameworkId = subscribed.subscribed.framework_id.value;
    await framework.next();
    return framework;
  }

  ids(): Ids {
    return {
      framework: this.frameworkId,
      agent: this.agentId,
      offer: this.offerIds.at(-1),
      stream: this.stream.streamId(),
      master: `127.0.0.1:${this.port}`,
    };
  }

  async next(): Promise<Json> {
    const record = await this.stream.nextRecord();
    if (record === null) throw new Error("the stream has ended");
    const type = messageTypes.SchedulerEvent as MessageType<unknown>;
    const event = this.format === "json" ? JSON.parse(record.toString("utf8")) : fromProtobuf(type, record);
    if (event.type === "OFFERS") {
      this.offerIds = [...this.offerIds, ...event.offers.offers.map((offer: Json) => offer.id.value)];
    }
    if (event.type === "RESCIND") {
      this.offerIds = this.offerIds.filter((id) => id !== event.rescind.offer_id.value);
    }
    if (event.type === "UPDATE") await this.acknowledge(event.update.status);
    return event;
  }

  /** Waits for an event of one of the types and skips others, with a timeout. */
  nextOf(...types: readonly string[]): Promise<Json> {
    return withTimeout(this.firstOf(types));
  }

  private async firstOf(types: readonly string[]): Promise<Json> {
    for (;;) {
      const event = await this.next();
      if (types.includes(event.type)) return event;
    }
  }

  async nextStatus(state: string): Promise<Json> {
    for (;;) {
      const { status } = (await this.nextOf("UPDATE")).update;
      if (status.state === state) return status;
    }
  }

  /** Waits until the framework has an offer. */
  async offered(): Promise<void> {
    if (this.offerIds.length === 0) await this.nextOf("OFFERS");
  }

  async call(body: object): Promise<number> {
    const whole = { framework_id: { value: this.frameworkId }, ...body };
    const headers = { "Mesos-Stream-Id": this.stream.streamId() };
    return (await call(this.port, "/api/v1/scheduler", whole, headers)).status;
  }

  /** Launches a shell command as a task. */
  async launch(taskId: string, shell: string, more: object = {}): Promise<void> {
    await this.offered();
    const resources = [
      { name: "cpus", type: "SCALAR", scalar: { value: 0.1 } },
      { name: "mem", type: "SCALAR", scalar: { value: 32 } },
    ];
    const task = {
      name: taskId,
      task_id: { value: taskId },
      agent_id: { value: this.agentId },
      resources,
      command: { shell: true, value: shell },
      ...more,
    };
    const operations = [{ type: "LAUNCH", launch: { task_infos: [task] } }];
    const offer_ids = this.offerIds.map((value) => ({ value }));
    const accept = { offer_ids, operations, filters: { refuse_seconds: 0 } };
    this.offerIds = [];
    await this.call({ type: "ACCEPT", accept });
  }

  /** Launches the task from the recordings and waits for the results of both its checks. */
  async launchRecorded(): Promise<void> {
    const [recorded] = recordingOf("scheduler/launch-health-and-check").request.body.accept.operations;
    const { labels, discovery, kill_policy, health_check, check } = recorded.launch.task_infos[0];
    const more = { labels, discovery, kill_policy, health_check, check };
    await this.launch("t-run", "while true; do sleep 1; done", more);
    for (;;) {
      const { healthy, check_status } = await this.nextStatus("TASK_RUNNING");
      if (healthy === true && check_status?.command?.exit_code !== undefined) return;
    }
  }

  async tearDown(): Promise<void> {
    await this.call({ type: "TEARDOWN" });
    this.stream.close();
  }

  private async acknowledge(status: Json): Promise<void> {
    const { uuid, task_id, agent_id } = status;
    if (uuid === undefined) return;
    await this.call({ type: "ACKNOWLEDGE", acknowledge: { uuid, task_id, agent_id } });
  }
}

export function withoutLength(headers: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const { Host: _host, "Content-Length": _length, ...others } = headers;
  return others;
}

export function withTimeout<Value>(promise: Promise<Value>): Promise<Value> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timed out after ${EVENT_TIMEOUT_MS} ms`)), EVENT_TIMEOUT_MS);
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}

/** Waits for an active agent and returns its id. */
export async function registeredAgent(port: number): Promise<string> {
  const deadline = Date.now() + EVENT_TIMEOUT_MS;
  while (Date.now() < deadline) {
    const response = await call(port, "/api/v1", { type: "GET_AGENTS" });
    const agent =
      response.status === 200
        ? JSON.parse(response.text).get_agents.agents.find((each: Json) => each.active)
        : undefined;
    if (agent !== undefined) return agent.agent_info.id.value;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  throw new Error("no agent is registered");
}

export { RecordStream, sendRequest };
