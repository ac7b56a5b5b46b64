// The scheduler API of a simulated master, over frames instead of HTTP. Validation, conversion and encoding are shared
// with src/api; only streams and requests are replaced.
import { pack, unpack } from "msgpackr";
import type { BaseContext } from "../../api/base-context.ts";
import { newStreamId } from "../../api/context.ts";
import { constraintsFromWire } from "../../api/convert/constraints.ts";
import {
  frameworkSpec,
  validateFrameworkInfo,
  validateSuppressedRoles,
} from "../../api/convert/frameworks.ts";
import { HEARTBEAT_INTERVAL_MS } from "../../api/limits.ts";
import { masterInfo } from "../../api/master-info.ts";
import { toCommand } from "../../api/scheduler/commands.ts";
import { errorEvent, HEARTBEAT, schedulerEvent, subscribedEvent } from "../../api/scheduler/events.ts";
import { requestCommand } from "../../api/scheduler/request.ts";
import { updateCommand } from "../../api/scheduler/update-framework.ts";
import { validateSchedulerCall } from "../../api/scheduler/validate.ts";
import { decodeJson, decodeProtobuf, encodeJson, encodeProtobuf } from "../../contract/codec/codec.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { SchedulerCall, SchedulerEvent } from "../../contract/types.ts";
import { asId, type FrameworkId, type MemberId, type StreamId } from "../../kernel/ids.ts";
import type { Connection, ConnectionHandler } from "../../kernel/ports.ts";
import { ok, type Result } from "../../kernel/result.ts";
import type { Outcome } from "../../master/types.ts";
import type { Command } from "../../state/commands.ts";
import type { FrameworkEvent } from "../../state/effects.ts";
import type { Framework } from "../../state/model.ts";

export type Encoding = "json" | "protobuf";

/** From a framework: the call's sequence number, its stream id (null for SUBSCRIBE), the encoding and the body. */
export type CallFrame = readonly [call: number, stream: string | null, encoding: Encoding, body: Uint8Array];
/** To a framework: an event, or the response to a call. The text of a 307 is the leader's name, or "". */
export type ResponseFrame =
  | readonly [kind: "event", stream: string, body: Uint8Array]
  | readonly [kind: "answer", call: number, status: number, text: string];

interface Stream {
  readonly id: StreamId;
  readonly connection: Connection;
  readonly encoding: Encoding;
  /** Null until the subscription is committed. */
  frameworkId: FrameworkId | null;
  isClosed: boolean;
  /** Whether the stream receives heartbeats. */
  readonly heartbeats: boolean;
}

export class SchedulerServer {
  readonly #context: BaseContext;
  readonly #waiting = new Map<StreamId, Stream>();
  readonly #byStream = new Map<StreamId, Stream>();
  readonly #byFramework = new Map<FrameworkId, Stream>();

  constructor(context: BaseContext) {
    this.#context = context;
  }

  /** @param heartbeats whether subscribers on this connection expect heartbeats */
  accept(connection: Connection, heartbeats = false): ConnectionHandler {
    const streams: Stream[] = [];
    return {
      onFrame: (frame) => void this.#receive({ connection, heartbeats }, streams, frame),
      onClose: () => {
        for (const stream of streams) this.#closed(stream);
      },
    };
  }

  deliver(frameworkId: FrameworkId, event: FrameworkEvent): void {
    if (event.kind === "subscribed") {
      this.#bind(frameworkId, event.streamId);
      return;
    }
    const stream = this.#byFramework.get(frameworkId);
    if (stream !== undefined) send(stream, schedulerEvent(event, false));
  }

  /** Whether the stream waits for its subscription to be committed. */
  isWaiting(streamId: StreamId): boolean {
    return this.#waiting.has(streamId);
  }

  endStream(streamId: StreamId, error: string | null): void {
    const stream = this.#byStream.get(streamId);
    if (stream === undefined) return;
    if (error !== null) send(stream, errorEvent(error));
    this.#end(stream);
  }

