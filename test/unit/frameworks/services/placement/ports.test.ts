// Port allocation, port environment variables and DiscoveryInfo.
import { expect, test } from "vitest";
import type { App } from "../../../../../src/frameworks/services/definitions/types.ts";
import type {
  ContainerPortMapping,
  Network,
} from "../../../../../src/frameworks/shared/definitions/types.ts";
import { app, offered, PLAIN, placed, pod, ports, taskOf, tasksOf, variablesOf } from "./samples.ts";

const bridge: readonly Network[] = [{ mode: "container/bridge" }];
const overlay: readonly Network[] = [{ mode: "container", name: "blue" }];

function mapped(
  networks: readonly Network[],
  portMappings: readonly ContainerPortMapping[],
  more: App["container"] = { type: "MESOS" },
) {
  return app({ networks, container: { ...more, portMappings } });
}

/** A range of a thousand ports with 31500 in the middle, plus port 80. */
const offer = offered([...PLAIN.slice(0, 3), ports(31_000, 31_999), ports(80, 80)]);

const cases: readonly (readonly [
  string,
  ReturnType<typeof app>,
  readonly number[],
  Record<string, string>,
])[] = [
  ["none", app({ portDefinitions: [] }), [], {}],
  [
    "dynamic host ports, regardless of the service ports",
    app({ portDefinitions: [{ port: 10_000, name: "web-ui" }, { port: 0 }] }),
    [31_500, 31_501],
    {
      PORT: "31500",
      PORT0: "31500",
      PORT1: "31501",
      PORTS: "31500,31501",
      PORT_10000: "31500",
      PORT_31501: "31501",
      "PORT_WEB-UI": "31500",
      PORT_WEB_UI: "31500",
    },
  ],
  [
    "fixed host ports with requirePorts",
    app({ portDefinitions: [{ port: 80 }, { port: 31_500 }, { port: 0 }], requirePorts: true }),
    [80, 31_500, 31_501],
    { PORT: "80", PORT1: "31500", PORT_80: "80" },
  ],
  [
    "ports mapped on a bridge network",
    mapped(bridge, [
      { containerPort: 8080, name: "http" },
      { containerPort: 0, hostPort: 80 },
    ]),
    [31_500, 80],
    { PORT: "31500", PORT_8080: "31500", PORT_HTTP: "31500", PORT1: "80", PORT_80: "80" },
  ],
  [
    "a container network with one mapped port",
    mapped(overlay, [{ containerPort: 8080 }, { containerPort: 9090, hostPort: 0 }]),
    [0, 31_500],
    { PORT0: "8080", PORT1: "31500", PORT_8080: "8080", PORT_9090: "31500", PORT: "31500", PORTS: "31500" },
  ],
];

test.each(cases)("%s", (_, spec, hostPorts, variables) => {
  const placement = placed(spec, offer, { random: () => 0.5008 });
  expect(placement.tasks._app?.hostPorts).toEqual(hostPorts);
  const [task] = tasksOf(placement);
  const portVariables = Object.entries(task === undefined ? {} : variablesOf(task)).filter(([name]) =>
    name.startsWith("PORT"),
  );
  expect(Object.fromEntries(portVariables)).toMatchObject(variables);
  if (hostPorts.length === 0) expect(portVariables).toEqual([]);
  const taken = (task?.resources ?? []).flatMap(({ ranges }) => ranges?.range ?? []);
  const counted = taken.flatMap(({ begin, end }) =>
    Array.from({ length: end - begin + 1 }, (_each, at) => begin + at),
  );
  expect(counted.toSorted()).toEqual(hostPorts.filter((port) => port > 0).toSorted());
});

test("advertises host ports with their names, protocols and labels", () => {
  const labels = { VIP_0: "/web:80" };
  const task = taskOf(app({ portDefinitions: [{ port: 0, name: "web", protocol: "udp,tcp", labels }, {}] }));
  const labelled = { labels: { labels: [{ key: "VIP_0", value: "/web:80" }] } };
  expect(task.discovery).toEqual({
    visibility: "FRAMEWORK",
    name: "web.shop",
    ports: {
      ports: [
        { number: 31_000, name: "web", protocol: "udp", ...labelled },
        { number: 31_000, name: "web", protocol: "tcp", ...labelled },
        { number: 31_001, protocol: "tcp" },
      ],
    },
  });
});

test("labels container ports with their network scope", () => {
  const scope = (...pairs: readonly (readonly [string, string])[]) => ({
    labels: { labels: pairs.map(([key, value]) => ({ key, value })) },
  });
  const task = taskOf(mapped(overlay, [{ containerPort: 8080 }, { containerPort: 9090, hostPort: 0 }]));
  expect(task.discovery?.ports?.ports).toEqual([
    { number: 8080, protocol: "tcp", ...scope(["network-scope", "container"], ["network-name", "blue"]) },
    { number: 31_000, protocol: "tcp", ...scope(["network-scope", "host"]) },
  ]);
});

test("puts port mappings into NetworkInfo for MESOS and into DockerInfo for DOCKER", () => {
  const mappings = [{ containerPort: 80, protocol: "udp,tcp" }, { containerPort: 0 }] as const;
  const port_mappings = [
    { host_port: 31_000, container_port: 80, protocol: "udp" },
    { host_port: 31_000, container_port: 80, protocol: "tcp" },
    { host_port: 31_001, container_port: 31_001, protocol: "tcp" },
  ];
  expect(taskOf(mapped(bridge, mappings)).container).toEqual({
    type: "MESOS",
    network_infos: [{ name: "bridge", port_mappings }],
  });
  const docker = mapped(bridge, mappings, { type: "DOCKER", docker: { image: "nginx" } });
  expect(taskOf(docker).container).toMatchObject({
    type: "DOCKER",
    docker: { network: "BRIDGE", port_mappings },
  });
});

test("maps no ports on the host network", () => {
  const container = { type: "DOCKER", docker: { image: "nginx" } } as const;
  expect(taskOf(app({ portDefinitions: [{}], container })).container?.docker).not.toHaveProperty(
    "port_mappings",
  );
});

test("a pod's containers share its network and receive each other's endpoints", () => {
  const resources = { cpus: 0.1, mem: 32 };
  const spec = pod({
    networks: bridge,
    containers: [
      {
        name: "one",
        resources,
        endpoints: [{ name: "web", containerPort: 80, hostPort: 0, protocol: ["tcp"] }],
      },
      { name: "two", resources, endpoints: [{ name: "admin-ui", containerPort: 81 }] },
    ],
  });
  const placement = placed(spec);
  expect(placement.tasks).toMatchObject({ one: { hostPorts: [31_000] }, two: { hostPorts: [0] } });
  const group = placement.operations[0]?.launch_group;
  expect(group?.executor.container).toEqual({
    type: "MESOS",
    network_infos: [
      { name: "bridge", port_mappings: [{ host_port: 31_000, container_port: 80, protocol: "tcp" }] },
    ],
  });
  for (const task of tasksOf(placement)) {
    expect(variablesOf(task)).toMatchObject({
      ENDPOINT_WEB: "80",
      EP_HOST_WEB: "31000",
      ENDPOINT_ADMIN_UI: "81",
    });
  }
});
