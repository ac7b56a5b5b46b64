// A TEPUI_* label works as its author meant or is refused by name, and stored definitions stay as they are.
import { expect, test } from "vitest";
import { isOnEveryAgent } from "../../../../../src/frameworks/services/core/run-spec.ts";
import {
  changeApp,
  changePod,
  defaultSettings,
} from "../../../../../src/frameworks/services/definitions/index.ts";
import type { DesiredState } from "../../../../../src/frameworks/services/model.ts";
import { app } from "../placement/samples.ts";

const VERSION = "2026-01-01T00:00:00.000Z";
const groups = new Map([["/", { id: "/", dependencies: [], version: VERSION }]]);
const history = { spec: () => undefined, desiredState: () => undefined };

/** Returns the stored labels, or the rejection as text. */
function submit(body: object, specs: DesiredState["specs"] = new Map()): unknown {
  const options = { partial: true, create: true, force: false };
  const edit =
    "containers" in body
      ? changePod("/web", { id: "/web", ...body }, options, defaultSettings)
      : changeApp("/web", { cmd: "true", ...body }, options, history, defaultSettings);
  const result = edit.ok ? edit.value.change({ groups, specs }, VERSION) : edit;
  return result.ok ? result.value.specs.get("/web")?.definition.labels : JSON.stringify(result.error.body);
}

const containers = (labels = {}) => [{ name: "c", resources: { cpus: 1, mem: 32 }, labels }];

test.each([
  ["TEPUI_ROLLBACK_AFTER_SECONDS", "5m", "300"],
  ["TEPUI_ROLLBACK_AFTER_SECONDS", " 300.0\n", " 300.0\n"],
  ["TEPUI_UPDATE_DELAY_SECONDS", "1H 30 min", "5400"],
  ["TEPUI_HANDOVER_SECONDS", "500ms", "0.5"],
  ["TEPUI_EVERY_AGENT", "yes", "true"],
  ["TEPUI_EVERY_AGENT", " True ", " True "],
  ["TEPUI_INGRESS", " True ", "true"],
  ["TEPUI_PIN_IMAGE", "Off", "false"],
  ["TEPUI_OWNER", "yes", "yes"],
])("%s: %j is stored as %j", (name, given, stored) => {
  const labels = { [name]: given };
  expect(submit({ labels })).toEqual({ [name]: stored });
  expect(submit({ labels, containers: containers() })).toEqual({ [name]: stored });
});

test.each([
  ["TEPUI_ROLLBACK_AFTER_SECONDS", "5 fortnights", "must be a number of seconds"],
  ["TEPUI_UPDATE_DELAY_SECONDS", "1,5", "must be a number of seconds"],
  ["TEPUI_SHUTDOWN_DELAY_SECONDS", "1h", "must be at most 600"],
  ["TEPUI_EVERY_AGENT", "", "must be true or false"],
  ["TEPUI_RESTART", "never", "must be one of any, on-failure, none"],
  ["TEPUI_CONCURRENCY", "-1", "must be a whole number"],
  ["TEPUI_PRIORITY", "high", "must be an integer"],
  ["tepui_every_agents", "true", "is not a known label; did you mean TEPUI_EVERY_AGENT?"],
  ["TEPUI_ROLLBACK_AFTER", "5m", "is not a known label; did you mean TEPUI_ROLLBACK_AFTER_SECONDS?"],
])("%s: %j is refused", (name, given, error) => {
  const labels = { [name]: given };
  for (const body of [{ labels }, { labels, containers: containers() }])
    expect(submit(body)).toContain(`"/labels/${name}","errors":["${error}`);
});

test("the other rules see the value that the author meant", () => {
  const autoscaling = { maxInstances: 2, targetCpuPercent: 50 };
  expect(submit({ labels: { TEPUI_EVERY_AGENT: "yes" }, autoscaling })).toContain("cannot be combined");
});

test("a service's label on a pod's container is refused", () => {
  expect(submit({ containers: containers({ TEPUI_EVERY_AGENT: "true" }) })).toMatch(
    /containers\(0\)\/labels\/TEPUI_EVERY_AGENT.*has no effect on a pod's container/,
  );
});

test("a stored service keeps its labels and their effect until its labels are applied again", () => {
  const labels = { TEPUI_EVERY_AGENT: "yes", TEPUI_ROLLBACK_AFTER_SECONDS: "soon" };
  const stored = app({ id: "/web", labels });
  const specs = new Map([["/web", stored]]);
  expect(isOnEveryAgent(stored)).toBe(false);
  expect(submit({ instances: 5 }, specs)).toEqual(labels);
  expect(submit({ labels }, specs)).toEqual({ ...labels, TEPUI_EVERY_AGENT: "true" });
});