  endAll(): void {
    for (const stream of [...this.#byStream.values()]) this.#end(stream);
  }

  async #receive(
    from: Pick<Stream, "connection" | "heartbeats">,
    streams: Stream[],
    frame: Uint8Array,
  ): Promise<void> {
    const [number, streamId, encoding, body] = unpack(frame) as CallFrame;
    const reply = ([status, text = ""]: readonly [number, string?]): void =>
      sendTo(from.connection, ["answer", number, status, text]);
    if (!this.#context.isLeading()) return reply(this.#redirect());
    const decoded = decode(encoding, body);
    if (!decoded.ok) return reply([400, decoded.error]);
    const problem = validateSchedulerCall(decoded.value);
    if (problem !== null) return reply([400, problem]);
    if (decoded.value.type !== "SUBSCRIBE") return reply(await this.#execute(decoded.value, streamId));
    const stream = this.#newStream(from, encoding);
    streams.push(stream);
    const rejection = await this.#subscribe(decoded.value, stream);
    if (rejection !== null) reply(rejection);
  }

  #newStream(from: Pick<Stream, "connection" | "heartbeats">, encoding: Encoding): Stream {
    const id = newStreamId(this.#context);
    return { id, ...from, encoding, frameworkId: null, isClosed: false };
  }

  async #execute(call: SchedulerCall, streamId: string | null): Promise<readonly [number, string]> {
    const frameworkId = asId<FrameworkId>(call.framework_id?.value ?? "");
    const state = this.#context.master.state();
    const framework = state.frameworks.get(frameworkId);
    if (framework === undefined) return [400, "Framework cannot be found"];
    if (framework.connection.kind !== "connected") return [403, "Framework is not subscribed"];
    if (framework.connection.streamId !== streamId)
      return [400, "The stream ID didn't match the stream ID of the framework"];
    const command = this.#commandOf(call, framework);
    if (!command.ok) return [400, command.error];
    if (command.value === null) return [202, ""];
    return this.#statusOf(await this.#context.master.submit(command.value));
  }

  #commandOf(call: SchedulerCall, framework: Framework): Result<Command | null, string> {
    const state = this.#context.master.state();
    const { regexLimits } = state.policy;
    if (call.type === "REQUEST") return requestCommand(call.request ?? {}, framework, state);
    if (call.update_framework === undefined) return ok(toCommand(call, framework.id, state));
    return updateCommand(call.update_framework, framework.id, regexLimits);
  }

  async #subscribe(call: SchedulerCall, stream: Stream): Promise<readonly [number, string] | null> {
    const { subscribe, framework_id } = call;
    if (subscribe === undefined) return [400, "Expecting 'subscribe' to be present"];
    const info = subscribe.framework_info;
    const suppressed = subscribe.suppressed_roles ?? [];
    const problem = validateFrameworkInfo(info) ?? validateSuppressedRoles(suppressed, info);
    if (problem !== null) return [400, problem];
    const { regexLimits } = this.#context.master.state().policy;
    const constraints = constraintsFromWire(subscribe.offer_constraints, regexLimits);
    if (!constraints.ok) return [400, constraints.error];
    this.#waiting.set(stream.id, stream);
    const id = framework_id?.value ?? "";
    const outcome = await this.#context.master.submit({
      kind: "subscribe",
      frameworkId: id === "" ? null : asId<FrameworkId>(id),
      spec: frameworkSpec(info),
      suppressedRoles: suppressed.map((role) => asId(role)),
      ...(constraints.value === undefined ? {} : { offerConstraints: constraints.value }),
      streamId: stream.id,
    });
    if (outcome.kind === "done") return null;
    this.#waiting.delete(stream.id);
    return this.#statusOf(outcome);
  }

  #statusOf(outcome: Outcome): readonly [number, string] {
    switch (outcome.kind) {
      case "done":
        return [202, ""];
      case "rejected":
        return [outcome.rejection.code === "framework-not-connected" ? 403 : 400, outcome.rejection.message];
      case "not-leader":
        return [307, this.#addressOf(outcome.leader)];
      case "overloaded":
      case "unknown":
        return [503, outcome.kind];
    }
  }

  #redirect(): readonly [number, string] {
    const { role, leader, self } = this.#context.master.status();
    if (role === "leader") return [503, "Master has not finished recovery"];
    return [307, this.#addressOf(leader === self ? null : leader)];
  }

  #addressOf(leader: MemberId | null): string {
    return leader ?? "";
  }

  #bind(frameworkId: FrameworkId, streamId: StreamId): void {
    const stream = this.#waiting.get(streamId);
    this.#waiting.delete(streamId);
    if (stream === undefined || stream.isClosed) {
      this.#reportDisconnected(frameworkId, streamId);
      return;
    }
    stream.frameworkId = frameworkId;
    this.#byStream.set(streamId, stream);
    this.#byFramework.set(frameworkId, stream);
    send(stream, subscribedEvent(frameworkId, masterInfo(this.#context.advertised())));
    if (stream.heartbeats) this.#scheduleHeartbeat(stream);
  }

  #scheduleHeartbeat(stream: Stream): void {
    this.#context.clock.after(HEARTBEAT_INTERVAL_MS, () => {
      if (stream.isClosed) return;
      send(stream, HEARTBEAT);
      this.#scheduleHeartbeat(stream);
    });
  }

  #end(stream: Stream): void {
    this.#unbind(stream);
    stream.isClosed = true;
    stream.connection.close();
  }

  #closed(stream: Stream): void {
    if (stream.isClosed) return;
    stream.isClosed = true;
    this.#waiting.delete(stream.id);
    const { frameworkId } = stream;
    if (frameworkId === null) return;
    this.#unbind(stream);
    this.#reportDisconnected(frameworkId, stream.id);
  }

  #unbind(stream: Stream): void {
    this.#byStream.delete(stream.id);
    const { frameworkId } = stream;
    if (frameworkId !== null && this.#byFramework.get(frameworkId) === stream) {
      this.#byFramework.delete(frameworkId);
    }
  }

  #reportDisconnected(frameworkId: FrameworkId, streamId: StreamId): void {
    void this.#context.master.submit({ kind: "disconnect-framework", frameworkId, streamId });
  }
}

function decode(encoding: Encoding, body: Uint8Array): ReturnType<typeof decodeProtobuf<SchedulerCall>> {
  if (encoding === "protobuf") return decodeProtobuf(messageTypes.SchedulerCall, body);
  return decodeJson(messageTypes.SchedulerCall, new TextDecoder().decode(body));
}

function send(stream: Stream, event: SchedulerEvent): void {
  const type = messageTypes.SchedulerEvent;
  const body =
    stream.encoding === "protobuf"
      ? encodeProtobuf(type, event)
      : new TextEncoder().encode(encodeJson(type, event));
  sendTo(stream.connection, ["event", stream.id, body]);
}

function sendTo(connection: Connection, frame: ResponseFrame): void {
  connection.send(pack(frame));
}
