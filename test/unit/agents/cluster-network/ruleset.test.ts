// Properties of the cluster network's nftables rules that a test with real packets would catch only by chance.
import { expect, test } from "vitest";
import { ruleset } from "../../../../src/agents/cluster-network/ruleset.ts";

const LAYOUT = {
  range: "10.240.0.0/12",
  virtualRange: "198.18.0.0/15",
  subnet: "10.240.1.0/24",
  address: "192.0.2.1",
};

test.each(["off", "on"] as const)("with encryption %s, no set has ranges", (stage) => {
  const rules = ruleset({ ...LAYOUT, encryption: { stage, revision: 1, keyRevision: 1 } });
  expect(rules).not.toContain("interval");
  expect(rules.match(/\{[^{}\n]*\d[/-]\d[^{}\n]*\}/g)).toBeNull();
});
