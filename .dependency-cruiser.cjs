// Module dependencies (see docs/internals/architecture.md). A module may import itself, `kernel`, and those listed here.
const allowedImports = {
  kernel: [],
  access: [],
  log: [],
  raft: [],
  allocator: [],
  contract: ["access"],
  http: ["contract"],
  state: ["access", "allocator"],
  master: ["log", "raft", "state", "allocator"],
  debugger: ["log", "raft", "state", "allocator"],
  history: ["access", "log", "raft", "state", "allocator", "debugger", "frameworks"],
  api: ["access", "contract", "http", "state", "master", "allocator"],
  agents: ["access", "contract", "http"],
  frameworks: ["contract", "http"],
  dns: ["contract", "http"],
  testkit: [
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
  host: [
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
  ],
};
const all = Object.keys(allowedImports);
const pure = [
  ...["kernel", "access", "log", "raft", "allocator", "state", "master", "debugger", "history"],
  "frameworks/diagnosis",
  "frameworks/docker/core",
  "frameworks/jobs/core",
  "frameworks/kubernetes/core",
  "frameworks/services/core",
  "frameworks/services/definitions",
  "frameworks/shared/definitions",
  "frameworks/shared/placement",
];

module.exports = {
  forbidden: [
    { name: "no-circular", severity: "error", from: {}, to: { circular: true } },
    ...all.map((name) => {
      const forbidden = all.filter(
        (other) => other !== name && other !== "kernel" && !allowedImports[name].includes(other),
      );
      return {
        name: `dependencies-of-${name}`,
        severity: "error",
        from: { path: `^src/${name}/` },
        to: { path: `^src/(${forbidden.join("|")})/` },
      };
    }),
    {
      name: "core-without-node",
      severity: "error",
      comment: "Pure modules receive time, randomness, disk and network as injected interfaces.",
      from: { path: [`^src/(${pure.join("|")})/`, "^src/frameworks/runtime/(core|outbox)\\.ts$"] },
      to: { dependencyTypes: ["core"] },
    },
    {
      name: "src-knows-no-tests",
      severity: "error",
      from: { path: "^src/" },
      to: { path: "^(test|simulations|bench|scripts)/" },
    },
    {
      name: "simulations-without-host",
      severity: "error",
      from: { path: "^simulations/" },
      to: { path: "^src/(host|cli)/" },
    },
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.json" },
    enhancedResolveOptions: { exportsFields: ["exports"], conditionNames: ["import", "node", "types"] },
  },
};
