// Turns the few fields of a record that a test is about into a valid record.
import { DEFAULT_RESTART } from "../../src/frameworks/jobs/definitions/schema.ts";
import { splitKey } from "../../src/frameworks/runtime/records/codec.ts";
import { isObject } from "../../src/kernel/is-object.ts";

type Complete = (given: unknown) => unknown;

/** A default that is a function completes its field, if the field is given. */
function fields(defaults: Readonly<Record<string, unknown>>): Complete {
  return (given) => {
    if (!isObject(given)) return given;
    const completed = Object.entries(defaults).map(([name, each]) => [
      name,
      typeof each === "function" ? each(given[name]) : (given[name] ?? each),
    ]);
    return { ...given, ...Object.fromEntries(completed) };
  };
}

function always(defaults: Readonly<Record<string, unknown>>): Complete {
  return (given) => fields(defaults)(given ?? {});
}

function listOf(defaults: Readonly<Record<string, unknown>>): Complete {
  return (given) => (Array.isArray(given) ? given.map(fields(defaults)) : []);
}

const SIZE = { cpus: 1, mem: 32, disk: 0, gpus: 0, instances: 1, networks: [] };
const work = always({
  ...SIZE,
  env: {},
  secrets: {},
  artifacts: [],
  volumes: [],
  placement: { constraints: [] },
  restart: DEFAULT_RESTART,
  priority: 0,
});
const task = fields({
  id: "",
  hostPorts: [],
  ipAddresses: listOf({ protocol: "IPv4" }),
  health: fields({ consecutiveFailures: 0 }),
});

const SWARM_OBJECT = { id: "", name: "", labels: {}, createdAt: 0, updatedAt: 0 };

const DEFAULTS: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  spec: {
    kind: "app",
    definition: fields({
      ...SIZE,
      id: "",
      backoffFactor: 1,
      backoffSeconds: 1,
      executor: "",
      killSelection: "YOUNGEST_FIRST",
      labels: {},
      maxLaunchDelaySeconds: 1,
      requirePorts: false,
      role: "*",
      unreachableStrategy: "disabled",
      upgradeStrategy: { maximumOverCapacity: 1, minimumHealthCapacity: 1 },
      version: "",
      versionInfo: { lastScalingAt: "", lastConfigChangeAt: "" },
    }),
  },
  instance: {
    id: "",
    specVersion: "",
    incarnation: 1,
    condition: "Running",
    goal: "Running",
    since: 0,
    place: fields({ agentId: "", host: "", attributes: [], volumes: listOf({ containerPath: "" }) }),
    tasks: (given = {}) =>
      Object.fromEntries(Object.entries(given).map(([name, each]) => [name, task(each)])),
  },
  deployment: { id: "", version: "", step: 0, startedAt: 0, before: {}, after: {} },
  failure: { taskId: "", agentId: "", host: "", message: "", specVersion: "", at: 0 },
  delay: { specVersion: "", ms: 0 },
  autoscaler: { policy: always({ maxInstances: 1 }), version: "", lower: [], decisions: listOf({ at: 0 }) },
  job: {
    id: "",
    labels: {},
    dependencies: [],
    schedules: listOf({
      id: "",
      timezone: "UTC",
      concurrencyPolicy: "ALLOW",
      enabled: true,
      missedRuns: "LATEST",
    }),
    run: work,
  },
  run: {
    id: "",
    work,
    createdAt: 0,
    cause: always({ kind: "request", scheduleId: "", at: 0 }),
    launchBy: 0,
    end: fields({ outcome: "succeeded", at: 0 }),
  },
  task: { index: 0, attempt: 1, failures: 0, lost: 0, phase: "live", agentId: "", host: "", launchedAt: 0 },
  container: {
    definition: fields({
      imageId: "",
      imageReference: "busybox",
      mounts: listOf({ Source: "", Destination: "", Mode: "", RW: true, Propagation: "" }),
      config: always({
        Hostname: "",
        User: "",
        Tty: false,
        OpenStdin: false,
        StdinOnce: false,
        Env: null,
        Cmd: null,
        Entrypoint: null,
        Image: "",
        WorkingDir: "",
        Labels: {},
      }),
      hostConfig: always({
        AutoRemove: false,
        NetworkMode: "bridge",
        RestartPolicy: { Name: "no", MaximumRetryCount: 0 },
        PortBindings: {},
        PublishAllPorts: false,
      }),
    }),
    endpoints: listOf({ networkId: "", name: "", taskNetwork: "", settings: {} }),
  },
  "container-state": {
    id: "",
    createdAt: 0,
    createdBy: null,
    status: "created",
    exitCode: 0,
    error: "",
    isOomKilled: false,
    restartCount: 0,
    ports: [],
    runs: listOf({ agentId: "", agentAddress: "" }),
    launches: 0,
    task: fields({ id: "", phase: "running" }),
  },
  secrets: SWARM_OBJECT,
  configs: SWARM_OBJECT,
  services: {
    ...SWARM_OBJECT,
    spec: { Name: "", TaskTemplate: { ContainerSpec: { Image: "" } }, Mode: {} },
    image: "",
    digest: "",
    namespace: "",
    appId: "",
    ports: [],
  },
  ports: { namespace: "", owner: "" },
  claims: { hostNames: [] },
  survivor: { agentId: "" },
  summary: { minNodes: 0, addOns: [], store: null },
  cluster: {
    spec: fields({
      createdAt: 0,
      replicas: 1,
      programs: { downloads: {} },
      generation: 1,
      serviceRange: "",
      nodePortRange: "",
      pauseImage: "",
      nodeIdleTimeoutMs: 0,
    }),
    deletion: fields({ volumes: false }),
  },
};

/** @param key the record's key, or its kind */
export function completeRecord<Value>(key: string, given: unknown): Value {
  return fields(DEFAULTS[splitKey(key)[0]] ?? {})(given) as Value;
}
