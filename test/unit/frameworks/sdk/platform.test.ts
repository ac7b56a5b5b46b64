// The SDK on an injected clock and transport, without real time or sockets.
import { expect, test } from "vitest";
import type { SchedulerCall, SchedulerEvent } from "../../../../src/contract/types.ts";
import {
  type BodyReader,
  Framework,
  runTasks,
  Store,
  type Transport,
  type TransportRequest,
  type TransportResponse,
} from "../../../../src/frameworks/sdk/index.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";

/** An in-memory master that sends nothing on the first subscription, and offers one agent on the next. */
class InMemoryMaster implements Transport {
  readonly calls: SchedulerCall[] = [];
  #reader: BodyReader | undefined;

  request({ body = "" }: TransportRequest): Promise<TransportResponse> {
    const call = JSON.parse(body) as SchedulerCall;
    this.calls.push(call);
    return Promise.resolve(
      call.type === "SUBSCRIBE"
        ? this.#response(200, (reader) => this.#subscribe(reader))
        : this.#handleCall(call),
    );
  }

  close(): void {
    this.#reader = undefined;
  }

  count(type: string): number {
    return this.calls.filter((call) => call.type === type).length;
  }

  #response(status: number, read: TransportResponse["read"]): TransportResponse {
    return { status, header: () => "stream", read, close: () => undefined };
  }

  #subscribe(reader: BodyReader): void {
    this.#reader = reader;
    const subscribed = { framework_id: { value: "f" }, heartbeat_interval_seconds: 100 };
    this.#sendEvent({ type: "SUBSCRIBED", subscribed });
  }

  #handleCall(call: SchedulerCall): TransportResponse {
    const [launch] = call.accept?.operations ?? [];
    const [task] = launch?.launch?.task_infos ?? [];
    if (call.type === "REVIVE" && this.count("SUBSCRIBE") > 1) this.#offer();
    if (task !== undefined) {
      const status = { task_id: task.task_id, state: "TASK_FINISHED" } as const;
      this.#sendEvent({ type: "UPDATE", update: { status } });
    }
    return this.#response(202, (reader) => reader.onEnd(undefined));
  }

  #offer(): void {
    const scalar = (name: string, value: number) =>
      ({ name, type: "SCALAR", scalar: { value }, role: "*" }) as const;
    const offer = {
      id: { value: "o" },
      framework_id: { value: "f" },
      agent_id: { value: "a" },
      hostname: "host",
      resources: [scalar("cpus", 1), scalar("mem", 100)],
    };
    this.#sendEvent({ type: "OFFERS", offers: { offers: [offer] } });
  }

  #sendEvent(event: SchedulerEvent): void {
    const text = JSON.stringify(event);
    queueMicrotask(() => this.#reader?.onBytes(Buffer.from(`${Buffer.byteLength(text)}\n${text}`)));
  }
}

test("a scheduler uses the injected clock and transport", async () => {
  const clock = new VirtualClock();
  const master = new InMemoryMaster();
  const platform = { clock, random: { uint32: () => 0 }, connect: () => master };
  const framework = new Framework({ masters: "nowhere:1", name: "virtual", platform });
  await framework.start();
  let finishedAt = 0;
  const outcomes = runTasks(framework, [{ id: "t", cpus: 1, mem: 32, command: "true" }], {
    onUpdate: () => {
      finishedAt = clock.monotonicMs();
    },
  });
  await clock.advance(400_000);
  expect((await outcomes)[0]?.status.state).toBe("TASK_FINISHED");
  // Three missed heartbeats, plus half of the minimum backoff.
  expect(finishedAt).toBe(300_025);
  await framework.stop();
});

test("a store retries when the master stalls in the middle of a response", async () => {
  const clock = new VirtualClock();
  let requests = 0;
  const response = (text: string, isWhole: boolean): TransportResponse => {
    let reader: BodyReader | undefined;
    return {
      status: 200,
      header: () => undefined,
      read(bodyReader) {
        reader = bodyReader;
        reader.onBytes(Buffer.from(text));
        if (isWhole) reader.onEnd(undefined);
      },
      close: () => reader?.onEnd(new Error("closed")),
    };
  };
  const master: Transport = {
    request: async () =>
      requests++ === 0 ? response('{"revision":', false) : response('{"revision":7,"entries":[]}', true),
    close: () => undefined,
  };
  const platform = { clock, random: { uint32: () => 0 }, connect: () => master };
  const listing = new Store({ masters: "nowhere:1", name: "mine", platform }).list();
  await clock.advance(60_000);
  expect(requests).toBe(2);
  expect(await listing).toEqual({ revision: 7, entries: [] });
});
