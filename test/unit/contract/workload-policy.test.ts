// The workload policy's rules: what each refuses by default, and that allowing the rule admits the same task.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY, type WorkloadPolicy } from "../../../src/access/workload-policy.ts";
import { policyChanges } from "../../../src/cli/commands/namespace/policy-flags.ts";
import { DOCKER_PARAMETERS } from "../../../src/contract/container-options/docker-parameters.ts";
import type { ContainerInfo, ExecutorInfo, TaskInfo, Volume } from "../../../src/contract/types.ts";
import { checkTaskPolicy } from "../../../src/contract/workload-policy/check-task.ts";
import { checkHostPorts } from "../../../src/contract/workload-policy/host-ports.ts";

type Task = Pick<TaskInfo, "command" | "container" | "executor">;
type Changes = Partial<WorkloadPolicy>;

const shop = (changes: Changes = {}) => ({
  name: "shop",
  policy: { ...DEFAULT_WORKLOAD_POLICY, ...changes },
});
const ruleOf = (task: Task, changes?: Changes, pod?: ExecutorInfo) =>
  checkTaskPolicy(shop(changes), task, pod, "app")?.rule ?? null;

const image = (name: string) => ({ type: "DOCKER", docker: { name } }) as const;
const mesos = (fields: Partial<ContainerInfo> = {}, name = "nginx"): Task => ({
  container: {
    type: "MESOS",
    mesos: { image: image(name) },
    network_infos: [{ name: "cluster" }],
    ...fields,
  },
});
const docker = (key: string, value: string): Task => ({
  container: {
    type: "DOCKER",
    docker: { image: "nginx", network: "USER", parameters: [{ key, value }] },
    network_infos: [{ name: "cluster" }],
  },
});
const volume = (fields: Partial<Volume>) =>
  mesos({ volumes: [{ container_path: "v", mode: "RW", ...fields }] });
const fetching = (value: string): Task => ({ ...mesos(), command: { uris: [{ value }] } });
const plain = (user: string): Task => ({
  command: { user },
  container: { type: "MESOS", network_infos: [{ name: "none" }] },
});
const pod = (fields: Partial<ContainerInfo>): ExecutorInfo => ({
  type: "DEFAULT",
  executor_id: { value: "pod" },
  container: { type: "MESOS", network_infos: [{ name: "cluster" }], ...fields },
});

/** The most demanding value of each Docker parameter, and the rule that it needs. */
const PARAMETERS: Readonly<Record<string, readonly [value: string, rule: string | null]>> = {
  "add-host": ["db:10.0.0.1", null],
  annotation: ["a=b", null],
  bare: ["true", null],
  "cap-add": ["sys_admin", "capabilities"],
  "cap-drop": ["ALL", null],
  cpus: ["2", null],
  device: ["/dev/fuse", "devices"],
  dns: ["10.0.0.1", null],
  "dns-opt": ["ndots:1", null],
  "dns-option": ["ndots:1", null],
  "dns-search": ["example.com", null],
  "docker-socket": ["/run/docker.sock", "docker-socket"],
  entrypoint: ["sh", null],
  env: ["A=b", null],
  "group-add": ["0", null],
  hostname: ["web", null],
  init: ["true", null],
  interactive: ["true", null],
  ipc: ["host", "privileged"],
  label: ["a=b", null],
  "log-driver": ["none", null],
  "log-opt": ["max-size=1m", null],
  memory: ["1g", null],
  "memory-reservation": ["1g", null],
  mount: ["type=bind, SRC=/etc,target=/x", "host-mounts"],
  name: ["web", null],
  net: [" host ", "host-network"],
  network: ["host", "host-network"],
  pid: ["host", "privileged"],
  "pids-limit": ["-1", null],
  privileged: ["", "privileged"],
  pull: ["always", null],
  quiet: ["true", null],
  "read-only": ["true", null],
  rm: ["true", null],
  "security-opt": ["seccomp:unconfined", "privileged"],
  "shm-size": ["1g", null],
  "sig-proxy": ["true", null],
  "stop-signal": ["QUIT", null],
  sysctl: ["kernel.core_pattern=core", "privileged"],
  "tepui-layer": ["web", null],
  "tepui-layer-exists": ["false", null],
  "tepui-layer-only": ["false", null],
  "tepui-run-options": ["1", null],
  tmpfs: ["/run:exec", null],
  tty: ["true", null],
  ulimit: ["rtprio=99", "privileged"],
  user: ["0", null],
  volume: [" /etc:/x:ro", "host-mounts"],
  "volume-driver": ["local", null],
  workdir: ["/", null],
};

test("every Docker parameter of the agent is classified", () => {
  expect(Object.keys(PARAMETERS).sort()).toEqual([...DOCKER_PARAMETERS].sort());
  for (const [key, [value, rule]] of Object.entries(PARAMETERS))
    expect(ruleOf(docker(` ${key} `, value)), key).toBe(rule);
});

