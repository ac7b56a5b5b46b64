// `tepui up`: a cluster of real processes on this machine, and the example job on it.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { cpus, tmpdir, totalmem } from "node:os";
import { dirname, join, resolve } from "node:path";
import { Command } from "commander";
import { EXIT } from "../host/exit-codes.ts";
import { launcherCommand } from "../host/launcher.ts";
import { freeNamesPorts, isFree, type LocalCluster, startLocalCluster } from "../host/local-cluster.ts";
import { LOG_LEVELS, type LogLevel } from "../host/log-levels.ts";
import { chooseRuntime, type PreparedRuntime } from "../host/prepare-runtime.ts";
import { newStoreKey } from "../host/store-key.ts";
import { DEFAULT_PORTS } from "../kernel/address.ts";
import { request } from "./client/http.ts";
import { DEFAULT_PORT, parsePort } from "./common-settings.ts";
import { pagesOf } from "./pages-address.ts";
import { runPiJob, waitForLeader } from "./pi-job.ts";
import { type Setting, wholeNumber, withSettings } from "./settings.ts";
import { untilStopped } from "./stopping.ts";
import { print } from "./terminal.ts";

/** Two clusters on one machine have services of their own. */
const SERVICES_PORT_OFFSET = DEFAULT_PORTS.services - DEFAULT_PORTS.api;
/** The cluster is of use without them: it says so after this time at the latest. */
const SERVICES_PATIENCE_MS = 30_000;
const SERVICES_POLL_MS = 50;
/** Where commands look for a cluster. */
const USUAL_MASTER = `127.0.0.1:${DEFAULT_PORT}`;

const settings: readonly Setting[] = [
  {
    flags: "--masters <n>",
    description: "masters to start; an odd number",
    default: 3,
    parse: wholeNumber(1, 9),
  },
  { flags: "--agents <n>", description: "agents to start", default: 2, parse: wholeNumber(0, 50) },
  {
    flags: "--port <p>",
    description:
      "first port: masters at P, P+10, …, agents at P+1, P+11, …, Raft at P+2, P+12, …, names at P+3, P+4, P+13, …",
    default: DEFAULT_PORT,
    parse: parsePort,
  },
  {
    flags: "--data-dir <path>",
    description: "folder for logs and sandboxes, kept; without it a temporary one",
  },
  {
    flags: "--runtime <runtime>",
    description: "what runs the tasks; auto: containerd where it is installed, else process",
    default: "auto",
    choices: ["auto", "containerd", "process"],
  },
  {
    flags: "--example <name>",
    description: "job to run: pi (killing the leading master halfway), or none",
    default: "pi",
    choices: ["pi", "none"],
  },
  {
    flags: "--services-port <p>",
    description: "port of the services, which speak Marathon's REST API",
    defaultText: `the first port and ${SERVICES_PORT_OFFSET}: ${DEFAULT_PORTS.services}`,
    parse: parsePort,
  },
  { flags: "--no-services", description: "leave the services out" },
  { flags: "--once", description: "end when the job is done, with code 0 if it succeeded" },
  {
    flags: "--log-level <level>",
    description: "show the members' log lines of this level on; silent writes them to <data-dir>/logs",
    default: "silent",
    choices: LOG_LEVELS,
  },
];

interface UpFlags {
  readonly masters: number;
  readonly agents: number;
  readonly port: number;
  readonly dataDir?: string;
  readonly runtime: "auto" | "containerd" | "process";
  readonly example: "pi" | "none";
  readonly services: boolean;
  readonly servicesPort?: number;
  readonly once?: boolean;
  readonly logLevel: LogLevel;
}

export function upCommand(): Command {
  const command = new Command("up").description(
    "start a cluster on this machine and run the example job on it",
  );
  return withSettings(command, settings).action(up);
}

async function up(flags: UpFlags): Promise<void> {
  const startedMs = performance.now();
  const stopAsked = untilStopped();
  const dataDirectory =
    flags.dataDir === undefined ? await mkdtemp(join(tmpdir(), "tepui-")) : resolve(flags.dataDir);
  const runtime = await chooseRuntime(flags.runtime, dataDirectory);
  let isClean = false;
  try {
    isClean = await upWith(runtime, { flags, dataDirectory, startedMs, stopAsked });
  } finally {
    await runtime.close();
    const failed = process.exitCode === EXIT.failed;
    if (flags.dataDir === undefined && isClean && !failed)
      await rm(dataDirectory, { recursive: true, force: true });
  }
  process.exit();
}

interface UpRun {
  readonly flags: UpFlags;
  readonly dataDirectory: string;
  readonly startedMs: number;
  readonly stopAsked: ReturnType<typeof untilStopped>;
}

