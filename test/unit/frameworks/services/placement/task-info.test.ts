// Translation of definitions into Mesos messages.
import { expect, test } from "vitest";
import type { TaskInfo } from "../../../../../src/contract/types.ts";
import type {
  AppDefinition,
  PodContainer,
} from "../../../../../src/frameworks/services/definitions/types.ts";
import { app, instance, offered, placed, pod, taskOf, tasksOf, variablesOf } from "./samples.ts";

const docker = { type: "DOCKER", docker: { image: "nginx" } } as const;
const mesos = { type: "MESOS", docker: { image: "nginx" } } as const;

const handover = (value: string) => ({ key: "TEPUI_HANDOVER_SECONDS", value });
const WORKLOAD = { key: "TEPUI_WORKLOAD", value: "service:/shop/web" };

type Case = readonly [title: string, overrides: Partial<AppDefinition>, task: object];

const cases: readonly Case[] = [
  ["a command line", {}, { name: "web.shop", command: { shell: true, value: "./serve" } }],
  [
    "an argument vector",
    { cmd: "", args: ["/bin/sleep", "5"] },
    { command: { shell: false, value: "/bin/sleep", arguments: ["/bin/sleep", "5"] } },
  ],
  [
    "args for an image's entrypoint",
    { cmd: "", args: ["-v"], container: mesos },
    { command: { shell: false, arguments: ["-v"] } },
  ],
  ["an image's default command", { cmd: "", container: docker }, { command: { shell: false } }],
  ["a user", { user: "nobody" }, { command: { user: "nobody" } }],
  [
    "artifacts",
    { fetch: [{ uri: "http://x/a.tgz", extract: false, executable: true, cache: true, destPath: "a" }] },
    {
      command: {
        uris: [{ value: "http://x/a.tgz", extract: false, executable: true, cache: true, output_file: "a" }],
      },
    },
  ],
  [
    "labels",
    { labels: { a: "b" } },
    { labels: { labels: [{ key: "a", value: "b" }, WORKLOAD, handover("600")] } },
  ],
  [
    "a label that names another workload",
    { labels: { TEPUI_WORKLOAD: "service:/bank" } },
    { labels: { labels: [WORKLOAD, handover("600")] } },
  ],
  [
    "a custom handover time",
    { labels: { TEPUI_HANDOVER_SECONDS: "5" } },
    { labels: { labels: [handover("5"), WORKLOAD] } },
  ],
  [
    "no handover time for a pinned instance",
    { labels: { TEPUI_EVERY_AGENT: "true" } },
    { labels: { labels: [{ key: "TEPUI_EVERY_AGENT", value: "true" }, WORKLOAD] } },
  ],
  [
    "a kill grace period",
    { taskKillGracePeriodSeconds: 7 },
    { kill_policy: { grace_period: { nanoseconds: 7_000_000_000n } } },
  ],
  [
    "limits",
    { resourceLimits: { cpus: 2, mem: "unlimited" } },
    { limits: { cpus: { value: 2 }, mem: { value: Number.POSITIVE_INFINITY } } },
  ],
  ["a terminal", { tty: true }, { container: { type: "MESOS", tty_info: {} } }],
  [
    "a custom executor",
    { executor: "./it's", cmd: "x y" },
    { executor: { type: "CUSTOM", command: { value: "chmod ug+rx './it'\\''s' && exec './it'\\''s' x y" } } },
  ],
  [
    "docker",
    {
      container: {
        ...docker,
        docker: {
          image: "nginx",
          privileged: true,
          forcePullImage: true,
          parameters: [{ key: "cap-add", value: "KILL" }],
        },
        volumes: [{ containerPath: "/etc/x", hostPath: "/x", mode: "RO" }],
      },
    },
    {
      container: {
        type: "DOCKER",
        docker: {
          image: "nginx",
          network: "HOST",
          privileged: true,
          force_pull_image: true,
          parameters: [
            { key: "cap-add", value: "KILL" },
            { key: "label", value: `MESOS_TASK_ID=${instance().id}._app.1` },
          ],
        },
        volumes: [{ container_path: "/etc/x", host_path: "/x", mode: "RO" }],
      },
    },
  ],
  [
    "Docker on a named network",
    { container: docker, networks: [{ mode: "container", name: "blue" }] },
    { container: { docker: { network: "USER" }, network_infos: [{ name: "blue" }] } },
  ],
  [
    "a MESOS container with an image and Linux options",
    {
      container: {
        ...mesos,
        docker: { image: "nginx", forcePullImage: false },
        linuxInfo: {
          seccomp: { profileName: "tight", unconfined: false },
          ipcInfo: { mode: "PRIVATE", shmSize: 64 },
        },
      },
    },
    {
      container: {
        type: "MESOS",
        mesos: { image: { type: "DOCKER", docker: { name: "nginx" }, cached: true } },
        linux_info: { seccomp: { profile_name: "tight" }, ipc_mode: "PRIVATE", shm_size: 64 },
      },
    },
  ],
];

