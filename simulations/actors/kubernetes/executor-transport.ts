// The SDK executor's transport to the simulated agent on its machine.
import type { ExecutorStream } from "../../../src/agents/agent-types.ts";
import { validateExecutorCall } from "../../../src/agents/supervisor/executor-call-validation.ts";
import { decodeJson, encodeJson } from "../../../src/contract/codec/codec.ts";
import { encodeRecord } from "../../../src/contract/codec/record-io.ts";
import { messageTypes } from "../../../src/contract/message-types.ts";
import type { ExecutorCall } from "../../../src/contract/types.ts";
import { FrameworkError } from "../../../src/frameworks/sdk/errors.ts";
import type {
  BodyReader,
  Transport,
  TransportRequest,
  TransportResponse,
} from "../../../src/frameworks/sdk/platform.ts";
import { assert } from "../../../src/kernel/assert.ts";
import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";

const LATENCY_US = 200;
/** How soon the executor notices that the agent's process has ended. */
const POLL_US = 200_000;

export class ExecutorTransport implements Transport {
  readonly #loop: EventLoop;
  readonly #life: Incarnation;
  readonly #machine: AgentMachine;
  #streams = 0;

  constructor(loop: EventLoop, life: Incarnation, machine: AgentMachine) {
    this.#loop = loop;
    this.#life = life;
    this.#machine = machine;
  }

  request({ body = "", isStream }: TransportRequest): Promise<TransportResponse> {
    const { agent, life: agentLife } = this.#machine;
    const call = parseCall(body);
    return new Promise((resolve, reject) => {
      const response = new ResponseBody();
      const disconnect = (): void => {
        reject(new FrameworkError("connection-lost", "the agent is down"));
        response.end();
      };
      if (agent === null || agentLife === null) return this.#later(disconnect);
      const stream = isStream === true ? this.#streamTo(response) : null;
      this.#watch(agentLife, response, disconnect);
      this.#loop.schedule(LATENCY_US, agentLife, async () => {
        const { status, text } = await agent.executors.call(call, stream);
        this.#later(() => {
          if (status !== 200) response.end(text);
          const read = (reader: BodyReader): void => response.read(reader);
          resolve({ status, read, header: () => undefined, close: () => response.end() });
        });
      });
    });
  }

  /** The container's exit follows. */
  close(): void {}

  #streamTo(response: ResponseBody): ExecutorStream {
    return {
      id: `${this.#life.name} ${this.#streams++}`,
      send: (event) => {
        const record = encodeRecord(Buffer.from(encodeJson(messageTypes.ExecutorEvent, event)));
        this.#later(() => response.write(record));
      },
      close: () => this.#later(() => response.end()),
    };
  }

  #watch(agentLife: Incarnation, response: ResponseBody, disconnect: () => void): void {
    this.#loop.schedule(POLL_US, this.#life, () => {
      if (!agentLife.alive) disconnect();
      else if (!response.hasEnded) this.#watch(agentLife, response, disconnect);
    });
  }

  #later(action: () => void): void {
    this.#loop.schedule(LATENCY_US, this.#life, action);
  }
}

function parseCall(body: string): ExecutorCall {
  const call = decodeJson(messageTypes.ExecutorCall, body);
  assert(call.ok && !validateExecutorCall(call.value), "the executor's call is valid");
  return call.value;
}

/** Buffers chunks until a reader is attached. */
class ResponseBody {
  hasEnded = false;
  readonly #unread: Uint8Array[] = [];
  #reader: BodyReader | undefined;

  write(bytes: Uint8Array): void {
    if (this.hasEnded) return;
    if (this.#reader === undefined) this.#unread.push(bytes);
    else this.#reader.onBytes(bytes);
  }

  end(text = ""): void {
    if (this.hasEnded) return;
    if (text !== "") this.write(Buffer.from(text));
    this.hasEnded = true;
    this.#reader?.onEnd(undefined);
  }

  read(reader: BodyReader): void {
    const { hasEnded } = this;
    this.#reader = reader;
    for (const bytes of this.#unread.splice(0)) reader.onBytes(bytes);
    if (hasEnded) reader.onEnd(undefined);
  }
}
