// One DNS setting replaces only its own lines of resolv.conf.
import { expect, test } from "vitest";
import { overrideResolvConf, parseResolvConfLines } from "../../../../src/agents/networks/resolv-conf.ts";

const [SERVER, SEARCH, OPTIONS] = ["nameserver 10.0.0.1", "search host.example", "options ndots:2"];

test.each([
  [
    ["search a", "search b"],
    [SERVER, OPTIONS, "search a b"],
  ],
  [["search ."], [SERVER, OPTIONS]],
  [["nameserver 10.0.0.9"], [SEARCH, OPTIONS, "nameserver 10.0.0.9"]],
  [["options rotate"], [SERVER, SEARCH, "options rotate"]],
])("%j", (overrides, expected) => {
  const base = [SERVER, SEARCH, OPTIONS].join("\n");
  expect(overrideResolvConf(base, parseResolvConfLines(overrides))).toBe(`${expected.join("\n")}\n`);
});