const DATA = { hostMounts: ["/data/"] };
const PRIVILEGED = { privileged: true };
const HOST_NETWORK = { hostNetwork: true };
const shared = {
  type: "HOST_PATH",
  host_path: { path: "/data", mount_propagation: { mode: "BIDIRECTIONAL" } },
} as const;
const unresolved = {
  type: "DOCKER",
  docker: { name: "/data/a.tar", config: { reference: { name: "login" } } },
} as const;

test.each<[string, Task, string, Changes]>([
  [
    "no container",
    { command: { value: "true" } },
    "plain-processes",
    { plainProcesses: true, ...HOST_NETWORK },
  ],
  [
    "a custom executor without an image",
    { ...mesos(), executor: { executor_id: { value: "e" }, ...plain("app") } },
    "plain-processes",
    { plainProcesses: true },
  ],
  ["no network", mesos({ network_infos: [] }), "host-network", HOST_NETWORK],
  ["a network without a name", mesos({ network_infos: [{}] }), "host-network", HOST_NETWORK],
  [
    "Docker's default network",
    { container: { type: "DOCKER", docker: { image: "nginx" } } },
    "host-network",
    HOST_NETWORK,
  ],
  [
    "DockerInfo in a Mesos container",
    mesos({ docker: { image: "x", privileged: true } }),
    "privileged",
    PRIVILEGED,
  ],
  ["the host's PIDs", mesos({ linux_info: { share_pid_namespace: true } }), "privileged", PRIVILEGED],
  ["the host's IPC", mesos({ linux_info: { ipc_mode: "SHARE_PARENT" } }), "privileged", PRIVILEGED],
  [
    "another seccomp profile",
    mesos({ linux_info: { seccomp: { profile_name: "lax" } } }),
    "privileged",
    PRIVILEGED,
  ],
  [
    "user namespaces",
    docker("security-opt", "seccomp=user-namespaces"),
    "user-namespaces",
    { userNamespaces: true },
  ],
  ["an unknown parameter", docker("userns", "host"), "privileged", PRIVILEGED],
  ["a sysctl that leaves net", docker("sysctl", "net/../kernel/panic=1"), "privileged", PRIVILEGED],
  ["one capability", docker("cap-add", "cap_net_admin"), "capabilities", { capabilities: ["NET_ADMIN"] }],
  ["all capabilities", docker("cap-add", "all"), "capabilities", { capabilities: ["ALL"] }],
  [
    "Mesos' capabilities",
    mesos({ linux_info: { capability_info: { capabilities: ["BPF"] } } }),
    "capabilities",
    { capabilities: ["BPF"] },
  ],
  ["a CDI device", docker("device", "nvidia.com/gpu=all"), "devices", { devices: true }],
  ["host_path", volume({ host_path: "//data/./db" }), "host-mounts", DATA],
  ["mount propagation", volume({ source: shared }), "host-mounts", { ...DATA, ...PRIVILEGED }],
  ["an image archive", mesos({}, "/data/a.tar"), "host-mounts", DATA],
  ["an archive as a volume", volume({ image: unresolved }), "host-mounts", DATA],
  ["a local file", fetching(" /data/a"), "host-mounts", DATA],
  ["a file URI", fetching("FILE://localhost/data/a"), "host-mounts", DATA],
])("refuses %s until its rule is allowed", (_name, task, rule, allowed) => {
  expect(ruleOf(task)).toBe(rule);
  expect(ruleOf(task, allowed)).toBeNull();
});

const NO_ROOT = { root: "none" } as const;
const PLAIN = { plainProcesses: true };
const REGISTRIES = { registries: ["docker.io/library", "Registry.example.com/shop/"] };

