// `tepui up`: starts a local cluster of real processes and runs the example job.

import { existsSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { cpus, tmpdir, totalmem } from "node:os";
import { join, resolve } from "node:path";
import { Command } from "commander";
import { chooseRuntime, type PreparedRuntime } from "../../../host/containers/prepare-runtime.ts";
import {
  findDnsPorts,
  findUiPorts,
  isPortFree,
  type LocalCluster,
  startLocalCluster,
} from "../../../host/daemons/local-cluster.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { launcherCommand } from "../../../host/launcher.ts";
import { LOG_LEVELS } from "../../../host/logging/levels.ts";
import { DEFAULT_PORTS, SERVICES_PORT_OFFSET_WITH_DOCKER } from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { request } from "../../client/http.ts";
import { DEFAULT_PORT, parsePort } from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import { untilStopped } from "../../stop-signal.ts";
import { preemptionSettings } from "../daemons/offer-settings.ts";
import {
  openDataDirectory,
  removeTemporaryDirectory,
  storeKeyPath,
  waitForAgents,
  waitForFormerServices,
} from "./data-directory.ts";
import { runPiJob, waitForLeader } from "./pi-job.ts";
import { BLOCKED_PORTS, webUiUrl } from "./web-ui-address.ts";

/** The services port is relative to the base port, so that several clusters can run on one machine. */
const SERVICES_PORT_OFFSET = DEFAULT_PORTS.services - DEFAULT_PORTS.api;
/** The cluster is usable without the services, so it is reported as ready after this time regardless. */
const SERVICES_TIMEOUT_MS = 30_000;
const SERVICES_POLL_MS = 50;
/** The master address that commands use by default. */
const DEFAULT_MASTER = `127.0.0.1:${DEFAULT_PORT}`;

const settings = [
  {
    flags: "--masters <n>",
    description: "number of masters; should be odd",
    default: 3,
    parse: wholeNumber(1, 9),
  },
  { flags: "--agents <n>", description: "number of agents", default: 2, parse: wholeNumber(0, 50) },
  {
    flags: "--port <p>",
    description:
      "base port: masters use P, P+10, …; agents P+1, P+11, …; Raft P+2, P+12, …; DNS P+3, P+4, P+13, …",
    default: DEFAULT_PORT,
    parse: parsePort,
  },
  {
    flags: "--data-dir <path>",
    description:
      "directory that keeps the cluster, with its volumes and containers, for the next run; by default a temporary directory, which is deleted unless it has volumes",
  },
  {
    flags: "--runtime <runtime>",
    description: "task runtime; auto uses containerd if it is installed, and plain processes otherwise",
    default: "auto",
    choices: ["auto", "containerd", "process"],
  },
  {
    flags: "--example <name>",
    description: "example job to run: pi, which kills the leading master halfway, or none",
    default: "pi",
    choices: ["pi", "none"],
  },
  {
    flags: "--services-port <p>",
    description: "port of the services API (Marathon's REST API)",
    defaultText: `--port plus ${SERVICES_PORT_OFFSET}, normally ${DEFAULT_PORTS.services}; plus ${SERVICES_PORT_OFFSET_WITH_DOCKER} with --docker`,
    parse: parsePort,
  },
  { flags: "--no-services", description: "do not start the scheduler for services and jobs" },
  {
    flags: "--kubernetes",
    description:
      "create the Kubernetes cluster dev, with one agent and no example job by default; needs root and Kubernetes' programs",
  },
  {
    flags: "--docker",
    description:
      "serve Docker's Engine API on a Unix socket, with one agent and no example job by default; needs root and containerd",
  },
  {
    flags: "--docker-socket <path>",
    description: "path of that socket; implies --docker",
    defaultText: "docker.sock in the data directory",
  },
  ...preemptionSettings,
  { flags: "--once", description: "exit when the example job finishes, with code 0 if it succeeded" },
  {
    flags: "--log-level <level>",
    description:
      "print the logs of masters and agents at this level and above; silent writes them to <data-dir>/logs instead",
    default: "silent",
    choices: LOG_LEVELS,
  },
] as const satisfies readonly Setting[];

export type UpFlags = FlagsOf<typeof settings>;

export function upCommand(): Command {
  const command = new Command("up").description("start a local development cluster and run the example job");
  return withSettings(command, settings).action(up);
}

async function up(given: UpFlags, command: Command): Promise<void> {
  const flags = await forClusterNetwork(given, command);
  const stopRequested = untilStopped();
  const dataDirectory =
    flags.dataDir === undefined ? await mkdtemp(join(tmpdir(), "tepui-")) : resolve(flags.dataDir);
  const isResumed = await openDataDirectory(dataDirectory);
  const runtime = await chooseRuntime(flags.runtime, dataDirectory);
  let isClean = false;
  try {
    isClean = await runCluster(runtime, { flags, dataDirectory, isResumed, stopRequested });
  } finally {
    await runtime.close();
    const failed = process.exitCode === EXIT.failed;
    if (flags.dataDir === undefined && isClean && !failed) await removeTemporaryDirectory(dataDirectory);
  }
  process.exit();
}

/** Returns the flag that needs the services and an agent in the cluster network, if any. */
function clusterNetworkFlag(flags: UpFlags): "--kubernetes" | "--docker" | undefined {
  if (flags.kubernetes === true) return "--kubernetes";
  return hasDocker(flags) ? "--docker" : undefined;
}

function hasDocker({ docker, dockerSocket }: UpFlags): boolean {
  return docker === true || dockerSocket !== undefined;
}

function dockerSocketOf(flags: UpFlags, dataDirectory: string): string | undefined {
  return hasDocker(flags) ? resolve(flags.dockerSocket ?? join(dataDirectory, "docker.sock")) : undefined;
}

/** The cluster network and a Kubernetes node use the machine's network namespace, so only one agent can have them. */
async function forClusterNetwork(flags: UpFlags, command: Command): Promise<UpFlags> {
  const flag = clusterNetworkFlag(flags);
  if (flag === undefined) return flags;
  const isDefault = (name: string) => command.getOptionValueSource(name) === "default";
  if (!flags.services || flags.once === true)
    command.error(`error: ${flag} cannot be used with --no-services or --once`);
  const limit = flag === "--docker" ? "join the cluster network only once" : "be only one Kubernetes node";
  if (!isDefault("agents") && flags.agents !== 1)
    command.error(`error: ${flag} needs --agents 1, because a machine can ${limit}`);
  if (hasDocker(flags) && flags.runtime === "process")
    command.error("error: --docker cannot be used with --runtime process");
  if (flags.kubernetes === true) await (await import("./up-kubernetes.ts")).assertCanRunKubernetes();
  if (hasDocker(flags) && process.getuid?.() !== 0)
    throw new Error("--docker needs root, because the agent runs containers and joins the cluster network");
  const runtime = hasDocker(flags) ? "containerd" : flags.runtime;
  return { ...flags, runtime, agents: 1, example: isDefault("example") ? "none" : flags.example };
}

interface UpRun {
  readonly flags: UpFlags;
  readonly dataDirectory: string;
  /** An earlier run has used the data directory. */
  readonly isResumed: boolean;
  readonly stopRequested: ReturnType<typeof untilStopped>;
}

/** Sets the exit code, and resolves once all child processes have exited. @returns whether they shut down cleanly */
async function runCluster(
  runtime: PreparedRuntime,
  { flags, dataDirectory, ...run }: UpRun,
): Promise<boolean> {
  const servicesPort = await chooseServicesPort(flags, run.isResumed);
  // With --once, the cluster stops before DNS could be used.
  const dnsPorts = flags.once === true ? [] : await findDnsPorts(flags.masters, flags.port);
  const options = clusterOptions(flags, dataDirectory, runtime, servicesPort);
  const uiPorts = await findUiPorts(flags.masters, flags.port, BLOCKED_PORTS);
  const cluster = await startLocalCluster({ ...options, dnsPorts, uiPorts });
  cluster.onUnexpectedExit((member, code, signal) => {
    print([
      "",
      `${member.name} exited unexpectedly (${signal ?? `code ${code}`}); see ${dataDirectory}/logs/${member.name}.log`,
      ...(member.kind === "services" ? [] : [`To start it again, run: kill -USR2 ${process.pid}`]),
    ]);
  });
  process.on("SIGUSR2", () => {
    for (const member of [...cluster.masters, ...cluster.agents])
      if (member.pid() === undefined) member.start();
  });
  printMembers(
    cluster,
    runtime,
    dataDirectory,
    dnsPorts.map(({ dns }) => dns),
    uiPorts,
  );
  try {
    const outcome = await Promise.race([
      runExample(flags, cluster, runtime, run.isResumed).then(() => announce(flags, dataDirectory)),
      run.stopRequested,
    ]);
    if (outcome === "done" && flags.once !== true) {
      print([
        "",
        ...connectionHint(cluster),
        "The cluster is running. Press Ctrl-C to stop it and kill its tasks.",
      ]);
      await run.stopRequested;
    }
    if (outcome !== "done") process.exitCode = EXIT.interrupted;
  } catch (error) {
    print([
      "",
      `${clusterNetworkFlag(flags) === undefined ? "The job" : "Startup"} failed: ${errorMessage(error)}`,
    ]);
    print(`The logs of the masters and agents are in ${dataDirectory}/logs.`);
    process.exitCode = EXIT.failed;
  }
  print(["", "Stopping …"]);
  const killed = await cluster.stop({ keepTasks: false });
  if (flags.kubernetes === true) await (await import("./up-kubernetes.ts")).removeKubernetesContext();
  const names = killed.map(({ name }) => name).join(", ");
  print(
    killed.length === 0
      ? "Stopped. No tasks are left running."
      : `Stopped. ${names} had to be killed, so tasks may still be running; their sandboxes are in ${dataDirectory}.`,
  );
  return killed.length === 0;
}

async function runExample(
  flags: UpFlags,
  cluster: LocalCluster,
  runtime: PreparedRuntime,
  isResumed: boolean,
): Promise<void> {
  const masters = cluster.masters.map(({ api }) => api);
  if (isResumed) await waitForAgents((await waitForLeader(masters)).api, flags.agents);
  if (flags.example === "pi" && flags.agents > 0)
    await runPiJob({
      cluster,
      image: runtime.image,
      // Starting the services earlier would delay the first task.
      onFirstLaunch: () => cluster.services?.start(),
    });
  else {
    const { api } = await waitForLeader(masters);
    print(`Web UI: ${webUiUrl(masters, api)}`);
    cluster.services?.start();
    // The next command may name an agent.
    await waitForAgents(api, flags.agents);
  }
  if (cluster.services !== undefined) await waitForResponse(`http://${cluster.services.api}/ping`);
  if (cluster.services !== undefined && flags.kubernetes === true)
    await (await import("./up-kubernetes.ts")).startKubernetes(masters, cluster.services.api);
}

async function announce(flags: UpFlags, dataDirectory: string): Promise<"done"> {
  const socket = dockerSocketOf(flags, dataDirectory);
  if (socket !== undefined) await (await import("./up-docker.ts")).announceDocker(socket);
  return "done";
}

/** Explains how to point other commands at a cluster that is not on the default port. */
function connectionHint({ masters }: LocalCluster): readonly string[] {
  const apis = masters.map(({ api }) => api);
  return apis.includes(DEFAULT_MASTER)
    ? []
    : [`To use this cluster from another terminal: export TEPUI_MASTER=${apis.join(",")}`];
}

/** Waits for the API to respond, so that it can be used as soon as the cluster is reported as running. */
async function waitForResponse(url: string): Promise<void> {
  const deadline = performance.now() + SERVICES_TIMEOUT_MS;
  while (performance.now() < deadline) {
    const response = await request(url, { isPlain: true }).catch(() => undefined);
    if (response !== undefined) return;
    await new Promise((resolve) => setTimeout(resolve, SERVICES_POLL_MS));
  }
}

/** Returns undefined if the services are disabled or the port is in use. The cluster works without them. */
async function chooseServicesPort(flags: UpFlags, isResumed: boolean): Promise<number | undefined> {
  // With --once, the cluster stops before the services could be used.
  if (!flags.services || flags.once === true) return undefined;
  const offset = flags.docker === true ? SERVICES_PORT_OFFSET_WITH_DOCKER : SERVICES_PORT_OFFSET;
  const port = flags.servicesPort ?? flags.port + offset;
  if (isResumed) await waitForFormerServices(port);
  if (await isPortFree("127.0.0.1", port)) return port;
  if (clusterNetworkFlag(flags) !== undefined)
    throw new Error(`port ${port} for the services API is in use; choose another with --services-port`);
  print(`Port ${port} is in use, so services are disabled. Choose another port with --services-port.`);
  return undefined;
}

export function clusterOptions(
  flags: UpFlags,
  dataDirectory: string,
  runtime: PreparedRuntime,
  servicesPort: number | undefined,
): Parameters<typeof startLocalCluster>[0] {
  const logsToTerminal = flags.logLevel !== "silent";
  const logFlags = [
    "--log-level",
    logsToTerminal ? flags.logLevel : "info",
    "--log-format",
    logsToTerminal ? "text" : "json",
  ];
  const policyFlags = flags.preemption
    ? ["--preemption", "--preemption-notice", String(flags.preemptionNotice)]
    : ["--no-preemption"];
  if (flags.fairShareProtection !== undefined)
    policyFlags.push("--fair-share-protection", String(flags.fairShareProtection));
  // The masters share one disk, and each would write its reserve at the start.
  const storageFlags = ["--disk-reserve", "0", "--store-key", storeKeyPath(dataDirectory)];
  const ownContainerd = join(dataDirectory, "containerd");
  const socket = dockerSocketOf(flags, dataDirectory);
  const servicesFlags = [...logFlags, ...(socket === undefined ? [] : ["--docker-socket", socket])];
  return {
    command: launcherCommand(),
    masters: flags.masters,
    agents: flags.agents,
    port: flags.port,
    dataDirectory,
    masterFlags: [...logFlags, ...policyFlags, ...storageFlags],
    namesAgents: true,
    agentFlags: [
      ...logFlags,
      ...runtime.agentFlags,
      ...(existsSync(ownContainerd) ? ["--image-dir", ownContainerd] : []),
      "--stay-registered",
      ...(clusterNetworkFlag(flags) === undefined ? [] : ["--cluster-network", "on"]),
    ],
    ...(servicesPort === undefined ? {} : { services: { port: servicesPort, flags: servicesFlags } }),
    cpus: Math.max(2, cpus().length),
    mem: Math.floor(totalmem() / 1024 / 1024 / 2 / Math.max(1, flags.agents)),
    logsToTerminal,
  };
}

function printMembers(
  cluster: LocalCluster,
  runtime: PreparedRuntime,
  dataDirectory: string,
  dnsPorts: readonly number[],
  uiPorts: readonly (number | undefined)[],
): void {
  for (const [i, { kind, name, api }] of [...cluster.masters, ...cluster.agents].entries()) {
    const ui = uiPorts[i] === undefined ? "" : `  (in a browser: http://127.0.0.1:${uiPorts[i]})`;
    print(`${kind.padEnd(6)} ${name}  http://${api}${ui}`);
  }
  if (cluster.services !== undefined)
    print(`services   http://${cluster.services.api}  (Marathon's REST API)`);
  if (dnsPorts.length > 0)
    print(
      `DNS        127.0.0.1, ports ${dnsPorts.join(", ")}  (task names such as web.marathon.mesos; see tepui dns ls)`,
    );
  print(`tasks run as ${runtime.description}; data in ${dataDirectory}`);
}
