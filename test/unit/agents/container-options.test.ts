import { expect, test } from "vitest";
import { requestedTerminal } from "../../../src/agents/container-spec/terminal.ts";
import { unsupportedFeatures } from "../../../src/agents/container-spec/unsupported.ts";
import {
  applyCapabilityChanges,
  withAllCapabilities,
} from "../../../src/contract/container-options/capabilities.ts";
import { parseContainerOptions } from "../../../src/contract/container-options/container-options.ts";
import { parseBytes } from "../../../src/contract/container-options/docker-values.ts";
import type { ContainerInfo, TaskInfo } from "../../../src/contract/types.ts";
import { commandTask } from "./rig/rig.ts";

const docker = (key: string, value: string): ContainerInfo => ({
  type: "DOCKER",
  docker: { image: "app", parameters: [{ key, value }] },
});

const parseOptions = (container: ContainerInfo) =>
  parseContainerOptions({ value: "true" }, container, true, { own: "/sandbox" });

const unsupported = (overrides: Partial<TaskInfo>) =>
  unsupportedFeatures(commandTask("t", "true", overrides), "containerd");

test.each([
  ["label", "a=b"],
  ["log-driver", "json-file"],
  ["log-opt", "compress=true"],
])("accepts and ignores the Docker parameter %s", (key, value) => {
  const options = parseOptions(docker(key, value));
  expect(options.unsupported).toEqual([]);
  expect(options).toMatchObject({ mounts: [], linux: {}, environment: {} });
});

test.each([
  ["publish", "80:80", 'DockerInfo.parameters "publish"'],
  ["volume", "./relative:/data", "/path/on/the/agent:/path/in/the/container"],
  ["volume", "/data:/../etc", "/path/on/the/agent:/path/in/the/container"],
  ["env", "HOME", "NAME=value"],
  ["ulimit", "nofile=9:8", "nofile=1024:4096"],
  ["ulimit", "memlock=unlimited", '"memlock=-1" for unlimited'],
  ["ulimit", "memlok=1", "locks, memlock, msgqueue"],
  ["ulimit", "nofile=9:8", "soft limit at most the hard limit"],
  ["cap-add", "FLY", "NET_ADMIN"],
  ["memory", "lots", "512m"],
  ["log-opt", "max-size=big", "max-size=10m"],
  ["log-opt", "max-file=0", "max-file=3"],
  ["device", "fuse", "/dev/fuse"],
  ["security-opt", "seccomp=/etc/profile.json", "a profile of the agent"],
  ["privileged", "maybe", "true or false"],
])("rejects the parameter %s=%s by name", (key, value, expected) => {
  const [rejection = "", ...others] = unsupported({ container: docker(key, value) });
  expect(others).toEqual([]);
  expect(rejection).toContain(`"${key}"`);
  expect(rejection).toContain(expected);
});

test("parses every volume syntax to the same mount", () => {
  const mount = { kind: "host", source: "/data", target: "/srv", readOnly: true };
  const container = docker("volume", "/data:/srv/:ro,z");
  expect(parseOptions(container).mounts).toMatchObject([mount]);
  expect(parseOptions(docker("mount", "type=bind,src=/data,dst=/srv,readonly")).mounts).toMatchObject([
    mount,
  ]);
  const volumes = [{ container_path: "/srv", host_path: "/data", mode: "RO" } as const];
  expect(parseOptions({ type: "MESOS", volumes }).mounts).toMatchObject([mount]);
});

test("rejects invalid volumes and names their container_path", () => {
  const image = { type: "MESOS", mesos: { image: { type: "DOCKER", docker: { name: "app" } } } } as const;
  const parse = (volume: object) => {
    const volumes = [{ container_path: "/v", mode: "RW", ...volume } as const];
    return unsupported({ container: { ...image, volumes } }).join();
  };
  expect(
    parse({ source: { type: "DOCKER_VOLUME", docker_volume: { name: "v", driver: "rexray" } } }),
  ).toContain('a DOCKER_VOLUME with the driver "rexray" (ContainerInfo.volumes, container_path "/v")');
  expect(parse({ source: { type: "CSI_VOLUME" } })).toContain("CSI_VOLUME");
  expect(parse({ host_path: "../../etc" })).toContain('"../../etc"');
  expect(parse({ source: { type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path: "x" } } })).toContain(
    "parent",
  );
  expect(
    parse({ source: { type: "SECRET", secret: { type: "REFERENCE", reference: { name: "key" } } } }),
  ).toContain('"key"');
  expect(parse({})).toContain("exactly one");
});

