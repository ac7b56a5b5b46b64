// The values of generated fields, by the end of their path. A field that is not listed gets any value of its type.

type Values = Readonly<Record<string, readonly unknown[]>>;

export const ANY_VALUES: Values = {
  string: ["a", "a", "b", "/a"],
  number: [0, 1, 2, 30, 100],
  boolean: [true, true, false],
};

const MB = 2 ** 20;
const PORTS = [0, 0, 80, 8_080, 31_000, 31_001, 31_005];
const NETWORKS = ["cluster", "backend", "macvlan"];

/** They refer to the agents of clusters.ts. */
const COMPARISONS = [
  ["rack", "IS", "1"],
  ["rack", "IS", "2"],
  ["rack", "IS", "2.0"],
  ["rack", "LIKE", "[12]"],
  ["rack", "UNLIKE", "1"],
  ["slots", "LIKE", "\\[1-3\\]"],
  ["slots", "UNLIKE", ".*3.*"],
  ["tags", "LIKE", ".*ssd.*"],
  ["tags", "UNLIKE", "\\{fast,ssd\\}"],
  ["hostname", "IS", "a1"],
  ["@hostname", "UNLIKE", "a1"],
  ["@zone", "IS", "z1"],
  ["@zone", "UNLIKE", "z1"],
  ["@region", "IS", "us"],
  ["@region", "LIKE", "eu|us"],
  ["gpu-type", "IS", "4090"],
];
const CONSTRAINTS = [
  ...COMPARISONS,
  ["hostname", "UNIQUE"],
  ["rack", "UNIQUE"],
  ["rack", "CLUSTER"],
  ["rack", "CLUSTER", "2"],
  ["rack", "GROUP_BY"],
  ["@zone", "GROUP_BY", "2"],
  ["rack", "MAX_PER", "1"],
  ["@hostname", "MAX_PER", "2"],
];
const LABEL_KEYS = ["rack", "rack", "tags", "topology.kubernetes.io/zone", "kubernetes.io/hostname"];
const REQUIREMENTS = LABEL_KEYS.flatMap((key) => [
  ...["In", "NotIn"].map((operator) => ({ key, operator, values: ["2", "z1", "a1"] })),
  ...["Exists", "DoesNotExist"].map((operator) => ({ key, operator })),
  { key: "rack", operator: "Gt", values: ["1"] },
  { key: "rack", operator: "Lt", values: ["2"] },
]);

/** Near the limits of the generated agents. The generator prefers these fields. */
const PLACEMENT: Values = {
  cpus: [0.1, 0.5, 1, 1.9, 2, 4],
  mem: [32, 128, 1_000, 1_024, 4_096],
  "disk|size|sizeMb|maxSize": [10, 500, 1_000, 2_000],
  "gpus|Count": [0, 1, 2],
  gpuType: ["a100", "4090"],
  "instances|count|replicas|minNodes": [1, 2, 3],
  "hostPort|portDefinitions.port|app.ports|ports.host": PORTS,
  "custom.ports": [1, 2, 3],
  "requirePorts|gang": [true],
  role: ["*", "team", "team/ml"],
  acceptedResourceRoles: [["*"], ["team"], ["*", "team"]],
  persistent: [{ size: 500 }, { type: "path", size: 500 }, { type: "mount", size: 500 }],
  "app.constraints": CONSTRAINTS,
  "persistent.constraints": [
    ["path", "LIKE", ".*ssd"],
    ["path", "UNLIKE", ".*ssd"],
  ],
  "scheduling.placement.constraints": CONSTRAINTS.map(([fieldName, operator, value]) => ({
    fieldName,
    operator,
    value,
  })),
  "job.placement.constraints": COMPARISONS.map(([attribute, operator, value]) => ({
    attribute,
    operator,
    value,
  })),
  "(app|pod).labels": [{ a: "a" }, { GPU_SCHEDULING_BEHAVIOR: "unrestricted" }],
  colocateBy: ["rack", "zone", "hostname"],
  "networks.name": NETWORKS,
  "network|networks": [...NETWORKS, "host", "bridge"],
  subpath: ["a"],
  ulimits: ["memlock=-1", "nofile=10:20"],
  agentIds: [["a1"], ["a2"], ["a2", "a3"], ["a1", "a2"]],
  NanoCpus: [1e8, 2e9, 4e9],
  "Memory|MemoryReservation": [64 * MB, 1_024 * MB, 4_096 * MB],
  "DeviceRequests.Options": [{ type: "a100" }, { type: "4090" }],
  "requests|resources.limits|overhead": [
    { cpu: "100m" },
    { cpu: "1900m" },
    { memory: "1Gi" },
    { "ephemeral-storage": "1Gi" },
    { "nvidia.com/gpu": "1" },
  ],
  nodeSelector: [
    { rack: "1" },
    { rack: "2" },
    { "tepui/agent-id": "a1" },
    { "topology.kubernetes.io/zone": "z1" },
    { "kubernetes.io/os": "linux" },
  ],
  "nodeSelectorTerms.matchExpressions": REQUIREMENTS,
};

