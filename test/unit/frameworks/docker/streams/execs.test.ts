// The limits and visibility of execs, and the validation of their requests.
import { expect, test } from "vitest";
import type { Engine } from "../../../../../src/frameworks/docker/engine.ts";
import type { Container } from "../../../../../src/frameworks/docker/model.ts";
import { parseExecConfig } from "../../../../../src/frameworks/docker/streams/exec-request.ts";
import { ExecRegistry } from "../../../../../src/frameworks/docker/streams/execs.ts";
import {
  DOCKER_EXEC_RETENTION_MS,
  DOCKER_EXECS_MAX,
} from "../../../../../src/frameworks/docker/streams/limits.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";

const container = {
  id: "c",
  namespace: "shop",
  status: "running",
  runs: [{ containerId: "r" }],
  definition: { config: { Env: ["A=1"] } },
} as unknown as Container;
const config = parseExecConfig({ Cmd: ["true"] }, container);

function setUp() {
  const clock = new VirtualClock();
  const engine = {
    clock,
    random: seededRandom(1),
    signal: new AbortController().signal,
    containers: { get: () => container },
    events: { emit: () => undefined },
  };
  return { clock, execs: new ExecRegistry(engine as unknown as Engine) };
}

test("a container has at most DOCKER_EXECS_MAX execs, and those that never start expire", async () => {
  const { clock, execs } = setUp();
  for (let i = 0; i < DOCKER_EXECS_MAX; i++) execs.create(container, config);
  expect(() => execs.create(container, config)).toThrow("DOCKER_EXECS_MAX");
  await clock.advance(DOCKER_EXEC_RETENTION_MS);
  const { id } = execs.create(container, config);
  expect(execs.idsOf("c")).toEqual([id]);
});

test("an exec is visible only in its container's namespace", () => {
  const { execs } = setUp();
  const exec = execs.create(container, config);
  expect(execs.find("shop", exec.id).exec).toBe(exec);
  expect(() => execs.find("other", exec.id)).toThrow("No such exec instance");
});

test.each([
  [{ Cmd: [1] }, "Cmd"],
  [{ Cmd: ["a\0"] }, "NUL"],
  [{ Cmd: ["a"], Env: ["A"] }, "cannot unset"],
  [{ Cmd: ["a"], Env: ["=b"] }, "invalid environment variable"],
  [{ Cmd: ["a"], Tty: true, ConsoleSize: [1, 65_536] }, "ConsoleSize"],
  [{ Cmd: ["a"], DetachKeys: "shift-q" }, "detach keys"],
])("refuses %j", (body, reason) => {
  expect(() => parseExecConfig(body, container)).toThrow(
    expect.objectContaining({ status: 400, message: expect.stringContaining(reason) }),
  );
});
