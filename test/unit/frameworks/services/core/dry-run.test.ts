// Planning a deployment without running it.
import { expect, test } from "vitest";
import { stepsBetween } from "../../../../../src/frameworks/services/core/deployments/dry-run.ts";
import type { DesiredState, RunSpec } from "../../../../../src/frameworks/services/model.ts";
import { app } from "../placement/samples.ts";

function desired(...apps: readonly RunSpec[]): DesiredState {
  return { groups: new Map(), specs: new Map(apps.map((spec) => [spec.definition.id, spec])) };
}

test("orders apps by their dependencies, including unchanged ones", () => {
  const db = app({ id: "/db" });
  const web = (cmd: string) => app({ id: "/web", dependencies: ["/db"], cmd });
  const old = desired(db, web("1"), app({ id: "/old" }));
  const next = desired(db, web("2"), app({ id: "/new" }));
  const steps = stepsBetween(old, next, "2027-01-01T00:00:00.000Z");
  expect(steps.map((actions) => actions.map(({ action, specId }) => `${action} ${specId}`))).toEqual([
    ["StopApplication /old"],
    ["StartApplication /new"],
    ["ScaleApplication /new"],
    ["RestartApplication /web"],
  ]);
});
