// Tests the debugger's expressions, breakpoints, bisection and state diffs.
import { beforeAll, describe, expect, it } from "vitest";
import {
  bisect,
  type DebugLog,
  describeEvent,
  diffSummaries,
  type Expression,
  findBreakpointHit,
  formatDifference,
  parseExpression,
  replay,
  summarizeState,
} from "../../../src/debugger/index.ts";
import { TABLES } from "../../../src/host/log-tools/debug-views.ts";
import type { Entry } from "../../../src/state/codec.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { Cluster, taskSpec } from "../state/support/cluster.ts";

const matchTaskName: DebugLog["matchTaskName"] = (name) => (task) => `name of ${task.id}` === name;
let entries: readonly Entry[];
let log: DebugLog;

/**
 * Three tasks run and one fails; then their agent becomes unreachable and reregisters. Many entries in between change
 * no task.
 */
beforeAll(() => {
  const cluster = new Cluster();
  const id = cluster.subscribe({ name: "pi" });
  const agentId = cluster.agent();
  cluster.accept(
    [cluster.offer()],
    ["a", "b", "c"].map((name) => taskSpec(name, agentId)),
    0,
  );
  for (const name of ["a", "b", "c"])
    cluster.acknowledge(id, name, cluster.status(id, name, "TASK_RUNNING").uuid);
  for (let i = 0; i < 10; i++) cluster.decline(id, [cluster.offer().id], 0);
  cluster.status(id, "b", "TASK_FAILED");
  cluster.disconnectAgent(agentId);
  cluster.wait(1_000);
  const tasks = [
    [id, "a", "TASK_RUNNING"],
    [id, "b", "TASK_FAILED"],
    [id, "c", "TASK_RUNNING"],
  ] as const;
  cluster.register(
    undefined,
    tasks.map(([...task]) => task),
    agentId,
  );
  entries = cluster.entries();
  log = createDebugLog(entries, 7);
});

function stateAfter(count: number): ClusterState {
  const state = replay(undefined, entries.slice(0, count));
  if (!state.ok) throw new Error(state.error.message);
  return state.value;
}

function createDebugLog(all: readonly Entry[], size: number): DebugLog {
  return {
    first: 0,
    last: all.length,
    matchTaskName,
    pause: () => Promise.resolve(),
    readState: (index, parse) => Promise.resolve(parse(stateAfter(index))),
    segmentAt(index) {
      const start = Math.floor((index - 1) / size) * size;
      const part = all.slice(start, start + size);
      return Promise.resolve({
        first: start + 1,
        last: start + part.length,
        start: () => stateAfter(start),
        entries: () => part.map((content, i) => ({ index: start + i + 1, content })),
      });
    },
  };
}

function parse(text: string): Expression {
  const expression = parseExpression(text, TABLES, matchTaskName);
  if (!expression.ok) throw new Error(expression.error);
  return expression.value;
}

const kindsAt = (index: number): readonly string[] =>
  entries[index - 1]?.events.map(({ kind }) => kind) ?? [];

describe("expressions", () => {
  it.each([
    ["tasks", 3],
    ["tasks.running", 2],
    ["tasks.failed >= 1 && leader == m1", true],
    ['task("b").state', "failed"],
    ['task("name of b").state == TASK_FAILED', true],
    ["task(nobody)", false],
    ["task(nobody).cpus > 0", null],
    ["tasks[framework == pi and state != failed].cpus", 0.2],
    ["agents.cpus - agents.cpus_used * 2", 2 - 0.4],
    ["framework(pi).tasks == 3 || nonsense == 1", null],
    ["not task(a).state == running", false],
    ["!(tasks > 2) || agents.connected == 1", true],
    ["not tasks > 5 and tasks > 5", false],
    ["false == !tasks > 2 or false", true],
    ["task(name of b).state = failed", true],
    ["leader != web-1.example", true],
    ["agents[cpus > cpus_used-1]", 1],
    ["tasks>1and\u00a0agents>0", true],
    ["task(nobody).cpus == none", true],
    ["leader ~ M", true],
    ["tasks[framework != jobs and id != job-1 and id != queue.1 and role != shop/batch]", 3],
    ["tasks > jobs.running and none == service(shop/web).healthy", true],
    [String.raw`"a\n\"`, "a\\n\\"],
  ])("%s", (text, value) => {
    const expression = parseExpression(text, TABLES, matchTaskName);
    if (value === null && !expression.ok) expect(expression.error).toContain("nonsense");
    else expect(parse(text).evaluate(stateAfter(entries.length))).toEqual(value);
  });

  it.each([
    ["", "expected a condition"],
    ["taks.running > 1", "did you mean tasks?"],
    ["tasks.runing > 1", "did you mean running?"],
    ["tasks.state == failed", 'task("NAME").state'],
    ["task > 1", "specify which task"],
    ["(tasks > 1", "unclosed ("],
    ["tasks > 1 2", "is an operator missing?"],
    ["process.exit()", 'unknown name "process"'],
    ["constructor", 'unknown name "constructor"'],
    ["tasks.__proto__", "have no"],
    ["tasks > `1`", 'unexpected "`"'],
    ["(".repeat(500), "nested too deeply"],
    ["!".repeat(500), "nested too deeply"],
    ["tasks >", "expected expression after >"],
    ['leader == "m1', "unclosed quote"],
    ["leader.id", 'after "leader"'],
    ["[1]", "not supported"],
  ])("rejects %s with a helpful message", (text, message) => {
    const expression = parseExpression(text, TABLES, matchTaskName);
    expect(expression.ok ? "" : expression.error).toContain(message);
  });
});

