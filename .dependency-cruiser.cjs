// Module dependencies (see docs/internals/architecture.md). A module may import itself, `kernel`, `placement`, and those listed here.
// src/migrations/X belongs to the module X.
const allowedImports = {
  kernel: [],
  placement: [],
  files: [],
  nftables: [],
  access: [],
  log: [],
  raft: [],
  allocator: [],
  contract: ["access"],
  http: ["contract"],
  state: ["access", "allocator"],
  master: ["log", "raft", "state", "allocator"],
  debugger: ["log", "raft", "state", "allocator"],
  explain: ["access", "contract", "state", "allocator", "frameworks"],
  history: ["explain", "access", "log", "raft", "state", "allocator", "debugger", "frameworks"],
  api: ["explain", "access", "contract", "http", "state", "master", "allocator"],
  agents: ["access", "contract", "files", "http", "nftables"],
  frameworks: ["contract", "files", "http", "nftables"],
  dns: ["contract", "http"],
  testkit: [
    "explain",
    "access",
    "history",
    "host",
    "log",
    "raft",
    "state",
    "allocator",
    "master",
    "debugger",
    "contract",
    "http",
    "api",
    "agents",
    "frameworks",
  ],
  whatif: ["allocator", "api", "contract", "debugger", "frameworks", "history", "host", "state", "testkit"],
  host: [
    "explain",
    "files",
    "access",
    "log",
    "raft",
    "state",
    "allocator",
    "master",
    "debugger",
    "history",
    "contract",
    "http",
    "api",
    "agents",
    "frameworks",
    "dns",
  ],
  cli: [
    "explain",
    "files",
    "access",
    "host",
    "contract",
    "http",
    "frameworks",
    "dns",
    "debugger",
    "state",
    "allocator",
    "log",
    "testkit",
    "whatif",
  ],
};
const all = Object.keys(allowedImports);
const pure = [
  ...["kernel", "access", "log", "raft", "allocator", "state", "master", "debugger", "history"],
  "placement",
  "explain",
  "whatif/report",
  "frameworks/docker/core",
  "frameworks/jobs/core",
  "frameworks/kubernetes/core",
  "frameworks/services/core",
  "frameworks/services/definitions",
  "frameworks/shared/definitions",
  "frameworks/shared/placement",
];

/** Through this file, clients get the types of the routes that src/api declares. */
const typedCall = "^src/contract/calls/route-request\\.ts$";

const frameworks = "services|jobs|docker|kubernetes|custom";

// Each part of src/state/scheduling may import only those before it.
const schedulingLayers = [
  "demand",
  "restarts",
  "shares",
  "holds",
  "victims",
  "grants",
  "log",
  "turn",
  "resting",
  "pass",
  "queue-index",
];

// Each part of src/explain may import only those before it.
const explainLayers = ["causes", "workloads", "health", "queue", "cluster", "stores", "problems"];

