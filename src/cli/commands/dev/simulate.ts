// `tepui simulate`: serves a simulated cluster on real local ports, for testing frameworks in any language with
// injected faults.

import { createInterface } from "node:readline";
import { Command } from "commander";
import { uiFiles } from "../../../host/ui-files.ts";
import { packageVersion } from "../../../host/version.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { parseFault } from "../../../testkit/faults/parse.ts";
import { type Fork, loadFork } from "../../../testkit/fork/fork.ts";
import { findingLines } from "../../../testkit/report/format.ts";
import { ServedCluster, servedAddress } from "../../../testkit/served/served-cluster.ts";
import { DEFAULT_PORT, parsePort } from "../../flags/common-settings.ts";
import { type FileFlags, setOption } from "../../flags/definition-files.ts";
import { atSetting, logSetting } from "../../flags/log-source.ts";
import {
  type FlagsOf,
  positiveNumber,
  type Setting,
  wholeNumber,
  withSettings,
} from "../../flags/settings.ts";
import { megabytes } from "../../flags/sizes.ts";
import { flushOutput, print, printJson, printNotice } from "../../output/terminal.ts";
import { untilStopped } from "../../stop-signal.ts";

const settings = [
  {
    ...logSetting,
    variable: "TEPUI_SIMULATE_LOG",
    description: `continue a real cluster; ${logSetting.description}`,
  },
  { flags: "--from <source>", description: "the same as --log" },
  { ...atSetting, variable: "TEPUI_SIMULATE_AT", defaultText: "the end of the log" },
  {
    flags: "--masters <n>",
    description: "number of masters; should be odd",
    defaultText: "3 or, with --log, as recorded",
    parse: wholeNumber(1, 9),
  },
  { flags: "--agents <n>", description: "number of agents", default: 3, parse: wholeNumber(0, 20_000) },
  {
    flags: "--zones <names>",
    description: "comma-separated zones, over which the agents are spread evenly",
    separator: ",",
  },
  { flags: "--cpus <n>", description: "CPUs per agent", default: 4, parse: positiveNumber },
  {
    flags: "--mem <size>",
    description: "memory per agent, in MB or as in 16G",
    default: 8_192,
    parse: megabytes,
  },
  { flags: "--insecure-api", description: "serve every local user, not only yourself and root" },
  {
    flags: "--port <p>",
    description: "port of the first master on 127.0.0.1; the others use the following ports",
    default: DEFAULT_PORT,
    parse: parsePort,
  },
  {
    flags: "--speed <n>",
    description: "simulation speed as a multiple of real time",
    default: 1,
    parse: positiveNumber,
  },
  {
    flags: "--seed <text>",
    description: "seed for the random number generator",
    defaultText: "random",
  },
  {
    flags: "--apply <file>",
    description: "deploy a file of services or jobs, or a Compose file, at the start; repeatable",
    separator: ",",
  },
  {
    flags: "--stack <name>",
    description: "name of the stack that a Compose file creates or updates",
    defaultText: "the name in the file, or that of its directory",
  },
  {
    flags: "--namespace <name>",
    variable: "TEPUI_SIMULATE_NAMESPACE",
    description: "namespace for --apply; without --log, it is created",
  },
  {
    flags: "--with-services",
    description:
      "run the scheduler for services and jobs, with the settings of tepui setup; --apply and --log imply it",
  },
  { flags: "--json", description: "print the final report as JSON, and all other output to standard error" },
] as const satisfies readonly Setting[];

type SimulateFlags = FlagsOf<typeof settings> & FileFlags;

const HELP = `
Inject faults by writing them to standard input, one per line:
  leader dies
  agent lost on a3 for 30s
  zone lost on b for 5m
Tasks are simulated, not executed: "sleep 30; exit 1" fails after 30 seconds, and other commands run until killed
or, in a job, succeed after one minute.
When the simulation is stopped, it reports its assumptions, its faults, and what was unfinished or never happened.`;

export function simulateCommand(): Command {
  const command = new Command("simulate")
    .description(
      "run a simulated cluster on real ports, to test applications, and frameworks in any language, with injected faults",
    )
    .addHelpText("after", HELP);
  return withSettings(command, settings).addOption(setOption()).action(simulate);
}

/** The log decides these. */
const RECORDED = {
  agents: "--agents",
  zones: "--zones",
  cpus: "--cpus",
  mem: "--mem",
};

async function forkOf(command: Command): Promise<Fork | undefined> {
  const { log, from = log, at, masters, port } = command.opts<SimulateFlags>();
  if (log !== undefined && from !== log) throw new Error("--from is the same as --log; specify only one");
  if (from === undefined && at !== undefined) throw new Error("--at requires --log");
  if (from === undefined) return undefined;
  for (const [name, flag] of Object.entries(RECORDED))
    if (command.getOptionValueSource(name) === "cli")
      throw new Error(`${flag} cannot be used with a log: a fork has the recorded agents and services`);
  return await loadFork(from, at, masters, { address: (name) => servedAddress(port, name) });
}

async function simulate(
  { agents, cpus, mem, zones = [], apply = [], stack, namespace, set, at: _at, ...flags }: SimulateFlags,
  command: Command,
): Promise<void> {
  if (zones.length > agents)
    throw new Error(`${zones.length} zones need at least as many agents; set --agents`);
  if (apply.length === 0 && (stack ?? namespace ?? set) !== undefined)
    throw new Error(`${set === undefined ? "--stack and --namespace require" : "--set requires"} --apply`);
  const target = { ...(stack !== undefined && { stack }), ...(namespace !== undefined && { namespace }) };
  const fork = await forkOf(command);
  const progress = flags.json === true ? process.stderr : process.stdout;
  const stopped = untilStopped();
  const cluster = new ServedCluster({
    ...flags,
    agents: Array.from({ length: agents }, (_, i) => {
      const zone = zones[i % zones.length];
      return { cpus, mem, ...(zone !== undefined && { zone }) };
    }),
    fork,
    ...(fork === undefined && namespace !== undefined && { namespaces: { [namespace]: {} } }),
    services: flags.withServices === true || apply.length > 0 || fork !== undefined,
    version: packageVersion(),
    ui: uiFiles(),
    onFault: (event) => print(event, progress),
    onError: (error) => printNotice(errorMessage(error)),
  });
  try {
    await cluster.start();
    for (const file of apply)
      for (const warning of (await cluster.apply(file, { ...target, ...(set && { set }) })).warnings)
        printNotice(warning);
  } catch (error) {
    await cluster.close();
    throw error;
  }
  for (const note of cluster.notes) printNotice(note);
  print(`masters at ${cluster.addresses.join(", ")}, seed ${cluster.seed}`, progress);
  const lines = createInterface({ input: process.stdin });
  lines.on("line", (line) => injectFault(cluster, line));
  await stopped;
  lines.close();
  await printReport(cluster, flags.json === true);
  await cluster.close();
  process.exit();
}

async function printReport(cluster: ServedCluster, isJson: boolean): Promise<void> {
  const findings = cluster.findings();
  if (!isJson) return print(["simulation stopped", ...findingLines(findings)], process.stderr);
  printJson({ seed: cluster.seed, ...findings });
  await flushOutput();
}

function injectFault(cluster: ServedCluster, line: string): void {
  if (line.trim() === "") return;
  try {
    cluster.inject(parseFault(line));
  } catch (error) {
    printNotice(errorMessage(error));
  }
}