/** What validation demands. */
const SYNTAX: Values = {
  "version|lastScalingAt|lastConfigChangeAt": ["2026-01-01T00:00:00.000Z"],
  "(app|pod).id": ["/web", "/team/web"],
  "containerPort|ports.container": [80, 8_080],
  "endpoints.protocol": ["tcp"],
  "configs.mode": ["0444"],
  autoscaling: [{ maxInstances: 3, targetCpuPercent: 50 }],
  healthChecks: [{ protocol: "COMMAND", command: { value: "true" } }, { protocol: "MESOS_HTTP" }],
  "app.check|containers.healthCheck": [{ exec: { command: { shell: "true" } } }, {}],
  networkNames: [["cluster"]],
  "namedVolumes.name|volumes.name|mounts.Name": ["a", "b"],
  "job.volumes": [
    { name: "a", containerPath: "a" },
    { containerPath: "/a", hostPath: "/a", mode: "RW" },
    { containerPath: "a" },
  ],
  "workload.kind": ["batch"],
  "workload.path": ["/team/a"],
  "external.provider": ["dvdi"],
  external: [
    { name: "a", provider: "dvdi", options: { "dvdi/driver": "local" } },
    {
      name: "a",
      provider: "csi",
      options: {
        pluginName: "a",
        capability: { accessMode: "SINGLE_NODE_WRITER", accessType: "mount", fsType: "xfs" },
      },
    },
  ],
  "task.id|aliases|serviceNames|scope|ipAddress.networkName": ["backend"],
  "task.limits": [{ cpus: { value: 8 } }],
  "task.uris": ["/a", { value: "/a" }],
  "task.container.docker": [{ image: "busybox" }],
  "task.container.volumes": [{ container_path: "a", host_path: "b", mode: "RW" }],
  network_infos: NETWORKS.map((name) => ({ name })),
  executor: ["//cmd"],
  driverOptions: [{ type: "nfs", device: ":/export", o: "addr=192.0.2.9" }],
  "driverOptions.type": ["nfs"],
  "driverOptions.device": [":/export"],
  "driverOptions.o": ["addr=192.0.2.9"],
  topologyKey: LABEL_KEYS,
  "matchExpressions|matchFields": REQUIREMENTS,
  "(matchExpressions|matchFields).operator": ["In", "NotIn"],
};

const ROWS = Object.entries({ ...PLACEMENT, ...SYNTAX }).map(([names, values]) => ({
  pattern: new RegExp(`(^|\\.)(${names})$`),
  values,
  isAboutPlacement: names in PLACEMENT,
}));

/** @param type as in JSON Schema */
export function valuesOf(path: string, type: string): readonly unknown[] {
  const { values = [] } = ROWS.find(({ pattern }) => pattern.test(path)) ?? {};
  return values.filter((value) => (Array.isArray(value) ? "array" : typeof value) === type);
}

export function isAboutPlacement(path: string): boolean {
  return ROWS.some((row) => row.isAboutPlacement && row.pattern.test(path));
}
