// Explanations say what the records have, and no more, with or without redaction.
import { expect, test } from "vitest";
import { encodeStatus } from "../../../src/contract/codec/encoded-status.ts";
import { failureCause } from "../../../src/explain/causes/failure.ts";
import { recordedText } from "../../../src/explain/causes/texts.ts";
import { diagnoseContainer } from "../../../src/explain/workloads/container.ts";
import { newPlaceholders } from "../../../src/host/bundle/redaction/placeholders.ts";
import { layoutOf } from "../../../src/host/bundle/redaction/records.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Millis } from "../../../src/kernel/ids.ts";
import { isKilledByDrain } from "../../../src/state/declarations/kills.ts";
import { DockerWorld } from "../frameworks/docker/core/world.ts";
import { PreemptingCluster } from "../state/support/preempting-cluster.ts";
import { crash, deploy, follow, write } from "./recorded-work.ts";

const hide = newPlaceholders();
const NO_IMAGE = "Failed to launch container (image-not-found): no image web: 404";

function redacted<Value>(store: string, kind: string, value: Value): Value {
  return layoutOf(store)?.get(kind)?.rule(value, hide, {}) as Value;
}

test.each([
  [{ killCause: "out-of-memory", cause: "killed" }, "crash-loop", "crashed", "out of memory"],
  [{ message: NO_IMAGE }, "image-pull", "failed to start", "image not found"],
  [{ launchFailure: "unknown-user" }, "launch-failure", "failed to start", "unknown user"],
  [
    { neverStarted: true, cause: "signaled", exitCode: 139 },
    "crash-loop",
    "crashed",
    "terminated by a signal",
  ],
  [{}, "crash-loop", "crashed", "(message redacted)"],
] as const)("why and events agree on the redacted failure %j", async (fields, kind, action, message) => {
  const failure = redacted("marathon", "failure", { state: "TASK_FAILED", message: "private", ...fields });
  const details = { restarts: 0, nextAttemptAt: null, task: { id: "t", agentId: "a", host: "h" } };
  expect(failureCause(failure, details)).toMatchObject({ kind, message });
  const cluster = new PreemptingCluster();
  crash(cluster, "/web", "t", failure);
  expect(await (await follow(cluster)).lines({ search: "web" })).toEqual([
    `web ${action} (on host-1: ${message})`,
  ]);
});

test("a code of a later release stands for itself", () => {
  expect(recordedText(hide("private"), "later" as "killed")).toBe("later");
});

test("a container keeps the code of its error, until the next start", async () => {
  const world = new DockerWorld();
  void world.run("web", { failure: NO_IMAGE });
  await world.advance(1_000);
  const container = redacted("docker", "container-state", assertDefined(world.get("web"), "web"));
  const { causes } = diagnoseContainer("/web", container, {
    reasons: [],
    hasVolumes: false,
    isHomeAbsent: false,
  });
  expect(causes).toMatchObject([{ message: "failed to start: image not found" }]);
  world.cluster.onLaunch = () => undefined;
  void world.start("web");
  await world.advance(1_000);
  expect(world.get("web")).not.toHaveProperty("cause");
});

test("a container that waits for resources has not failed", async () => {
  const cluster = new PreemptingCluster();
  for (const error of ["", "waiting for resources"])
    write(cluster, "docker", {
      "container-state/a": { name: "web", namespace: "", status: "created", goal: "start", error },
    });
  const [line] = await (await follow(cluster)).lines({ search: "web" });
  expect(line).toBe("web container not started yet (waiting for resources)");
});

test("a deployment whose outcome an older release did not record has only ended", async () => {
  const cluster = new PreemptingCluster();
  deploy(cluster, "/web", "a", {});
  const steps = [[{ action: "ScaleApplication", specId: "/web" }]];
  write(cluster, "marathon", {
    "spec//web@a": { definition: { id: "/web" }, lastDeployment: { id: "earlier", outcome: "finished" } },
    "deployment/x": { id: "x", steps, after: { "/web": "a" } },
  });
  write(cluster, "marathon", { "deployment/x": undefined });
  expect((await (await follow(cluster)).lines({ search: "web" }))[0]).toBe("web deployment ended");
});

test.each([
  [{ reason: "REASON_AGENT_DRAINING" }, true],
  [{ reason: "REASON_AGENT_DRAINING", healthy: false }, false],
  [{ reason: "REASON_CONTAINER_PREEMPTED" }, false],
  [{}, false],
] as const)("a kill with %j is the drain's: %s", (fields, expected) => {
  const state = "TASK_KILLED";
  const status = {
    task_id: { value: "t" },
    state,
    message: "x".repeat(200),
    timestamp: 1.5,
    ...fields,
  } as const;
  for (const wire of [status, encodeStatus(status).bytes])
    expect(isKilledByDrain({ state, uuid: null, at: 0 as Millis, wire })).toBe(expected);
});
