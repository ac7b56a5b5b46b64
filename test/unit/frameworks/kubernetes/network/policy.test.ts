// How NetworkPolicies translate to nftables rules. test/kubernetes/network-policy.test.ts sends real packets through them.

import { expect, test } from "vitest";
import { matchesLabels } from "../../../../../src/frameworks/kubernetes/client/label-selectors.ts";
import { matchesOf } from "../../../../../src/frameworks/kubernetes/network/policy/matches.ts";
import {
  addressOf,
  type Endpoint,
  type PolicyRule,
} from "../../../../../src/frameworks/kubernetes/network/policy/objects.ts";
import {
  cidrsOf,
  type Range,
  rangeOfCidr,
  subtract,
} from "../../../../../src/frameworks/kubernetes/network/policy/ranges.ts";
import { fc } from "../../../../support/seeded.ts";

const metadata = { name: "test", namespace: "shop", uid: "1", resourceVersion: "1" };

function pod(namespace: string, app: string, address: string, containerPort: number): Endpoint {
  return { namespace, labels: { app }, address, ports: [{ name: "http", protocol: "TCP", containerPort }] };
}

const web = pod("shop", "web", "10.0.0.1", 80);
const peers = {
  endpoints: [
    web,
    pod("shop", "db", "10.0.0.3", 81),
    pod("bank", "web", "10.0.0.5", 82),
    pod("new", "web", "10.0.0.7", 83),
  ],
  namespaces: new Map([
    ["shop", { team: "a" }],
    ["bank", { team: "b" }],
  ]),
};

const egress = (rule: PolicyRule) =>
  matchesOf({ metadata, spec: { policyTypes: ["Egress"], egress: [rule] } }, "Egress", [web], peers);

test.each([
  ["In", ["a"], [true, false, false]],
  ["NotIn", ["a"], [false, true, true]],
  ["Exists", undefined, [true, true, false]],
  ["DoesNotExist", undefined, [false, false, true]],
])("the operator %s", (operator, values, expected) => {
  // The key is also a property of every object.
  const selector = { matchExpressions: [{ key: "valueOf", operator, ...(values && { values }) }] };
  const labels: Record<string, string>[] = [{ valueOf: "a" }, { valueOf: "" }, Object.fromEntries([])];
  expect(labels.map((each) => matchesLabels(selector, each))).toEqual(expected);
});

test("the selectors of one peer must all match, and one of several peers suffices", () => {
  const podSelector = { matchLabels: { app: "web" } };
  const namespaceSelector = { matchLabels: { team: "b" } };
  expect(egress({ to: [{ podSelector }] })).toEqual(["ip daddr { 10.0.0.1 }"]);
  expect(egress({ to: [{ podSelector, namespaceSelector }] })).toEqual(["ip daddr { 10.0.0.5 }"]);
  expect(egress({ to: [{ podSelector }, { namespaceSelector }] })).toEqual([
    "ip daddr { 10.0.0.1, 10.0.0.5 }",
  ]);
  // The labels of the namespace `new` are not known yet.
  expect(egress({ to: [{ podSelector, namespaceSelector: {} }] })).toEqual([
    "ip daddr { 10.0.0.1, 10.0.0.5 }",
  ]);
});

test("an empty list allows everything, and a list that matches nothing allows nothing", () => {
  expect(egress({ to: [], ports: [] })).toEqual([""]);
  expect(egress({ to: [{ podSelector: { matchLabels: { app: "none" } } }] })).toEqual([]);
  expect(egress({ to: [{ ipBlock: { cidr: "::/0" } }, {}] })).toEqual([]);
  expect(egress({ ports: [{ protocol: "UDP", port: "http" }] })).toEqual([]);
});

test("an exception applies only to its own block", () => {
  const to = [
    { ipBlock: { cidr: "0.0.0.0/0", except: ["10.1.2.3/8"] } },
    { ipBlock: { cidr: "10.0.0.0/24" } },
  ];
  expect(egress({ to })).toEqual(["ip daddr { 0.0.0.0-10.0.0.255, 11.0.0.0-255.255.255.255 }"]);
});

test("ports are merged by protocol, and a name is resolved for each destination", () => {
  const ports = [
    { protocol: "TCP", port: 10, endPort: 20 },
    { protocol: "TCP", port: 15 },
    { protocol: "TCP", port: "http" },
    { protocol: "SCTP" },
  ] as const;
  expect(egress({ ports })).toEqual([
    "tcp dport { 10-20 }",
    "ip daddr . tcp dport { 10.0.0.1 . 80, 10.0.0.3 . 81, 10.0.0.5 . 82, 10.0.0.7 . 83 }",
    "sctp dport { 0-65535 }",
  ]);
  expect(egress({ to: [{ ipBlock: { cidr: "10.0.0.2/31" } }], ports: [ports[2]] })).toEqual([
    "ip daddr { 10.0.0.2-10.0.0.3 } ip daddr . tcp dport { 10.0.0.3 . 81 }",
  ]);
});

test("a pod that has ended or uses the host's network is no peer", () => {
  const address = (phase: string, hostNetwork: boolean) =>
    addressOf({ metadata, spec: { containers: [], hostNetwork }, status: { phase, podIP: "10.0.0.1" } });
  expect([address("Pending", false), address("Succeeded", false), address("Running", true)]).toEqual([
    "10.0.0.1",
    undefined,
    undefined,
  ]);
});

test("a difference of ranges, as CIDR blocks, has exactly the remaining addresses", async () => {
  const range = fc.tuple(fc.nat(60), fc.nat(20)).map(([first, more]): Range => [first, first + more]);
  const members = ([first, last]: Range) => Array.from({ length: last - first + 1 }, (_, i) => first + i);
  await fc.assert(
    fc.property(range, fc.array(range, { maxLength: 4 }), (whole, holes) => {
      const rest = subtract(whole, holes).flatMap(cidrsOf).map(rangeOfCidr).flatMap(members);
      expect(rest).toEqual(members(whole).filter((each) => !holes.flatMap(members).includes(each)));
    }),
  );
});
