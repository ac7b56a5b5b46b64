// Users select a GPU type with a flag, so they would not recognize the pattern that it generates.
import { expect, test } from "vitest";
import { gpuTypePattern } from "../../../src/kernel/agents/gpu-type.ts";
import type { Obstacle } from "../../../src/placement/obstacle.ts";
import { explainObstacle, sentenceOf } from "../../../src/placement/refusal-text.ts";

function explain(name: string, regex: string): string {
  const constraint = { selector: { kind: "attribute", name }, predicate: { kind: "text-matches", regex } };
  const refusal = { kind: "constraint", failures: [{ constraint }] };
  return sentenceOf(explainObstacle({ refusal, isPermanent: true } as unknown as Obstacle));
}

test.each(["a100", "a100-80gb", "mig-a100_sxm4_80gb"])("names the GPU type %s", (type) => {
  expect(explain("gpu-type", gpuTypePattern(type))).toBe(
    `no agent satisfies GPU type ${type}; request a type that tepui agents list shows, or ask a cluster operator to set an agent's attribute gpu-type`,
  );
});

test.each([
  ["gpu-type", "a100|h100"],
  ["gpu-type", "\\ba100\\b"],
  ["rack", gpuTypePattern("a100")],
])("quotes the user's own constraint %s LIKE %s", (name, regex) => {
  expect(explain(name, regex)).toContain(`${name} LIKE ${regex}; change the constraint`);
});
