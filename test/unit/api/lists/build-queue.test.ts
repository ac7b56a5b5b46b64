// Cluster-wide responses are built in time slices while the state changes, and reuse pages of earlier responses. They
// must equal a response built in one step from the state at their start.

import { describe, expect, it } from "vitest";
import { LegacyState } from "../../../../src/api/endpoints/legacy/state.ts";
import { StateSummary } from "../../../../src/api/endpoints/legacy/state-summary.ts";
import { BuildQueue } from "../../../../src/api/lists/build-queue.ts";
import { OperatorLists } from "../../../../src/api/lists/operator-lists.ts";
import { tasksPage } from "../../../../src/api/lists/tasks-page.ts";
import { type Usage, UsageSums } from "../../../../src/api/operator/usage.ts";
import {
  decodeJson,
  decodeProtobuf,
  encodeJson,
  encodeProtobuf,
} from "../../../../src/contract/codec/codec.ts";
import type { Chunks } from "../../../../src/contract/codec/composer.ts";
import { encodedTaskInfo } from "../../../../src/contract/codec/encoded.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import { asMillis, type RoleName } from "../../../../src/kernel/ids.ts";
import { equal, type Resources } from "../../../../src/placement/resources/resources.ts";
import { ReadView } from "../../../../src/state/checkpoint/read-view.ts";
import type { Event } from "../../../../src/state/events.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import type { ClusterState } from "../../../../src/state/model.ts";
import { createClusterState } from "../../../../src/state/snapshot.ts";
import { fc } from "../../../support/seeded.ts";
import { someOf } from "../../../support/thorough.ts";
import { Cluster } from "../../state/support/cluster.ts";
import { clusterAfter, type Step, steps } from "../../state/support/random-commands.ts";
import { StarvationCheckingCluster } from "../../state/support/starvation-cluster.ts";
import { LocalMaster } from "../support/local-master.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { referenceUsage } from "../support/reference-usage.ts";

type Builder = (readView: ReadView) => Generator<void, Chunks>;

const ADVERTISED = { id: "m1", host: "127.0.0.1", port: 5050, version: "0" };
const MASTER = { advertised: () => ADVERTISED, startedAt: asMillis(0), flags: {} };

const NEWEST_TASKS = { limit: 5, offset: 1, isAscending: false, frameworkId: null, taskId: null };

interface TimedEvent {
  readonly event: Event;
  readonly time: Parameters<typeof evolve>[2];
}

/** Every other history uses optimistic offers. */
function historyOf(all: readonly Step[]): readonly TimedEvent[] {
  const cluster = clusterAfter(
    all,
    all.length % 2 === 0 ? new Cluster() : new StarvationCheckingCluster(1_000),
  );
  return cluster.log.flatMap(({ time, events }) =>
    events.map((event) => ({ event: withValidEncodings(event), time })),
  );
}

/** Replaces the placeholder bytes of the generated tasks and statuses with valid encodings. */
function withValidEncodings(event: Event): Event {
  if (event.kind === "TaskLaunched" && typeof event.wire === "string") {
    return { ...event, wire: infoOf(event.taskId, event.agentId) };
  }
  if (event.kind === "TaskGroupLaunched") {
    const tasks = event.tasks.map((task) => ({ ...task, wire: infoOf(task.taskId, event.agentId) }));
    return { ...event, tasks };
  }
  if (!("status" in event) || typeof event.status !== "object") return event;
  const { state, uuid } = event.status;
  const status = { task_id: { value: event.taskId }, state, message: uuid ?? "" };
  const wire = encodeProtobuf(messageTypes.TaskStatus, status);
  return { ...event, status: { ...event.status, wire } } as Event;
}

function infoOf(taskId: string, agentId: string) {
  return encodedTaskInfo({ name: `${taskId}ü`, task_id: { value: taskId }, agent_id: { value: agentId } });
}

function stateAfter(history: readonly TimedEvent[]): ClusterState {
  const state = createClusterState();
  for (const { event, time } of history) evolve(state, event, time);
  return state;
}

function buildAtOnce(build: Builder, state: ClusterState): string {
  return buildDuringEvents(build, state, [], 1);
}

/** @param pace the number of build steps between two events */
function buildDuringEvents(
  build: Builder,
  state: ClusterState,
  events: readonly TimedEvent[],
  stepsPerEvent: number,
): string {
  const readView = new ReadView(state);
  const building = build(readView);
  const rest = [...events];
  for (let i = 1; ; i++) {
    const step = building.next();
    if (step.done === true) return Buffer.concat(step.value).toString("latin1");
    const next = i % stepsPerEvent === 0 ? rest.shift() : undefined;
    if (next === undefined) continue;
    readView.before(next.event);
    evolve(state, next.event, next.time);
  }
}

/** Reports the position of the first difference. */
function expectSameText(actual: string, expected: string): void {
  let at = 0;
  while (at < actual.length && actual[at] === expected[at]) at += 1;
  const around = (text: string) => text.slice(Math.max(0, at - 200), at + 200);
  expect(around(actual)).toBe(around(expected));
  expect(actual.length).toBe(expected.length);
}

