// The ways in which a ContainerInfo requests a named volume.
import { expect, test } from "vitest";
import { namedVolume, volumeRequests } from "../../../src/contract/named-volumes.ts";
import type { ContainerInfo, Volume } from "../../../src/contract/types.ts";

function requests(volumes: readonly Volume[], docker: Partial<ContainerInfo["docker"]> = {}) {
  const result = volumeRequests({ type: "DOCKER", volumes, docker: { image: "app", ...docker } });
  return result.ok ? result.value : result.error;
}

test("a DOCKER_VOLUME with the local driver is a named volume, and one with another driver is not", () => {
  const request = { name: "shop/data", containerPath: "/data", readOnly: true, sizeMb: 5, noCopy: true };
  expect(requests([namedVolume(request)])).toEqual([request]);
  const source = { type: "DOCKER_VOLUME", docker_volume: { name: "data", driver: "rexray" } } as const;
  expect(requests([{ container_path: "/data", mode: "RW", source }])).toEqual([]);
});

test("Docker parameters name volumes, but a path stays a bind mount", () => {
  const parameters = [
    { key: "volume", value: "dags:/dags:ro" },
    { key: "volume", value: "/var/run/app.sock:/app.sock" },
    { key: "mount", value: "source=logs,target=/logs,volume-nocopy" },
    { key: "mount", value: "type=bind,source=/srv,target=/srv" },
  ];
  expect(requests([], { parameters })).toEqual([
    { name: "dags", containerPath: "/dags", readOnly: true, noCopy: false },
    { name: "logs", containerPath: "/logs", readOnly: false, noCopy: true },
  ]);
});

test("a relative host_path is a volume name only with volume_driver local", () => {
  const volumes = [{ container_path: "/data", host_path: "data", mode: "RW" }] as const;
  expect(requests(volumes)).toEqual([]);
  expect(requests(volumes, { volume_driver: "local" })).toMatchObject([{ name: "data" }]);
});

test("invalid names and sizes are reported", () => {
  expect(requests([namedVolume({ name: "a/b/c", containerPath: "/a" })])).toContain('"a/b/c"');
  expect(requests([namedVolume({ name: "a", containerPath: "/a", sizeMb: 0 })])).toContain("size=0");
});