test.each<[string, Task, Changes, string | null]>([
  ["an ordinary container", mesos(), {}, null],
  ["a named volume", docker("volume", "db:/db"), {}, null],
  ["a sandbox path", volume({ host_path: "tmp" }), {}, null],
  ["a download", fetching("https://example.com/a"), {}, null],
  ["a default capability", docker("cap-add", "CHOWN"), {}, null],
  ["a sysctl of the container's network", docker("sysctl", "net.core.somaxconn=1024"), {}, null],
  [
    "a sysctl of the host's network",
    mesos({ network_infos: [], docker: { image: "x", parameters: [{ key: "sysctl", value: "net.a=1" }] } }),
    HOST_NETWORK,
    "privileged",
  ],
  ["a sibling directory", volume({ host_path: "/database" }), DATA, "host-mounts"],
  ["a parent directory", volume({ host_path: "/data/../etc" }), DATA, "host-mounts"],
  ["propagation from an allowed directory", volume({ source: shared }), DATA, "privileged"],
  ...["root", "0", "00", " 0:5", "root:staff"].map((user): [string, Task, Changes, string] => [
    `the user "${user}"`,
    docker("user", user),
    NO_ROOT,
    "root",
  ]),
  ["the user 10", docker("user", "10:0"), NO_ROOT, null],
  ["setuid programs", docker("security-opt", "no-new-privileges=false"), NO_ROOT, "root"],
  [
    "an ambient SETUID",
    mesos({ linux_info: { effective_capabilities: { capabilities: ["SETUID"] } } }),
    NO_ROOT,
    "root",
  ],
  ["a plain process as root", plain("root"), PLAIN, "root"],
  [
    "a plain process with real-time scheduling",
    {
      command: { user: "app" },
      container: { type: "MESOS", rlimit_info: { rlimits: [{ type: "RLMT_RTPRIO" }] } },
    },
    { ...PLAIN, ...HOST_NETWORK },
    "privileged",
  ],
  ["a plain process with a group", plain("app:disk"), PLAIN, "root"],
  ["a plain process as root, if allowed", plain("root"), { ...PLAIN, root: "all" }, null],
  ["a short image name", mesos({}, "nginx:1"), REGISTRIES, null],
  ["an image below a prefix", mesos({}, "registry.example.com/shop/web:1"), REGISTRIES, null],
  ["a longer repository name", mesos({}, "registry.example.com/shopping/web"), REGISTRIES, "registries"],
  ["a longer registry name", mesos({}, "docker.io.example.com/library/a"), REGISTRIES, "registries"],
  ["an image volume", volume({ image: image("kim/tools") }), REGISTRIES, "registries"],
])("decides on %s", (_name, task, changes, rule) => {
  expect(ruleOf(task, changes)).toBe(rule);
});

test("a task in a pod has the pod's network, IPC namespace and mounts", () => {
  const member = mesos({ network_infos: [], linux_info: { ipc_mode: "SHARE_PARENT" } });
  expect(ruleOf(member, {}, pod({}))).toBeNull();
  expect(ruleOf(member, {}, pod({ network_infos: [] }))).toBe("host-network");
  expect(ruleOf(member, {}, pod({ linux_info: { ipc_mode: "SHARE_PARENT" } }))).toBe("privileged");
  expect(ruleOf(member, {}, pod({ volumes: [{ container_path: "v", host_path: "/", mode: "RO" }] }))).toBe(
    "host-mounts",
  );
});

test("a mapped host port must be one of the task's resources", () => {
  const task = mesos({
    network_infos: [{ name: "cluster", port_mappings: [{ host_port: 22, container_port: 22 }] }],
  });
  const ports = { name: "ports", type: "RANGES", ranges: { range: [{ begin: 22, end: 22 }] } } as const;
  expect(checkHostPorts(shop(), [task], undefined)?.rule).toBe("host-network");
  expect(checkHostPorts(shop(), [{ ...task, resources: [ports] }], undefined)).toBeNull();
});

test("the message names the namespace, the rule and the command that allows it", () => {
  expect(checkTaskPolicy(shop(), docker("privileged", "true"), undefined, "")?.message).toBe(
    "The workload policy of namespace 'shop' does not allow privileged containers (rule privileged). " +
      "Ask a cluster operator to run: tepui namespace update shop --allow privileged",
  );
});

test("one message names all missing rules, and its command allows the task", () => {
  const parameters = [
    ...Object.entries(PARAMETERS).map(([key, [value]]) => ({ key, value })),
    { key: "cap-add", value: "NET_ADMIN" },
  ].filter(({ key }) => key !== "privileged");
  const task: Task = { container: { type: "DOCKER", docker: { image: "kim/tools", parameters } } };
  const strict = { ...NO_ROOT, ...REGISTRIES };
  const message = checkTaskPolicy(shop(strict), task, undefined, "app")?.message ?? "";
  expect([...message.matchAll(/\(rule (.*?)\)/g)].map(([, rule]) => rule).sort()).toEqual([
    ...["capabilities", "devices", "docker-socket", "host-mounts"],
    ...["host-network", "privileged", "registries", "root"],
  ]);
  const flags = message.split(" --allow ").slice(1);
  expect(ruleOf(task, { ...strict, ...policyChanges(shop(strict).policy, flags, []) })).toBeNull();
});

test("the command quotes a value for the shell", () => {
  expect(checkTaskPolicy(shop(), volume({ host_path: "/kim's files" }), undefined, "")?.message).toContain(
    "--allow 'host-mounts=/kim'\\''s files'",
  );
});

test("delegated addresses need the rule privileged", () => {
  const task = { ...mesos(), labels: { labels: [{ key: "tepui.network-addresses", value: "1" }] } };
  expect([ruleOf(task), ruleOf(task, { privileged: true })]).toEqual(["privileged", null]);
});
