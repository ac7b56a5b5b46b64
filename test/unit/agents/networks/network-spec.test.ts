// Conversion of MESOS and DOCKER ContainerInfo to a network spec.
import { describe, expect, test } from "vitest";
import { parseNetworkSpec } from "../../../../src/contract/container-options/network-spec.ts";
import type { ContainerInfo, ContainerInfoDockerInfo, Resource } from "../../../../src/contract/types.ts";

const ports: readonly Resource[] = [
  { name: "ports", type: "RANGES", ranges: { range: [{ begin: 31_000, end: 31_001 }] } },
];
const web = { host_port: 31_000, container_port: 80 };
const names = (container: ContainerInfo) =>
  parseNetworkSpec(container, ports).network?.networks.map(({ name }) => name);

describe("Mesos containers", () => {
  const mesos = (...network_infos: NonNullable<ContainerInfo["network_infos"]>): ContainerInfo => ({
    type: "MESOS",
    network_infos,
  });

  test("use the host network unless an entry has a name, and then ignore unnamed entries", () => {
    expect(parseNetworkSpec(undefined, [])).toEqual({ unsupported: [] });
    expect(parseNetworkSpec(mesos({}), [])).toEqual({ unsupported: [] });
    expect(names(mesos({ name: "a" }, {}, { name: "b" }))).toEqual(["a", "b"]);
    expect(names(mesos({ name: "none" }))).toEqual([]);
  });

  test("cannot have a duplicate network, port mappings without a network, or invalid ports", () => {
    const unsupported = (...infos: NonNullable<ContainerInfo["network_infos"]>) =>
      parseNetworkSpec(mesos(...infos), []).unsupported.join();
    expect(unsupported({ name: "a" }, { name: "a" })).toContain('"a" twice');
    expect(unsupported({ port_mappings: [web] })).toContain("port mappings");
    expect(unsupported({ name: "a", port_mappings: [{ ...web, container_port: 70_000 }] })).toContain(
      "70000",
    );
    expect(unsupported({ name: "a", port_mappings: [{ ...web, protocol: "icmp" }] })).toContain("icmp");
    expect(unsupported({ name: "a", port_mappings: [{ ...web, protocol: "udp,tcp" }] })).toBe("");
  });
});

describe("Docker containers", () => {
  const docker = (
    info: Partial<ContainerInfoDockerInfo>,
    more: Partial<ContainerInfo> = {},
  ): ContainerInfo => ({
    type: "DOCKER",
    docker: { image: "web", ...info },
    ...more,
  });

  test("have one network, from DockerInfo.network or the net parameter, which takes precedence", () => {
    const net = (value: string) => ({ parameters: [{ key: "net", value }] });
    const network_infos = [{ name: "mine" }];
    expect(names(docker({}, { network_infos }))).toBeUndefined();
    expect(names(docker({ network: "BRIDGE" }))).toEqual(["bridge"]);
    expect(names(docker({ network: "NONE" }))).toEqual([]);
    expect(names(docker({ network: "USER" }, { network_infos }))).toEqual(["mine"]);
    expect(names(docker({ network: "BRIDGE", ...net("other") }))).toEqual(["other"]);
    expect(names(docker({ network: "BRIDGE", ...net("host") }))).toBeUndefined();
    expect(parseNetworkSpec(docker({ network: "USER" }), []).unsupported).toHaveLength(1);
    expect(parseNetworkSpec(docker(net("container:other")), []).unsupported).toHaveLength(1);
  });

  test("can map only ports in the task's resources, and only with their own network", () => {
    const parse = (network: "BRIDGE" | "HOST", host_port: number) =>
      parseNetworkSpec(docker({ network, port_mappings: [{ ...web, host_port }] }), ports);
    expect(parse("BRIDGE", 31_001).network?.networks[0]?.info.port_mappings).toHaveLength(1);
    expect(parse("BRIDGE", 31_002).unsupported.join()).toContain("31002");
    expect(parse("HOST", 31_001).unsupported).toHaveLength(1);
  });

  test("a hostname applies only to a container with its own network", () => {
    expect(parseNetworkSpec(docker({}, { hostname: "web-1" }), [])).toEqual({ unsupported: [] });
    expect(parseNetworkSpec(docker({ network: "BRIDGE" }, { hostname: "web-1" }), []).network?.hostname).toBe(
      "web-1",
    );
  });
});