test.each(cases)("%s", (_, overrides, task) => {
  expect(taskOf(app(overrides))).toMatchObject(task);
});

test("a plain command has no container", () => {
  expect(taskOf(app())).not.toHaveProperty("container");
  expect(taskOf(app({ container: { type: "MESOS" } }))).not.toHaveProperty("container");
});

test("sets Marathon's variables, and lets the app's own variables override them", () => {
  const labels = { "my-label": "v", long: "x".repeat(512) };
  const task = taskOf(app({ container: docker, labels, env: { HOST: "mine", A: "1" } }));
  expect(variablesOf(task)).toEqual({
    MESOS_TASK_ID: `${instance().id}._app.1`,
    MARATHON_APP_ID: "/shop/web",
    MARATHON_APP_VERSION: "2026-12-21T10:00:00.000Z",
    MARATHON_APP_DOCKER_IMAGE: "nginx",
    MARATHON_APP_RESOURCE_CPUS: "0.1",
    MARATHON_APP_RESOURCE_MEM: "32.0",
    MARATHON_APP_RESOURCE_DISK: "0.0",
    MARATHON_APP_RESOURCE_GPUS: "0",
    MARATHON_APP_LABELS: "MY_LABEL",
    MARATHON_APP_LABEL_MY_LABEL: "v",
    HOST: "mine",
    A: "1",
  });
});

test("passes secrets to variables, files and image pulls, and references a missing one by name", () => {
  const spec = app({
    secrets: { token: { source: "/shop/token" }, gone: { source: "/shop/gone" } },
    env: { TOKEN: { secret: "token" }, GONE: { secret: "gone" } },
    container: {
      type: "MESOS",
      docker: { image: "nginx", pullConfig: { secret: "token" } },
      volumes: [{ containerPath: "key", secret: "token" }],
    },
  });
  const value = { type: "VALUE", value: { data: new Uint8Array([0xc3, 0xa9]) } } as const;
  const secret = (source: string) => (source === "/shop/token" ? value : undefined);
  const [task] = tasksOf(placed(spec, offered(), { secret }));
  const reference = { type: "REFERENCE", reference: { name: "marathon/secret/shop/gone" } };
  const variables = task?.command?.environment?.variables;
  expect(variables).toContainEqual({ name: "TOKEN", type: "SECRET", secret: value });
  expect(variables).toContainEqual({ name: "GONE", type: "SECRET", secret: reference });
  expect(task?.container?.volumes?.[0]).toMatchObject({ container_path: "key", source: { secret: value } });
  expect(task?.container?.mesos?.image?.docker?.config).toEqual(value);
});

const times = {
  delaySeconds: 1,
  intervalSeconds: 2,
  timeoutSeconds: 3,
  gracePeriodSeconds: 4,
  maxConsecutiveFailures: 5,
};
const checkTimes = { delay_seconds: 1, interval_seconds: 2, timeout_seconds: 3 };
const healthTimes = { ...checkTimes, grace_period_seconds: 4, consecutive_failures: 5 };
const twoPorts = { portDefinitions: [{}, {}] };

