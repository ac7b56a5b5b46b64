// The OCI runtime configuration of a container: own process ids, mounts, IPC and host name, the host's network or its own, the
// capabilities that container runtimes commonly grant, and the sandbox mounted from the host; and what it wishes otherwise.
import type { JoinedNetwork } from "../../networks/types.ts";
import type { ContainerLimits, TerminalSize, VolumeMount } from "../../runtime.ts";
import { capabilitiesOf } from "../../wishes/capabilities.ts";
import type { LinuxWishes } from "../../wishes/types.ts";
import type { Account } from "../accounts.ts";
import { cpuQuotaUs, cpuShares } from "../cgroup-settings.ts";
import { CFS_PERIOD_US, CONTAINER_PIDS_MAX } from "../limits.ts";
import type { CdiHook } from "./cdi.ts";
import type { OciDevice } from "./devices.ts";
import type { OciMount } from "./mounts.ts";
import { SHM_BYTES } from "./pod-ipc.ts";
import type { SeccompFilter } from "./seccomp.ts";
import type { PodIpc } from "./session.ts";

export interface OciOptions {
  readonly argv: readonly string[];
  /** `NAME=value`. */
  readonly env: readonly string[];
  readonly account: Account;
  /** Host path and path in the container of the sandbox; the latter is the working directory. */
  readonly sandbox: string;
  readonly sandboxMount: string;
  /** Absolute path in the container. */
  readonly workingFolder: string;
  /** Persistent volumes; those with a relative target are seen in the sandbox. */
  readonly volumes: readonly VolumeMount[];
  readonly mounts: readonly OciMount[];
  readonly linux: LinuxWishes;
  /** What it has together with others of its pod; undefined for its own or the machine's. */
  readonly ipc: PodIpc | undefined;
  readonly devices: readonly OciDevice[];
  /** It may use them, and does not see them yet. */
  readonly hiddenDevices: readonly OciDevice[];
  readonly hooks: readonly CdiHook[];
  /** Undefined for none. */
  readonly seccomp: SeccompFilter | undefined;
  /** Files of the host's name resolution that exist. */
  readonly hostFiles: readonly string[];
  /** Mounted in place of the host's resolv.conf. */
  readonly resolvConf?: string | undefined;
  /** Undefined for the host's. */
  readonly network: JoinedNetwork | undefined;
  /** Path below the cgroup roots, beginning with a slash. */
  readonly cgroupPath: string;
  readonly limits: ContainerLimits;
  /** Undefined for none. */
  readonly terminal: TerminalSize | undefined;
  /** Whether this kernel limits swap per cgroup. */
  readonly limitSwap: boolean;
  readonly cgroupVersion: 1 | 2;
  /** The agent's own: going below needs a capability that a contained agent may lack. */
  readonly agentOomScoreAdj: number;
}

export const OCI_SPEC_TYPE = "types.containerd.io/opencontainers/runtime-spec/1/Spec";

/** Makes a task a likelier victim than the agent when the machine itself is out of memory. */
const TASK_OOM_SCORE_ADJ = 100;

const MASKED_PATHS = [
  "/proc/acpi",
  "/proc/asound",
  "/proc/kcore",
  "/proc/keys",
  "/proc/latency_stats",
  "/proc/scsi",
  "/proc/timer_list",
  "/proc/timer_stats",
  "/proc/sched_debug",
  "/sys/firmware",
];

const READONLY_PATHS = ["/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"];

/** The configuration as JSON bytes. */
export function ociSpec(options: OciOptions): Uint8Array {
  const { linux, network } = options;
  const hostname = linux.hostname ?? network?.hostname;
  const hidden =
    linux.privileged === true ? {} : { maskedPaths: MASKED_PATHS, readonlyPaths: READONLY_PATHS };
  const text = JSON.stringify({
    ociVersion: "1.0.2",
    process: processOf(options),
    root: { path: "rootfs", readonly: linux.hasReadOnlyRoot === true },
    ...(hostname === undefined ? {} : { hostname }),
    mounts: mountsOf(options),
    ...(options.hooks.length === 0 ? {} : { hooks: hooksOf(options.hooks) }),
    linux: {
      namespaces: namespacesOf(options),
      cgroupsPath: options.cgroupPath,
      resources: resourcesOf(options),
      devices: options.devices.map(({ access: _, ...device }) => device),
      ...(linux.sysctls === undefined ? {} : { sysctl: linux.sysctls }),
      ...(options.seccomp === undefined ? {} : { seccomp: options.seccomp }),
      ...(options.mounts.some(({ options: words }) => words.includes("rshared"))
        ? { rootfsPropagation: "shared" }
        : {}),
      ...hidden,
    },
  });
  return Buffer.from(text.replaceAll(LARGE_NUMBER, "$1$2"));
}