describe("breakpoints", () => {
  const failed = { about: [new Set(["b"])], substrings: ["task_failed"], formatEvent: describeEvent };

  it("stops at a matching event, forward and backward", async () => {
    const breakpoint = { events: failed, condition: null, watched: null };
    const hit = await findBreakpointHit(log, 0, 1, [breakpoint]);
    expect(kindsAt(hit?.index ?? 0)).toContain("TaskStatusUpdated");
    expect(await findBreakpointHit(log, log.last, -1, [breakpoint])).toEqual(hit);
    expect(await findBreakpointHit(log, hit?.index ?? 0, 1, [breakpoint])).toBeNull();
  });

  it("stops when a condition becomes true, but not while it stays true", async () => {
    const breakpoint = { events: null, condition: parse("tasks.running >= 2"), watched: null };
    const first = await findBreakpointHit(log, 0, 1, [breakpoint]);
    expect(parse("tasks.running").evaluate(stateAfter(first?.index ?? 0))).toBe(2);
    expect(await findBreakpointHit(log, first?.index ?? 0, 1, [breakpoint])).toBeNull();
    expect(await findBreakpointHit(log, log.last, -1, [breakpoint])).toEqual(first);
  });

  it("stops at each change of a watched value", async () => {
    const breakpoint = { events: null, condition: null, watched: parse("tasks.running") };
    const seen: unknown[] = [];
    for (
      let hit = await findBreakpointHit(log, 0, 1, [breakpoint]);
      hit !== null;
      hit = await findBreakpointHit(log, hit.index, 1, [breakpoint])
    )
      seen.push(hit.change?.to);
    expect(seen).toEqual([1, 2, 3, 2]);
  });
});

describe("bisect", () => {
  it.each(["tasks.failed == 0", "tasks.running >= 3", 'task("b").state == running'])("%s", async (text) => {
    const transition = await bisect(log, parse(text), 0, log.last);
    const index = transition?.index ?? 0;
    expect(Boolean(parse(text).evaluate(stateAfter(index)))).toBe(transition?.isTrue);
    expect(Boolean(parse(text).evaluate(stateAfter(index - 1)))).toBe(!transition?.isTrue);
    expect(transition?.events[transition.event]?.kind).toBe("TaskStatusUpdated");
  });

  it("returns null if the condition never changes", async () => {
    expect(await bisect(log, parse("tasks < 10"), 0, log.last)).toBeNull();
  });
});

it("formats the differences between two states", () => {
  const between = (from: number, to: number) =>
    diffSummaries(summarizeState(stateAfter(from), TABLES), summarizeState(stateAfter(to), TABLES)).map(
      formatDifference,
    );
  expect(between(0, 1)).toContain("  leader: none → m1");
  const launched = entries.findIndex(({ events }) => events.some(({ kind }) => kind === "TaskLaunched")) + 1;
  expect(between(launched - 1, launched)).toContain("+ task a: state staging, framework pi, agent host:5051");
  expect(between(launched, entries.length)).toContain("  task b: state staging → failed");
  expect(between(entries.length, launched)).toContain("  task b: state failed → staging");
});