const checks: readonly (readonly [string, Partial<AppDefinition>, Partial<TaskInfo>])[] = [
  [
    "a command, as the first Mesos health check",
    {
      healthChecks: [
        { protocol: "HTTP" },
        { protocol: "COMMAND", command: { value: "true" }, ...times },
        { protocol: "MESOS_TCP" },
      ],
    },
    { health_check: { type: "COMMAND", command: { shell: true, value: "true" }, ...healthTimes } },
  ],
  [
    "HTTPS on the second port",
    {
      ...twoPorts,
      healthChecks: [{ protocol: "MESOS_HTTPS", portIndex: 1, path: "/x", ipProtocol: "IPv6" }],
    },
    { health_check: { type: "HTTP", http: { port: 31_001, scheme: "https", path: "/x", protocol: "IPv6" } } },
  ],
  [
    "TCP on a fixed port, with unlimited failures",
    { ...twoPorts, healthChecks: [{ protocol: "MESOS_TCP", port: 99, maxConsecutiveFailures: 0 }] },
    { health_check: { type: "TCP", tcp: { port: 99 }, consecutive_failures: 4_294_967_295 } },
  ],
  [
    "a container port",
    {
      networks: [{ mode: "container/bridge" }],
      container: { ...mesos, portMappings: [{ containerPort: 80 }] },
      healthChecks: [{ protocol: "MESOS_HTTP" }],
    },
    { health_check: { type: "HTTP", http: { port: 80, scheme: "http" } } },
  ],
  [
    "a generic check",
    { ...twoPorts, check: { http: { portIndex: 1, path: "/" }, ...times } },
    { check: { type: "HTTP", http: { port: 31_001, path: "/" }, ...checkTimes } },
  ],
  [
    "a generic command",
    { check: { exec: { command: { shell: "true" } } } },
    { check: { type: "COMMAND", command: { command: { shell: true, value: "true" } } } },
  ],
];

test.each(checks)("check: %s", (_, overrides, { health_check, check }) => {
  const task = taskOf(app(overrides));
  expect(task.health_check).toEqual(health_check);
  expect(task.check).toEqual(check);
});

test("leaves Marathon's HTTP and TCP checks out of the TaskInfo", () => {
  expect(taskOf(app({ healthChecks: [{}, { protocol: "TCP" }] }))).not.toHaveProperty("health_check");
});

test("builds a pod container's task, in which Marathon's variables take precedence", () => {
  const container: PodContainer = {
    name: "one",
    exec: { command: { argv: ["a", "b"] } },
    image: { kind: "DOCKER", id: "nginx", forcePull: true },
    resources: { cpus: 0.1, mem: 32 },
    user: "nobody",
    environment: { HOST: "mine", E: "2" },
    labels: { c: "d" },
    endpoints: [{ name: "web", hostPort: 0 }],
    healthCheck: { http: { endpoint: "web", path: "/" }, ...times },
    lifecycle: { killGracePeriodSeconds: 0.5 },
    volumeMounts: [
      { name: "shared", mountPath: "/s" },
      { name: "host", mountPath: "/h", readOnly: true },
    ],
  };
  const volumes = [{ name: "shared" }, { name: "host", host: "/x" }];
  const placement = placed(
    pod({ containers: [container], volumes, environment: { E: "1", F: "1" }, user: "root" }),
  );
  const [task] = tasksOf(placement);
  const path = "volumes/shared";
  expect(task).toMatchObject({
    name: "one",
    command: { shell: false, arguments: ["a", "b"], user: "nobody" },
    container: {
      type: "MESOS",
      mesos: { image: { type: "DOCKER", docker: { name: "nginx" }, cached: false } },
      volumes: [
        {
          container_path: "/s",
          mode: "RW",
          source: { type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path } },
        },
        { container_path: "/h", mode: "RO", host_path: "/x" },
      ],
      linux_info: { share_cgroups: false },
    },
    labels: { labels: [{ key: "c", value: "d" }, { ...WORKLOAD, value: "service:/pod" }, handover("600")] },
    kill_policy: { grace_period: { nanoseconds: 500_000_000n } },
    health_check: { type: "HTTP", http: { port: 31_000, scheme: "http", path: "/" }, ...healthTimes },
  });
  const executorId = `instance-${instance().id}`;
  expect(placement.operations[0]?.launch_group?.executor.executor_id.value).toBe(executorId);
  expect(task === undefined ? {} : variablesOf(task)).toMatchObject({
    HOST: "host1",
    E: "2",
    F: "1",
    MESOS_EXECUTOR_ID: executorId,
    MARATHON_CONTAINER_ID: "one",
    MARATHON_CONTAINER_RESOURCE_MEM: "32.0",
    ENDPOINT_WEB: "31000",
  });
});