/** Limits may be larger than JavaScript's numbers. Quotes within texts have a backslash before them, so none is hit. */
const LARGE_NUMBER = /("(?:soft|hard)":)"(\d+)"/g;

/** By the moment at which they run. */
function hooksOf(hooks: readonly CdiHook[]): object {
  const names = [...new Set(hooks.map(({ hookName }) => hookName))];
  const of = (name: string) => hooks.filter(({ hookName }) => hookName === name);
  return Object.fromEntries(names.map((name) => [name, of(name).map(({ hookName: _, ...hook }) => hook)]));
}

function processOf(options: OciOptions): object {
  const { argv, env, account, workingFolder, agentOomScoreAdj, linux } = options;
  const bounding = capabilitiesOf(linux);
  const effective = linux.capabilities?.effective;
  // Those that a program is to have whoever it runs as are inherited by it.
  const inherited = effective === undefined ? {} : { inheritable: effective, ambient: effective };
  return {
    ...terminalOf(options.terminal ?? null),
    user: { uid: account.uid, gid: account.gid, additionalGids: account.groups },
    args: argv,
    env,
    cwd: workingFolder,
    capabilities: {
      bounding,
      effective: effective ?? bounding,
      permitted: effective ?? bounding,
      ...inherited,
    },
    ...(linux.rlimits === undefined ? {} : { rlimits: linux.rlimits }),
    noNewPrivileges: !(linux.mayGainPrivileges ?? linux.privileged ?? false),
    oomScoreAdj: Math.max(agentOomScoreAdj, TASK_OOM_SCORE_ADJ),
  };
}

/** As a process has it. */
export function terminalOf(size: TerminalSize | null): object {
  if (size === null) return { terminal: false };
  return { terminal: true, consoleSize: { height: size.rows, width: size.columns } };
}

function namespacesOf({ linux, ipc, cgroupVersion, network }: OciOptions): object[] {
  const types = [
    ...(linux.sharesPids === true ? [] : ["pid"]),
    ...(linux.sharesIpc === true || ipc !== undefined ? [] : ["ipc"]),
    "uts",
    "mount",
    // In version 1 a mount shows the container's own cgroup only, without a namespace.
    ...(cgroupVersion === 2 ? ["cgroup"] : []),
  ];
  const joined = [
    ...(network === undefined ? [] : [{ type: "network", path: network.namespace }]),
    ...(ipc === undefined ? [] : [{ type: "ipc", path: ipc.namespace }]),
  ];
  return [...types.map((type) => ({ type })), ...joined];
}

function mountsOf(options: OciOptions): readonly OciMount[] {
  const { sandbox, sandboxMount, volumes, hostFiles, resolvConf, network, mounts } = options;
  const bind = (destination: string, source: string, readOnly: boolean): OciMount => ({
    destination,
    type: "bind",
    source,
    options: ["rbind", readOnly ? "ro" : "rw"],
  });
  const own = [
    ...hostFiles.map((path) => bind(path, path === "/etc/resolv.conf" ? (resolvConf ?? path) : path, true)),
    ...(network?.files ?? []).map(({ source, target }) => bind(target, source, false)),
    bind(sandboxMount, sandbox, false),
    ...volumes.map(({ source, target, readOnly }) =>
      bind(target.startsWith("/") ? target : `${sandboxMount}/${target}`, source, readOnly),
    ),
    ...mounts,
  ];
  // What lies in another comes after it, or it would be hidden.
  const depth = ({ destination }: OciMount) => destination.split("/").length;
  return [...systemMounts(options), ...own.sort((a, b) => depth(a) - depth(b))];
}

