// How Kubernetes' Services and claims translate to virtual addresses and named volumes.

import { expect, test } from "vitest";
import { parseDeclaredPorts } from "../../../../../src/api/network/declared-ports.ts";
import { validateVolumeName } from "../../../../../src/contract/named-volumes.ts";
import {
  backendsOf,
  type EndpointSlice,
  serviceGroupOf,
} from "../../../../../src/frameworks/kubernetes/network/endpoints.ts";
import {
  type Claim,
  sizeMbOf,
  volumeNameOf,
  whyUnsupported,
} from "../../../../../src/frameworks/kubernetes/storage/objects.ts";
import { removeClusterVolumes } from "../../../../../src/frameworks/kubernetes/storage/storage.ts";

const metadata = { name: "web", namespace: "default", uid: "12345678-9abc-def0", resourceVersion: "1" };

function slice(
  ports: NonNullable<EndpointSlice["ports"]>,
  endpoints: NonNullable<EndpointSlice["endpoints"]>,
): EndpointSlice {
  return { metadata, addressType: "IPv4", ports, endpoints };
}

function claim(storage: string, more: Partial<Claim["spec"]> = {}, name = "data"): Claim {
  return {
    metadata: { ...metadata, name },
    spec: { accessModes: [], resources: { requests: { storage } }, ...more },
  };
}

test("each Service port leads to the ready endpoints' port of the same name", () => {
  const ports = [
    { name: "http", port: 80 },
    { name: "dns", port: 53, protocol: "UDP" },
    { name: "signal", port: 9, protocol: "SCTP" },
  ];
  const slices = [
    slice(
      [{ name: "http", port: 8080 }],
      [{ addresses: ["10.0.0.2"] }, { addresses: ["10.0.0.3"], conditions: { ready: false } }],
    ),
    slice([{ name: "http", port: 9090 }], [{ addresses: ["10.0.0.1"], conditions: { ready: true } }]),
    { metadata, addressType: "IPv4", ports: null, endpoints: null },
  ];
  expect(backendsOf({ metadata, spec: { ports } }, slices)).toEqual([
    {
      protocol: "tcp",
      port: 80,
      backends: [
        { address: "10.0.0.1", port: 9090 },
        { address: "10.0.0.2", port: 8080 },
      ],
    },
    { protocol: "udp", port: 53, backends: [] },
  ]);
});

test("the masters accept the backends of a Service that exceeds their limit", () => {
  const ports = ["a", "b", "c"].map((name, i) => ({ name, port: 80 + i }));
  const endpoints = Array.from({ length: 500 }, (_, i) => ({ addresses: [`10.0.${i >> 8}.${i % 256}`] }));
  const backends = backendsOf({ metadata, spec: { ports } }, [slice(ports, endpoints)]);
  expect(backends.map((each) => each.backends.length)).toEqual([333, 333, 333]);
  expect(parseDeclaredPorts(backends)).toHaveLength(3);
});

test("names start with the role's namespace, and the longest one is valid", () => {
  expect(serviceGroupOf({ name: "dev", role: "platform/batch" })).toBe("dev.platform");
  expect(serviceGroupOf({ name: "dev", role: "*" })).toBe("dev");
  expect(volumeNameOf({ name: "dev", role: "platform", createdAt: 36 }, claim("1Gi"))).toBe(
    "platform/kubernetes-dev.default.data.123456789abc-10",
  );
  const longest = volumeNameOf(
    { name: "c".repeat(63), role: "n".repeat(63), createdAt: 2 ** 43 },
    claim("1Gi", {}, "x".repeat(253)),
  );
  expect(validateVolumeName(longest)).toBeNull();
});

test("sizes are rounded up to megabytes, and what a directory cannot do is refused by name", () => {
  expect(["16Mi", "1Gi", "1G", "500k", "1e9", "1048577"].map((size) => sizeMbOf(claim(size)))).toEqual([
    16, 1_024, 954, 1, 954, 2,
  ]);
  expect(whyUnsupported(claim("1Gi", { volumeMode: "Block" }))).toContain("volumeMode Block");
  expect(whyUnsupported(claim("1Gi", { dataSourceRef: {} }))).toContain("dataSource");
  expect(whyUnsupported(claim("1Gi"))).toBeNull();
});

test("deleting a cluster's volumes spares those of an earlier cluster of the same name", async () => {
  const earlier = { name: "dev", role: "platform", createdAt: 1 };
  const later = { ...earlier, createdAt: 2 };
  const names = new Set([earlier, later].map((cluster) => volumeNameOf(cluster, claim("1Gi"))));
  const volumes = {
    list: async () => ({ volumes: [...names].map((name) => ({ name })) }),
    remove: async (name: string) => void names.delete(name),
  };
  await removeClusterVolumes(volumes as never, later);
  expect([...names]).toEqual([volumeNameOf(earlier, claim("1Gi"))]);
});