/** Sets the process' exit code; all members have ended when it resolves. @returns whether nothing is left of them */
async function upWith(runtime: PreparedRuntime, { flags, dataDirectory, ...run }: UpRun): Promise<boolean> {
  await keepStoreKey(storeKeyIn(dataDirectory));
  const servicesPort = await chooseServicesPort(flags);
  // With --once nobody is there to ask.
  const namesPorts = flags.once === true ? [] : await freeNamesPorts(flags.masters, flags.port);
  const options = clusterOptions(flags, dataDirectory, runtime, servicesPort);
  const cluster = await startLocalCluster({ ...options, namesPorts });
  cluster.onUnexpectedExit((member, code, signal) => {
    print([
      "",
      `${member.name} ended by itself (${signal ?? `code ${code}`}); its log: ${dataDirectory}/logs/${member.name}.log`,
    ]);
  });
  printMembers(
    cluster,
    runtime,
    dataDirectory,
    namesPorts.map(({ dns }) => dns),
  );
  try {
    const outcome = await Promise.race([work(flags, cluster, runtime, run.startedMs), run.stopAsked]);
    if (outcome === "done" && flags.once !== true) {
      print(["", ...whereFor(cluster), "The cluster stays up. Ctrl-C stops it and kills its tasks."]);
      await run.stopAsked;
    }
    if (outcome !== "done") process.exitCode = EXIT.interrupted;
  } catch (error) {
    print(["", `The job failed: ${error instanceof Error ? error.message : String(error)}`]);
    print(`The members' logs are in ${dataDirectory}/logs.`);
    process.exitCode = EXIT.failed;
  }
  print(["", "Stopping …"]);
  const killed = await cluster.stop({ keepTasks: false });
  const names = killed.map(({ name }) => name).join(", ");
  print(
    killed.length === 0
      ? "Stopped; no task is left."
      : `Stopped; ${names} had to be killed, and tasks may be left: their folders are in ${dataDirectory}.`,
  );
  return killed.length === 0;
}

async function work(
  flags: UpFlags,
  cluster: LocalCluster,
  runtime: PreparedRuntime,
  startedMs: number,
): Promise<"done"> {
  if (flags.example === "pi" && flags.agents > 0)
    await runPiJob({
      cluster,
      image: runtime.image,
      startedMs,
      // Earlier it would hold up the first task.
      onFirstLaunch: () => cluster.services?.start(),
    });
  else {
    const masters = cluster.masters.map(({ api }) => api);
    print(`Pages: ${pagesOf(masters, (await waitForLeader(masters)).api)}`);
    cluster.services?.start();
  }
  if (cluster.services !== undefined) await untilAnswered(`http://${cluster.services.api}/ping`);
  return "done";
}

/** What commands have to be told of a cluster that is elsewhere. */
function whereFor({ masters }: LocalCluster): readonly string[] {
  const apis = masters.map(({ api }) => api);
  return apis.includes(USUAL_MASTER)
    ? []
    : [`For commands in another terminal: export TEPUI_MASTER=${apis.join(",")}`];
}

/** Whoever is told that it is there may use it at once. */
async function untilAnswered(url: string): Promise<void> {
  const deadline = performance.now() + SERVICES_PATIENCE_MS;
  while (performance.now() < deadline) {
    const answer = await request(url, { isPlain: true }).catch(() => undefined);
    if (answer !== undefined) return;
    await new Promise((resolve) => setTimeout(resolve, SERVICES_POLL_MS));
  }
}

/** Undefined where there are to be none. A cluster is of use without them, too. */
async function chooseServicesPort(flags: UpFlags): Promise<number | undefined> {
  // They would start for nobody.
  if (!flags.services || flags.once === true) return undefined;
  const port = flags.servicesPort ?? flags.port + SERVICES_PORT_OFFSET;
  if (await isFree("127.0.0.1", port)) return port;
  print(`Port ${port} is taken: no services. Choose another with --services-port.`);
  return undefined;
}

function clusterOptions(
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
  return {
    command: launcherCommand(),
    masters: flags.masters,
    agents: flags.agents,
    port: flags.port,
    dataDirectory,
    masterFlags: [...logFlags, "--store-key", storeKeyIn(dataDirectory)],
    agentFlags: [...logFlags, ...runtime.agentFlags],
    ...(servicesPort === undefined ? {} : { services: { port: servicesPort, flags: logFlags } }),
    cpus: Math.max(2, cpus().length),
    mem: Math.floor(totalmem() / 1024 / 1024 / 2 / Math.max(1, flags.agents)),
    logsToTerminal,
  };
}

function storeKeyIn(dataDirectory: string): string {
  return join(dataDirectory, "store.key");
}

/** That of an earlier start stays. */
async function keepStoreKey(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, newStoreKey(), { flag: "wx", mode: 0o600 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EEXIST") throw error;
  });
}

function printMembers(
  cluster: LocalCluster,
  runtime: PreparedRuntime,
  dataDirectory: string,
  dnsPorts: readonly number[],
): void {
  for (const { kind, name, api } of [...cluster.masters, ...cluster.agents])
    print(`${kind.padEnd(6)} ${name}  http://${api}`);
  if (cluster.services !== undefined)
    print(`services   http://${cluster.services.api}  (Marathon's REST API)`);
  if (dnsPorts.length > 0)
    print(
      `names      127.0.0.1, ports ${dnsPorts.join(", ")}  (DNS of web.marathon.mesos and the like; tepui names ls)`,
    );
  print(`tasks run as ${runtime.description}; data in ${dataDirectory}`);
}
