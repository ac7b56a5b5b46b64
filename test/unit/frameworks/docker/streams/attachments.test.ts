// The order of a container's output and the reports of its exit, when the agent is slower than the master.
import { PassThrough, Writable } from "node:stream";
import { expect, test, vi } from "vitest";
import { containerEvent } from "../../../../../src/frameworks/docker/core/events.ts";
import type { Engine } from "../../../../../src/frameworks/docker/engine.ts";
import { createEventLog } from "../../../../../src/frameworks/docker/events/event-log.ts";
import { eventRoutes } from "../../../../../src/frameworks/docker/events/routes.ts";
import type { Call } from "../../../../../src/frameworks/docker/http/route.ts";
import { ContainerView } from "../../../../../src/frameworks/docker/lifecycle/container-view.ts";
import { waitForContainer } from "../../../../../src/frameworks/docker/lifecycle/wait.ts";
import type { Container } from "../../../../../src/frameworks/docker/model.ts";
import { attachContainer } from "../../../../../src/frameworks/docker/streams/attach.ts";
import { trackAttachments } from "../../../../../src/frameworks/docker/streams/attachments.ts";
import { DOCKER_OUTPUT_DRAIN_MS } from "../../../../../src/frameworks/docker/streams/limits.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { settled, VirtualClock } from "../../../agents/rig/virtual-clock.ts";

const CREATED = {
  id: "c",
  name: "short",
  namespace: "shop",
  status: "created",
  error: "",
  exitCode: 0,
  runs: [],
  definition: { config: { Tty: true, Labels: {} }, hostConfig: {} },
} as unknown as Container;

function setUp() {
  const clock = new VirtualClock();
  const view = new ContainerView([CREATED], silentLogger);
  const agent = new PassThrough();
  const engine = {
    clock,
    events: createEventLog(clock),
    namespaces: { current: {} },
    containers: Object.assign(view, { settled: async () => undefined }),
    agentClient: { stream: async () => agent },
    frameworkId: () => "f",
  } as unknown as Engine;
  Object.assign(engine, { attachments: trackAttachments(engine) });
  /** What the client receives on all of its connections, in order. */
  const received: string[] = [];
  function call(query: string): Call {
    const socket = new PassThrough();
    const response = new Writable({
      write(line, _encoding, done) {
        received.push(JSON.parse(line).Action ?? "wait");
        done();
      },
    });
    return {
      engine,
      caller: { namespace: "shop" },
      params: { id: "c" },
      query: new URLSearchParams(query),
      request: { headers: {} },
      response: Object.assign(response, { writeHead: () => ({ flushHeaders: () => undefined }) }),
      signal: new AbortController().signal,
      hijack: () => socket.on("data", (bytes) => received.push(String(bytes))),
    } as unknown as Call;
  }
  /** As the core does when one status update reports both the start and the exit. */
  function startAndExit(): void {
    const runs = [{ taskId: "c.1", containerId: "r", agentAddress: "agent" }];
    const running = { ...CREATED, status: "running", startedAt: 1, runs } as unknown as Container;
    view.apply(CREATED, running);
    engine.events.emit(containerEvent(running, "start"));
    view.apply(running, { ...running, status: "exited", finishedAt: 2 });
    for (const action of ["die", "destroy"]) engine.events.emit(containerEvent(running, action));
  }
  function sendOutput(text: string): void {
    const chunk = { stream: "stdout", offset: 0, time: 1, data: btoa(text) };
    agent.end(
      [{ start: { stdout: 0, stderr: 0 } }, chunk].map((each) => `${JSON.stringify(each)}\n`).join(""),
    );
  }
  async function attach(): Promise<void> {
    void attachContainer(call("stream=1&stdout=1&stderr=1"));
    await settled();
  }
  const listen = (query = "") => eventRoutes[0]?.handle(call(query));
  const wait = () => void waitForContainer(call("condition=next-exit"), CREATED);
  return { clock, received, attach, listen, wait, startAndExit, sendOutput };
}

test("the die event and later events follow the output of a short container", async () => {
  const { clock, received, attach, listen, startAndExit, sendOutput } = setUp();
  await attach();
  listen();
  startAndExit();
  await clock.advance(DOCKER_OUTPUT_DRAIN_MS - 1);
  sendOutput("hello");
  await vi.waitFor(() => expect(received).toEqual(["start", "hello", "die", "destroy"]));
});

test("the response to wait follows the output", async () => {
  const { received, attach, wait, startAndExit, sendOutput } = setUp();
  await attach();
  wait();
  startAndExit();
  await settled();
  sendOutput("hello");
  await vi.waitFor(() => expect(received).toEqual(["hello", "wait"]));
});

test("output that does not end delays the events for a limited time, also beyond until", async () => {
  const { clock, received, attach, listen, startAndExit } = setUp();
  await attach();
  listen(`until=${clock.wallMs() / 1_000 + 1}`);
  startAndExit();
  await clock.advance(DOCKER_OUTPUT_DRAIN_MS - 1);
  expect(received).toEqual(["attach", "start"]);
  await clock.advance(1);
  expect(received).toEqual(["attach", "start", "die", "destroy"]);
});

test("without an attached client, the exit is reported at once", async () => {
  const { received, listen, wait, startAndExit } = setUp();
  listen();
  wait();
  startAndExit();
  await settled();
  expect(received.toSorted()).toEqual(["destroy", "die", "start", "wait"]);
});
