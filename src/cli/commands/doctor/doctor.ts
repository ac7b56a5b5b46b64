// `tepui doctor`: checks this machine or a cluster, and says how to fix each finding.
import { Argument, Command, InvalidArgumentError } from "commander";
import type { Finding, Status } from "../../../host/doctor/finding.ts";
import type { DoctorReport } from "../../../host/doctor/problems.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { jsonSetting, servicesSetting } from "../../flags/client-settings.ts";
import { mastersSetting } from "../../flags/common-settings.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { messageLines, print, printJson } from "../../output/terminal.ts";
import { CHECKLIST, enforceChecklist } from "./checklist.ts";
import type { ClusterReport } from "./cluster.ts";

const SCOPES = ["host", "cluster"] as const;
type Scope = (typeof SCOPES)[number];

interface DoctorFlags {
  readonly master: readonly string[];
  readonly json?: boolean;
  readonly production?: boolean;
  readonly ignore?: readonly string[];
  readonly services?: readonly string[];
  /** The value of --config. */
  readonly daemonSettings?: string;
}

const LABELS: Readonly<Record<Status, string>> = {
  ok: "ok",
  warning: "WARN",
  failure: "FAIL",
  skipped: "skip",
};
const CHECK_WIDTH = 14;
const INDENT = " ".repeat(6 + CHECK_WIDTH);

const productionSettings: readonly Setting[] = [
  {
    flags: "--production",
    description:
      "also check the cluster against the production checklist; an item fails unless it is verified",
  },
  {
    flags: "--ignore <checks>",
    description: "with --production: comma-separated items whose warnings are not failures",
    separator: ",",
    parse: parseItem,
  },
  {
    ...servicesSetting,
    description: "with --production: services processes to probe; separate several with commas",
    defaultText: "those on the masters' machines",
  },
];

function parseItem(text: string): string {
  const item = CHECKLIST.find((each) => each === text.trim());
  if (item === undefined) throw new InvalidArgumentError(`The items are ${CHECKLIST.join(", ")}.`);
  return item;
}

export function doctorCommand(): Command {
  const command = new Command("doctor")
    .description(
      "Check this machine or a cluster, and say how to fix each finding. Launches a test task, but changes no setting. Exits with 1 if a check fails.",
    )
    .addArgument(
      new Argument(
        "[scope]",
        "what to check; by default the cluster if --master is set, and the host if it has settings files or --master is not set",
      ).choices(SCOPES),
    )
    // Here --config names a daemon's settings, so this hook takes it before withSettings reads it as this command's.
    .hook("preAction", () => {
      if (command.getOptionValueSource("config") !== "cli") return;
      command.setOptionValue("daemonSettings", command.getOptionValue("config"));
      command.setOptionValue("config", undefined);
    });
  withSettings(command, [mastersSetting, jsonSetting, ...productionSettings]);
  for (const option of command.options.filter(({ long }) => long === "--config")) {
    option.flags = "--config <path>";
    option.description =
      "settings file of a master, an agent or the services, or a directory of such files; by default /etc/tepui*";
  }
  return command.action(run);
}

async function run(scope: Scope | undefined, flags: DoctorFlags, command: Command): Promise<void> {
  if (flags.production === true && scope === "host")
    throw new Error("--production checks a cluster, so it cannot be used with the scope host");
  const hasMaster = flags.production === true || command.getOptionValueSource("master") !== "default";
  const { findings, problems } = await runChecks(scope, flags, hasMaster);
  const counts = countsOf(findings);
  if (counts.failure > 0) process.exitCode = EXIT.failed;
  if (flags.json === true) return printJson({ counts, findings, problems });
  printFindings(findings);
}

export async function runChecks(
  scope: Scope | undefined,
  flags: DoctorFlags,
  hasMaster: boolean,
): Promise<DoctorReport> {
  const host =
    scope === "cluster" ? [] : await hostFindings(flags.daemonSettings, scope === "host" || !hasMaster);
  const checksCluster = scope === undefined ? hasMaster : scope === "cluster";
  const cluster = checksCluster ? await clusterReport(flags) : null;
  const findings = [...inScope("host", host), ...inScope("cluster", cluster?.findings ?? [])];
  return { findings, problems: cluster?.problems };
}

function countsOf(findings: readonly Finding[]): Readonly<Record<Status, number>> {
  const count = (status: Status) => findings.filter((each) => each.status === status).length;
  return {
    ok: count("ok"),
    warning: count("warning"),
    failure: count("failure"),
    skipped: count("skipped"),
  };
}

export function printFindings(findings: DoctorReport["findings"]): void {
  const counts = countsOf(findings);
  for (const each of SCOPES) {
    const lines = findings.filter((found) => found.scope === each).flatMap(formatFinding);
    if (lines.length > 0) print([each === "host" ? "Host" : "Cluster", ...lines.flatMap(messageLines), ""]);
  }
  print(
    `Failures: ${counts.failure}, warnings: ${counts.warning}, skipped: ${counts.skipped}, passed: ${counts.ok}`,
  );
}

async function clusterReport({
  master,
  production,
  ignore = [],
  services = [],
}: DoctorFlags): Promise<ClusterReport> {
  const { checkCluster } = await import("./cluster.ts");
  if (production !== true) return await checkCluster(master);
  const report = await checkCluster(master, { standbys: services });
  return { ...report, findings: enforceChecklist(report.findings, ignore) };
}

/** @param isRequired also check a machine that has no settings files */
async function hostFindings(path: string | undefined, isRequired: boolean): Promise<readonly Finding[]> {
  if (process.platform !== "linux") {
    if (isRequired)
      throw new Error("masters and agents need Linux; to check a cluster from here, set --master");
    return [];
  }
  const { findSettingsFiles, readDaemons } = await import("./daemons.ts");
  const files = await findSettingsFiles(path);
  if (files.length === 0 && !isRequired) return [];
  const { checkHost } = await import("../../../host/doctor/host.ts");
  const { daemons, findings } = await readDaemons(files);
  return [...findings, ...(await checkHost(daemons, Date.now()))];
}

/** Groups the findings by check, and drops duplicates, which arise when daemons share a file. */
function inScope(
  scope: Scope,
  findings: readonly Finding[],
): readonly (Finding & { readonly scope: Scope })[] {
  const unique = new Map(findings.map((each) => [`${each.check} ${each.message}`, { scope, ...each }]));
  return [...Map.groupBy([...unique.values()], ({ check }) => check).values()].flat();
}

function formatFinding({ check, status, message, fix, commands = [] }: Finding): readonly string[] {
  return [
    `${LABELS[status].padEnd(6)}${check.padEnd(CHECK_WIDTH)}${message}`,
    ...(fix === undefined ? [] : [`${INDENT}${fix}`]),
    ...commands.map((line) => `${INDENT}  ${line}`),
  ];
}
