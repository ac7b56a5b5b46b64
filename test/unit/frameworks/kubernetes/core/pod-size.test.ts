import { expect, test } from "vitest";
import type { Container, Pod, ResourceList } from "../../../../../src/frameworks/kubernetes/client/types.ts";
import { sizeOf } from "../../../../../src/frameworks/kubernetes/core/pod-size.ts";
import { parseQuantity } from "../../../../../src/frameworks/kubernetes/core/quantity.ts";

function container(requests: ResourceList, limits: ResourceList = {}): Container {
  return { name: "main", resources: { requests, limits } };
}

const sidecar = (cpu: string): Container => ({ ...container({ cpu }), restartPolicy: "Always" });

test.each([
  ["2", 2],
  ["+.5", 0.5],
  ["100m", 0.1],
  ["250000u", 0.25],
  ["5n", 5e-9],
  ["3k", 3000],
  ["129M", 129e6],
  ["12e6", 12e6],
  ["1E3", 1000],
  ["1E", 1e18],
  ["1.5Gi", 1.5 * 2 ** 30],
  ["1Ei", 2 ** 60],
  ["1GB", undefined],
])("the quantity %s is %d", (text, amount) => expect(parseQuantity(text)).toBe(amount));

test.each<[string, Partial<Pod["spec"]>, number]>([
  ["the sum of its containers", {}, 0.3],
  ["its largest init container", { initContainers: [container({ cpu: "1" }), container({ cpu: "2" })] }, 2],
  ["its sidecars too", { initContainers: [sidecar("1")] }, 1.3],
  [
    "an init container with only the earlier sidecars",
    { initContainers: [sidecar("1"), container({ cpu: "4" }), sidecar("2")] },
    5,
  ],
  ["its overhead too", { overhead: { cpu: "250m" } }, 0.55],
  ["its pod-level request instead", { resources: { requests: { cpu: "3" } }, overhead: { cpu: "1" } }, 4],
  ["the limit if there is no request", { containers: [container({}, { cpu: "2" })] }, 2],
])("a pod needs %s", (_, spec, cpus) => {
  const containers = [container({ cpu: "100m" }), container({ cpu: "200m" })];
  expect(sizeOf({ containers, ...spec }).scalars.cpus).toBe(cpus);
});

test("a pod without requests and limits gets the defaults", () => {
  expect(sizeOf({ containers: [{ name: "main" }] })).toEqual({
    scalars: { cpus: 0.1, mem: 128, disk: 0, gpus: 0 },
    ports: [],
    limits: { cpus: Number.POSITIVE_INFINITY, mem: 512 },
  });
});

test("limits, storage, GPUs and host ports are counted", () => {
  const requests = { cpu: "1", memory: "100M", "ephemeral-storage": "1Gi" };
  const main = container(requests, { cpu: "2", memory: "1Gi", "nvidia.com/gpu": "2" });
  const ports = [
    { containerPort: 80, hostPort: 31_000 },
    { containerPort: 81, hostPort: 31_000 },
    { containerPort: 82 },
  ];
  expect(sizeOf({ containers: [{ ...main, ports }] })).toEqual({
    scalars: { cpus: 1, mem: 96, disk: 1024, gpus: 2 },
    ports: [31_000],
    limits: { cpus: 2, mem: 1024 },
  });
});

test("a container without a memory limit does not use up the limit of another", () => {
  expect(
    sizeOf({ containers: [container({ memory: "1Mi" }, { memory: "4Gi" }), { name: "other" }] }).limits.mem,
  ).toBe(4608);
});
