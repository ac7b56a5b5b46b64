// An agent removes its oldest sandboxes when it exceeds the limit.
import { expect, test } from "vitest";
import { SANDBOXES_RETAINED_MAX } from "../../../src/agents/limits.ts";
import type { Core } from "../../../src/agents/supervisor/core.ts";
import { sweepSandboxes } from "../../../src/agents/supervisor/supervisor.ts";
import { Rig } from "../agents/rig/rig.ts";

test("SANDBOXES_RETAINED_MAX", async () => {
  const core = (await new Rig().startAgent()).state as Core;
  const add = (path: string, ageMs: number) =>
    core.sandboxes.set(path, { path, endedMs: core.now.steadyMs - ageMs });
  for (let age = 1; age <= SANDBOXES_RETAINED_MAX; age++) add(`aged-${age}`, age);
  sweepSandboxes(core);
  expect(core.sandboxes.size).toBe(SANDBOXES_RETAINED_MAX);
  add("newest", 0);
  sweepSandboxes(core);
  expect(core.effects.filter((effect) => effect.do === "remove-sandbox")).toEqual([
    { do: "remove-sandbox", path: `aged-${SANDBOXES_RETAINED_MAX}` },
  ]);
});

test("a namespace with many sandboxes displaces only its own", async () => {
  const core = (await new Rig().startAgent()).state as Core;
  const add = (path: string, ageMs: number, namespace: string) =>
    core.sandboxes.set(path, { path, endedMs: core.now.steadyMs - ageMs, namespace });
  add("oldest", 2 * SANDBOXES_RETAINED_MAX, "bank");
  for (let age = 1; age <= SANDBOXES_RETAINED_MAX; age++) add(`aged-${age}`, age, "shop");
  sweepSandboxes(core);
  expect(["oldest", `aged-${SANDBOXES_RETAINED_MAX}`].map((path) => core.sandboxes.has(path))).toEqual([
    true,
    false,
  ]);
});