const STRICT = ["nosuid", "noexec", "nodev"];

function systemMounts({ linux, ipc }: OciOptions): readonly OciMount[] {
  const mount = (destination: string, type: string, source: string, options: readonly string[]) => ({
    destination,
    type,
    source,
    options,
  });
  const access = linux.privileged === true ? "rw" : "ro";
  const shared = ["/dev/shm", "/dev/mqueue"].map((path) => mount(path, "bind", path, ["rbind", "rw"]));
  const size = `size=${linux.shmBytes ?? SHM_BYTES}`;
  return [
    mount("/proc", "proc", "proc", STRICT),
    mount("/dev", "tmpfs", "tmpfs", ["nosuid", "strictatime", "mode=755", "size=65536k"]),
    mount("/dev/pts", "devpts", "devpts", [
      "nosuid",
      "noexec",
      "newinstance",
      "ptmxmode=0666",
      "mode=0620",
      "gid=5",
    ]),
    ...(linux.sharesIpc === true
      ? shared
      : [
          ipc === undefined
            ? mount("/dev/shm", "tmpfs", "shm", [...STRICT, "mode=1777", size])
            : mount("/dev/shm", "bind", ipc.memory, ["rbind", "rw"]),
          mount("/dev/mqueue", "mqueue", "mqueue", STRICT),
        ]),
    mount("/sys", "sysfs", "sysfs", [...STRICT, access]),
    // So that programs which size themselves by their machine find the container's limits.
    mount("/sys/fs/cgroup", "cgroup", "cgroup", [...STRICT, "relatime", access]),
  ];
}

function resourcesOf(options: OciOptions): object {
  const { limits, limitSwap, cgroupVersion, devices, hiddenDevices, linux } = options;
  const { cpuMillis, cpuHard, cpuQuotaMillis = cpuMillis, memoryBytes, softMemoryBytes, pids } = limits;
  const hard = cpuHard ? { quota: cpuQuotaUs(cpuQuotaMillis), period: CFS_PERIOD_US } : {};
  const swap = limitSwap ? { swap: memoryBytes } : {};
  const whole = cgroupVersion === 2 ? { unified: { "memory.oom.group": "1" } } : {};
  const memory = {
    ...(memoryBytes > 0 ? { limit: memoryBytes, ...swap } : {}),
    ...((softMemoryBytes ?? 0) > 0 ? { reservation: softMemoryBytes } : {}),
  };
  const allowed = [...devices, ...hiddenDevices].map(({ type, major, minor, access }) => ({
    allow: true,
    type,
    major,
    minor,
    access,
  }));
  const pidsMax = pids ?? CONTAINER_PIDS_MAX;
  return {
    devices:
      linux.privileged === true
        ? [{ allow: true, access: "rwm" }]
        : [{ allow: false, access: "rwm" }, ...allowed],
    ...(cpuMillis > 0 || cpuHard
      ? { cpu: { ...(cpuMillis > 0 ? { shares: cpuShares(cpuMillis) } : {}), ...hard } }
      : {}),
    ...(Object.keys(memory).length > 0 ? { memory } : {}),
    ...(memoryBytes > 0 ? whole : {}),
    ...(pidsMax > 0 ? { pids: { limit: pidsMax } } : {}),
  };
}

/**
 * The image's variables go before the agent's, and the command's before both; in a stable order.
 * @param agentVariables names in `environment`; the others there are the command's
 */
export function mergeEnvironment(
  image: readonly string[],
  environment: Readonly<Record<string, string>>,
  agentVariables: readonly string[] = [],
): readonly string[] {
  const merged = new Map<string, string>();
  for (const pair of image) merged.set(pair.split("=", 1)[0] ?? "", pair);
  const replaceable = new Set(agentVariables);
  for (const [name, value] of Object.entries(environment)) {
    if (!merged.has(name) || !replaceable.has(name)) merged.set(name, `${name}=${value}`);
  }
  return [...merged.values()];
}
