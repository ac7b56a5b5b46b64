// An in-memory agent for executors. It records their calls, and sends the events that the test gives it.
import { decodeJson, encodeJson } from "../../../../src/contract/codec/codec.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { ExecutorCall, ExecutorEvent } from "../../../../src/contract/types.ts";
import {
  type BodyReader,
  type ExecutorOptions,
  FrameworkError,
  type MessageInit,
  type TransportRequest,
  type TransportResponse,
} from "../../../../src/frameworks/sdk/index.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { VirtualClock } from "../../agents/rig/virtual-clock.ts";

export class ScriptedAgent {
  readonly clock = new VirtualClock();
  readonly calls: ExecutorCall[] = [];
  readonly authorizations = new Set<string | undefined>();
  /** `ExecutorInfo.data`. */
  data = "";
  acknowledges = true;
  /** The status of every response, if it is an error. */
  errorStatus: number | undefined;
  isDown = false;
  #stream: BodyReader | undefined;

  options(variables: Readonly<Record<string, string>> = {}): ExecutorOptions {
    const transport = {
      request: async (request: TransportRequest) => this.#respond(request),
      close: () => undefined,
    };
    return {
      environment: {
        MESOS_AGENT_ENDPOINT: "agent:5051",
        MESOS_FRAMEWORK_ID: "f",
        MESOS_EXECUTOR_ID: "e",
        ...variables,
      },
      platform: { clock: this.clock, connect: () => transport },
    };
  }

  send(event: MessageInit<ExecutorEvent>): void {
    const json = encodeJson<ExecutorEvent>(messageTypes.ExecutorEvent, event);
    this.#stream?.onBytes(Buffer.from(`${Buffer.byteLength(json)}\n${json}`));
  }

  launch(id: string, data: object = {}): void {
    const ids = { task_id: { value: id }, agent_id: { value: "a" } };
    this.send({
      type: "LAUNCH",
      launch: { task: { name: id, ...ids, data: Buffer.from(JSON.stringify(data)) } },
    });
  }

  crash(): void {
    this.isDown = true;
    this.#stream?.onEnd(new Error("connection reset"));
    this.#stream = undefined;
  }

  /** The updates of UPDATE calls, as `task state message`. */
  updates(): readonly string[] {
    const statuses = this.calls.flatMap(({ update }) => update?.status ?? []);
    return statuses.map(({ task_id, state, message = "" }) => `${task_id.value} ${state} ${message}`.trim());
  }

  #respond({ body = "", headers }: TransportRequest): TransportResponse {
    if (this.isDown) throw new FrameworkError("connection-lost", "connection refused");
    const decoded = decodeJson(messageTypes.ExecutorCall, body);
    const call = assertDefined(decoded.ok ? decoded.value : undefined, "the call is valid");
    this.calls.push(call);
    this.authorizations.add(headers.Authorization);
    const status = this.errorStatus ?? (call.type === "SUBSCRIBE" ? 200 : 202);
    const read = (reader: BodyReader): void => {
      if (status === 200) this.#subscribe(reader);
      else reader.onEnd(undefined);
      const updates = call.update === undefined ? call.subscribe?.unacknowledged_updates : [call.update];
      if (!this.acknowledges || this.errorStatus !== undefined) return;
      for (const {
        status: { task_id, uuid = Buffer.of() },
      } of updates ?? [])
        this.send({ type: "ACKNOWLEDGED", acknowledged: { task_id, uuid } });
    };
    return { status, header: () => undefined, read, close: () => undefined };
  }

  #subscribe(reader: BodyReader): void {
    this.#stream = reader;
    const subscribed = {
      executor_info: { executor_id: { value: "e" }, data: Buffer.from(this.data) },
      framework_info: { user: "", name: "f" },
      agent_info: { hostname: "a1" },
    };
    this.send({ type: "SUBSCRIBED", subscribed });
  }
}