function expectSame(actual: Usage, expected: Usage | undefined): void {
  for (const part of ["allocated", "offered"] as const) {
    const sums = expected?.[part] ?? new Map<RoleName, Resources>();
    expect([...actual[part].keys()].sort()).toEqual([...sums.keys()].sort());
    for (const [role, resources] of sums) {
      expect(equal(actual[part].get(role) ?? [], resources), `${part} ${role}`).toBe(true);
    }
  }
}

describe("a response built while the state changes", () => {
  it("reflects the state at its start in every format, whatever it reuses from earlier responses", async () => {
    const builders: readonly (() => Builder)[] = [
      () => {
        const lists = new OperatorLists("json");
        return (readView) => lists.state(readView);
      },
      () => {
        const lists = new OperatorLists("protobuf");
        return (readView) => lists.state(readView);
      },
      () => {
        const legacy = new LegacyState(MASTER);
        return (readView) => legacy.build(readView);
      },
      () => {
        const legacy = new LegacyState(MASTER);
        return (readView) => legacy.slaves(readView, null);
      },
      () => {
        const legacy = new LegacyState(MASTER);
        return (readView) => legacy.frameworks(readView, null);
      },
      () => {
        const summary = new StateSummary();
        return (readView) => summary.build(readView, "here");
      },
      () => (readView) => tasksPage(readView, NEWEST_TASKS),
    ];
    await fc.assert(
      fc.property(
        steps,
        fc.nat(),
        fc.integer({ min: 1, max: 4 }),
        fc.nat({ max: 6 }),
        (all, from, stepsPerEvent, builderIndex) => {
          const history = historyOf(all);
          const newBuilder = builders[builderIndex] ?? builders[0];
          if (newBuilder === undefined) throw new Error("no builder for this format");
          const build = newBuilder();
          const start = from % history.length;
          const state = stateAfter(history.slice(0, start));
          for (let at = start; at <= history.length; at = state.eventCount) {
            const expected = buildAtOnce(newBuilder(), state);
            expectSameText(buildDuringEvents(build, state, history.slice(at), stepsPerEvent), expected);
            if (state.eventCount === at) break;
          }
        },
      ),
      { numRuns: someOf(60), endOnFailure: true },
    );
  });

  it("equals the encoding of the whole message, and has the same content in both formats", async () => {
    const type = messageTypes.MasterResponseGetState;
    await fc.assert(
      fc.property(steps, (all) => {
        const state = stateAfter(historyOf(all));
        const json = buildAtOnce((readView) => new OperatorLists("json").state(readView), state);
        const text = Buffer.from(json, "latin1").toString("utf8");
        const decoded = decodeJson(type, text);
        expect(decoded.ok && encodeJson(type, decoded.value)).toBe(text);
        const protobuf = buildAtOnce((readView) => new OperatorLists("protobuf").state(readView), state);
        const same = decodeProtobuf(type, Buffer.from(protobuf, "latin1"));
        expect(same.ok && encodeJson(type, same.value)).toBe(text);
      }),
      { numRuns: someOf(20) },
    );
  });
});

it("the usage of agents and frameworks equals the sum of their tasks, executors and offers", async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      const state = stateAfter(historyOf(all));
      const readView = new ReadView(state);
      const sums = new UsageSums(readView);
      const expected = referenceUsage(state);
      for (const each of readView.agents()) {
        expectSame(sums.add(each), expected.agents.get(each.agent.id));
      }
      for (const { id } of readView.frameworks)
        expectSame(sums.forFramework(id), expected.frameworks.get(id));
    }),
    { numRuns: someOf(60) },
  );
});

describe("builds", () => {
  /** Advances by a millisecond each time it is read. */
  class BusyClock extends ManualClock {
    override monotonicMs() {
      this.advance(1);
      return super.monotonicMs();
    }
  }

  function* counting(log: string[], name: string, steps: number): Generator<void, string> {
    for (let i = 0; i < steps; i++) {
      log.push(name);
      yield;
    }
    return name;
  }

  it("are interleaved, are shared by requests that arrive before they start, and fail independently", async () => {
    const clock = new BusyClock();
    const queue = new BuildQueue({ master: new LocalMaster(clock), clock });
    const log: string[] = [];
    const long = queue.request("long", () => counting(log, "long", 50));
    const again = [1, 2].map((n) => queue.request("long", () => counting(log, `again ${n}`, 1)));
    const short = queue.request("short", () => counting(log, "short", 2));
    const bad = queue.request("bad", () => {
      throw new Error("build failed");
    });
    const failed = expect(bad).rejects.toThrow("build failed");
    expect(log.length).toBeLessThan(5);
    for (let i = 0; i < 400; i++) clock.advance(10);
    await failed;
    const results = await Promise.all([long, ...again, short]);
    expect(results.map((each) => each?.value)).toEqual(["long", "again 1", "again 1", "short"]);
    expect(log.indexOf("short")).toBeLessThan(log.lastIndexOf("long"));
  });

  it("are aborted when the master stops serving", async () => {
    const clock = new BusyClock();
    const master = new LocalMaster(clock);
    const queue = new BuildQueue({ master, clock });
    const log: string[] = [];
    const pending = [1, 2].map((n) => queue.request("long", () => counting(log, `${n}`, 50)));
    queue.abort();
    clock.advance(1_000);
    expect(await Promise.all(pending)).toEqual([null, null]);
    expect(log.length).toBeLessThan(5);
  });
});
