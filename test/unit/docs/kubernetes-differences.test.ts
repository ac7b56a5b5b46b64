// Each row of the Kubernetes guide's table of differences has a test on a real cluster.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const read = (path: string): string => readFileSync(join(import.meta.dirname, "../../..", path), "utf8");

const PREEMPTION = "differences.test.ts: kube-scheduler preempts for an extended resource";
const SERVICES =
  "differences.test.ts: kube-dns has no pods, Endpoints or ConfigMap, and the API server has a slice";

/** By the row's first cell: a file of test/kubernetes, and the start of a test's name. */
const TESTS: Readonly<Record<string, readonly [string, ...string[]]>> = {
  "Nodes come and go, and a Node's capacity is more than pods can get": [
    "nodes.test.ts: a drain starts another node",
    PREEMPTION,
  ],
  "Creating a Node is denied": ["differences.test.ts: a user's Node is denied"],
  "`spec.nodeName` becomes an affinity. Other schedulers, bindings and resizing in place are denied": [
    "admission-cases.ts: nodeName is added to each term",
    "admission-cases.ts: another scheduler, a Binding and a resize are denied",
  ],
  "kube-scheduler preempts only for what a Node lacks, such as an extended resource, and not for a missing offer":
    [PREEMPTION],
  "The kubelet evicts no pod under node pressure": [
    "differences.test.ts: the running kubelet has no threshold",
  ],
  "No pod is `BestEffort`, and a quota charges the default memory limit": [
    "differences.test.ts: a pod without resources is Burstable",
  ],
  "`kube-dns` has no pods, Endpoints or ConfigMap": [SERVICES],
  "`kubernetes` has an EndpointSlice for each API server, and none of its own name": [SERVICES],
  "Two load balancers cannot have the same port": ["add-ons.test.ts: a Service that cannot have its port"],
  "A port that you add to a load balancer is forwarded for a moment even if another namespace owns it": [
    "differences.test.ts: a load balancer that gains another namespace's port",
  ],
  "A pod's packets to its own node can escape its egress policy while it starts, or while the firewall is reloaded":
    ["differences.test.ts: while a node's rules are missing"],
  "Claims that the class `tepui` cannot serve are denied, not left pending": [
    "store-and-access.test.ts: claims and classes that named volumes cannot satisfy are refused",
  ],
};

test("each row of the table names its tests", () => {
  const sections = read("docs/guides/kubernetes.md").split(/^## /m);
  const section = sections.find((text) => text.startsWith("Differences from other clusters")) ?? "";
  const [_header, _rule, ...rows] = [...section.matchAll(/^\| (.*?) \|/gm)].map(([, cell]) => cell);
  expect(rows.sort()).toEqual(Object.keys(TESTS).sort());
});

test.each([...new Set(Object.values(TESTS).flat())])("the test exists: %s", (reference) => {
  const [file, name] = reference.split(": ");
  expect(read(`test/kubernetes/${file}`)).toContain(`test("${name}`);
});