test("uses only the credentials from an image's Docker config", () => {
  const parse = (text: string) => {
    const config = { type: "VALUE", value: { data: Buffer.from(text) } } as const;
    return parseOptions({
      type: "MESOS",
      mesos: { image: { type: "DOCKER", docker: { name: "app", config } } },
    });
  };
  const auths = { "registry:5000": { auth: "eA==" } };
  expect(parse(JSON.stringify({ auths, credsStore: "program" })).imageLogins).toBe(JSON.stringify({ auths }));
  expect(parse("/etc/passwd").unsupported).toEqual([expect.stringContaining("not valid JSON")]);
});

test("applies the options that a plain process supports and reports the others", () => {
  const container = (overrides: Partial<ContainerInfo>) => ({
    container: { type: "MESOS", ...overrides } as const,
  });
  const volume = { container_path: "data", host_path: "/data", mode: "RW" } as const;
  expect(unsupported(container({ volumes: [volume] }))).toEqual([]);
  expect(unsupported(container({ volumes: [{ ...volume, container_path: "/data" }] }))).toEqual([]);
  expect(unsupported(container({ volumes: [{ ...volume, mode: "RO" }] })).join()).toContain("read-only");
  expect(unsupported(container({ volumes: [{ ...volume, container_path: "/srv" }] })).join()).toContain(
    '"/srv"',
  );
  expect(unsupported(container({ hostname: "box" })).join()).toContain("a hostname");
  expect(unsupported({ command: {} }).join()).toContain("a command without value");
});

test("adds and drops capabilities as Docker does", () => {
  const changed = (added: string[], dropped: string[]) => applyCapabilityChanges(added, dropped)?.bounding;
  expect(changed([], [])).toBeUndefined();
  expect(changed(["CAP_NET_ADMIN"], ["ALL"])).toEqual(["CAP_NET_ADMIN"]);
  expect(changed(["ALL"], ["CAP_SYS_ADMIN"])).not.toContain("CAP_SYS_ADMIN");
  expect(changed(["CAP_NET_ADMIN"], ["CAP_CHOWN"])).toEqual(
    expect.arrayContaining(["CAP_NET_ADMIN", "CAP_KILL"]),
  );
  expect(changed([], ["CAP_CHOWN"])).not.toContain("CAP_CHOWN");
});

test('limits "all" capabilities to the agent\'s bounding set', () => {
  const status = "CapEff:\t0000000000000000\nCapBnd:\t0000000000001021\n";
  const all = ["CAP_CHOWN", "CAP_KILL", "CAP_NET_ADMIN"];
  expect(withAllCapabilities({ privileged: true }, status).capabilities?.bounding).toEqual(all);
  const capabilities = applyCapabilityChanges(["ALL"], ["CAP_KILL"]);
  expect(
    withAllCapabilities({ ...(capabilities && { capabilities }) }, status).capabilities?.bounding,
  ).toEqual(["CAP_CHOWN", "CAP_NET_ADMIN"]);
  expect(withAllCapabilities({}, status)).toEqual({});
});

test.each([
  ["512m", 536_870_912],
  ["1.5G", 1_610_612_736],
  ["64kb", 65_536],
  ["10", 10],
  ["-1", undefined],
  ["1x", undefined],
])("parses the size %s", (text, bytes) => {
  expect(parseBytes(text)).toBe(bytes);
});

test("allocates a terminal for Docker's tty", () => {
  const withTty = (value: string) => ({
    type: "DOCKER" as const,
    docker: {
      image: "app",
      parameters: [
        { key: "interactive", value: "true" },
        { key: "tty", value },
      ],
    },
  });
  expect(unsupported({ container: withTty("True") })).toEqual([]);
  expect(requestedTerminal(withTty("True"))).toEqual({ rows: 24, columns: 80 });
  expect(unsupported({ container: withTty("false") })).toEqual([]);
  expect(requestedTerminal(withTty("false"))).toBeNull();
});

test("rejects sharing a parent's PID namespace rather than sharing the host's", () => {
  const container = {
    type: "MESOS",
    linux_info: { share_pid_namespace: true },
    mesos: { image: { type: "DOCKER", docker: { name: "app" } } },
  } as const;
  const task = commandTask("t", "true", { container });
  expect(unsupportedFeatures(task, "containerd")).toEqual([]);
  expect(unsupportedFeatures(task, "containerd", {})).toEqual(["sharing the parent's PID namespace"]);
});
