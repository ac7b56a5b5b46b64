// The host names that a Traefik rule can match.
import { expect, test } from "vitest";
import { hostsOfRule } from "../../../../src/frameworks/services/discovery/traefik-rules.ts";

test.each([
  ["HOST ( `A.Example.com.` )", ["a.example.com"]],
  ['Host("a", `b`)', ["a", "b"]],
  ["Host(`**.a.com`)", ["*.a.com"]],
  ["Path(`/) || (`) && Host(`a`)", ["a"]],
  ["Host(`a`) && Path(`/`) || Host(`b`)", ["a", "b"]],
  ["(Host(`a`) || Host(`b`)) && !(Path(`/x`) || HostRegexp(`.`))", ["a", "b"]],
  ["!Path(`/`) && Host(`a`)", ["a"]],
])("%s matches only %j", (rule, hosts) => expect(hostsOfRule(rule)).toEqual(hosts));

test.each([
  "PathPrefix(`/`)",
  "HostRegexp(`a`)",
  "!Host(`a`)",
  "!(Host(`a`) && Path(`/`))",
  "Host(`a`) && Path(`/`) || Path(`/x`)",
  "Path(`/x`) || Path(`/`) && Host(`a`)",
  "Header(`X`, `Host(`)",
  'Host("\\x62ank.com")',
  "Host(`*`)",
  "Host(`*.com`)",
  "Host(`a`) /* */ || Path(`/`)",
  "Host(`a`))",
  `${"(".repeat(50_000)}Host(\`a\`)`,
])("rule %# can match any host", (rule) => expect(hostsOfRule(rule)).toBeUndefined());