module.exports = {
  forbidden: [
    { name: "no-circular", severity: "error", from: {}, to: { circular: true } },
    ...all.map((name) => {
      const forbidden = all.filter(
        (other) =>
          other !== name &&
          !(name === "kernel" ? [] : ["kernel", "placement"]).includes(other) &&
          !allowedImports[name].includes(other),
      );
      return {
        name: `dependencies-of-${name}`,
        severity: "error",
        from: { path: `^src/(migrations/|)${name}/`, pathNot: typedCall },
        to: { path: `^src/(migrations/|)(${forbidden.join("|")})/` },
      };
    }),
    ...schedulingLayers.slice(0, -1).map((name, index) => ({
      name: `scheduling-layer-${name}`,
      severity: "error",
      from: { path: `^src/state/scheduling/${name}[/.]` },
      to: { path: `^src/state/scheduling/(${schedulingLayers.slice(index + 1).join("|")})[/.]` },
    })),
    {
      name: "clients-import-only-the-types-of-routes",
      severity: "error",
      comment: "The declarations load zod, which would slow down the start of every command.",
      from: { path: typedCall },
      to: { dependencyTypesNot: ["type-only"] },
    },
    {
      name: "only-declarations-load-zod",
      severity: "error",
      from: { path: "^src/", pathNot: "^src/api/routes/" },
      to: { path: "node_modules/zod/" },
    },
    {
      name: "only-the-upgrade-reads-older-layouts",
      severity: "error",
      comment:
        "Let the framework declare what the kernel needs, and read it through migrations/kernel/declarations.ts.",
      from: { pathNot: "^src/migrations/kernel/declarations\\.ts$" },
      to: { path: "^src/migrations/kernel/undeclared-entries\\.ts$" },
    },
    {
      name: "frameworks-are-independent",
      severity: "error",
      comment: "Move what two frameworks need to src/frameworks/shared or src/frameworks/runtime.",
      from: { path: `^src/frameworks/(${frameworks})/` },
      to: {
        path: `^src/frameworks/(${frameworks})/`,
        pathNot: ["^src/frameworks/$1/", "^src/frameworks/services/public\\.ts$"],
      },
    },
    ...explainLayers.slice(0, -1).map((name, index) => ({
      name: `explain-layer-${name}`,
      severity: "error",
      from: { path: `^src/explain/${name}/` },
      to: { path: `^src/explain/(${explainLayers.slice(index + 1).join("|")})/` },
    })),
    {
      name: "explanations-link-no-frameworks",
      severity: "error",
      comment: "The services must not reach jobs, Docker or the master's state through an explanation.",
      from: { path: "^src/(frameworks|explain/(causes|workloads))/" },
      to: {
        path: "^src/(state/|allocator/|explain/(health/|queue/|cluster/|stores/|problems/|workloads/(job|container)\\.ts$))",
      },
    },
    {
      name: "the-api-explains-only-the-cluster",
      severity: "error",
      comment: "The master's API knows no framework's records.",
      from: { path: "^src/(api|explain/cluster)/" },
      to: { path: "^src/(frameworks|explain/(workloads|stores|problems))/" },
    },
    {
      name: "frameworks-use-the-public-sdk",
      severity: "error",
      comment: "Export what is missing, because a third party would need it too.",
      from: { path: `^src/frameworks/(${frameworks}|examples)/` },
      to: {
        path: "^src/frameworks/sdk/",
        pathNot: "^src/frameworks/sdk/(index|pure|agent/index|placement/[a-z-]+)\\.ts$",
      },
    },
    {
      name: "only-swarm-uses-the-services",
      severity: "error",
      from: {
        path: "^src/frameworks/",
        pathNot: "^src/frameworks/docker/(swarm/|engine\\.ts$|framework\\.ts$)",
      },
      to: { path: "^src/frameworks/services/public\\.ts$" },
    },
    {
      name: "lower-layers-know-no-framework",
      severity: "error",
      from: { path: "^src/frameworks/(sdk|runtime|shared)/" },
      to: { path: `^src/frameworks/(${frameworks})/` },
    },
    {
      name: "sdk-is-the-lowest-layer",
      severity: "error",
      from: { path: "^src/frameworks/sdk/" },
      to: { path: "^src/frameworks/(runtime|shared)/" },
    },
    {
      name: "core-without-node",
      severity: "error",
      comment: "Pure modules receive time, randomness, disk and network as injected interfaces.",
      from: {
        path: [
          `^src/(migrations/|)(${pure.join("|")})/`,
          "^src/frameworks/runtime/(core|driver|outbox)\\.ts$",
        ],
      },
      to: { dependencyTypes: ["core"] },
    },
    {
      name: "src-knows-no-tests",
      severity: "error",
      from: { path: "^src/" },
      to: { path: "^(test|simulations|bench|scripts)/" },
    },
    {
      name: "benchmarks-load-no-worlds",
      severity: "error",
      comment:
        "Put a benchmark of a simulated world into simulations, and name it in the catalog's nodeArgs.",
      from: { path: "^bench/" },
      to: { path: "^simulations/" },
    },
    {
      name: "simulations-without-host",
      severity: "error",
      from: { path: "^simulations/", pathNot: "^simulations/whatif/main\\.ts$" },
      // The simulated clusters take their settings from the same source as real ones.
      to: {
        path: "^src/(host|cli)/",
        pathNot: "^src/host/config/(defaults|agent-(resources|removal-limit))\\.ts$",
      },
    },
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.json" },
    enhancedResolveOptions: { exportsFields: ["exports"], conditionNames: ["import", "node", "types"] },
  },
};
