import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { checkNamespaceLimits } from "../../../../src/cli/commands/doctor/namespaces.ts";

test("doctor names the namespaces that exceed their limit disk", () => {
  const policy = { ...DEFAULT_WORKLOAD_POLICY, max: { disk: 2 } };
  const namespaces = [
    { name: "shop", policy, used: { disk: 6 } },
    { name: "bank", policy, used: { disk: 2 } },
  ];
  const messages = checkNamespaceLimits(namespaces, new Map()).map(({ message }) => message);
  expect(messages.filter((each) => each.includes("exceed"))).toEqual([expect.stringMatching(/: shop$/)]);
});
