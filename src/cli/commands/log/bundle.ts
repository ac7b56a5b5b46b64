// `tepui bundle`: one file for a post-mortem or a bug report, without the values in users' definitions.
import { Command } from "commander";
import { type BundleReport, readReport } from "../../../host/bundle/report.ts";
import { type BundleRequest, writeBundle } from "../../../host/bundle/write-bundle.ts";
import { locateRange } from "../../../host/log-source/locate.ts";
import { type LogSource, withLogSource } from "../../../host/log-source/open.ts";
import { oldestKnownState } from "../../../host/log-tools/log-dir.ts";
import { jsonSetting } from "../../flags/client-settings.ts";
import { mastersSetting } from "../../flags/common-settings.ts";
import { POSITION_FORMATS, parseLogPosition } from "../../flags/log-position.ts";
import { logSetting } from "../../flags/log-source.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { createProgressBar } from "../../output/progress-bar.ts";
import { print, printJson } from "../../output/terminal.ts";
import { printFindings, runChecks } from "../doctor/doctor.ts";
import { fetchVersions } from "../upgrade/versions.ts";
import { withAbortOnSignal } from "./export-import.ts";

const PROGRESS_ENTRIES = 10_000;
/** The unpacked copy of a source is not redacted, so it must not stay in the cache. */
const UNCACHED = { isCached: false };

type CreateFlags = FlagsOf<typeof createSettings>;

const createSettings = [
  { ...logSetting, defaultText: "this machine's master" },
  {
    flags: "--from <position>",
    description: `where the log starts: ${POSITION_FORMATS}`,
    parse: parseLogPosition,
  },
  { flags: "--to <position>", description: "where the log ends", parse: parseLogPosition },
  mastersSetting,
] as const satisfies readonly Setting[];

export function bundleCommand(): Command {
  const create = new Command("create")
    .description(
      "write the versions, doctor's findings and a redacted log to one file; the master may be running",
    )
    .argument("<file>", 'file to create, or "-" for standard output');
  const show = new Command("show")
    .description("print the versions and doctor's findings in a support bundle")
    .argument("<file>", "file from tepui bundle create");
  return new Command("bundle")
    .description(
      "Create or inspect a support bundle. Its log keeps names and numbers, and replaces other texts with placeholders.",
    )
    .addCommand(withSettings(create, createSettings).action(createBundle))
    .addCommand(withSettings(show, [jsonSetting]).action(showBundle));
}

async function createBundle(file: string, flags: CreateFlags, command: Command): Promise<void> {
  const hasMaster = command.getOptionValueSource("master") !== "default";
  const use = async (source: LogSource): Promise<void> => {
    const { dataDirectory } = source;
    // A file may come from another cluster than the one that this machine can check.
    const checked = source.kind === "file" ? await readReport(dataDirectory) : await check(flags, hasMaster);
    const { first: from, last, notices } = await locateRange(source, flags.from, flags.to);
    const first = Math.max(from, (await oldestKnownState(dataDirectory)) + 1);
    for (const notice of notices) print(notice, process.stderr);
    await withAbortOnSignal((signal) => write({ ...checked, dataDirectory, file, first, last, signal }));
  };
  await withLogSource(flags.log ?? (await localDataDirectory()), use, UNCACHED);
}

async function localDataDirectory(): Promise<string> {
  const { findSettingsFiles, readDaemons } = await import("../doctor/daemons.ts");
  const { daemons } = await readDaemons(await findSettingsFiles(undefined));
  const directory = daemons.find(({ kind, file }) => kind === "master" && file !== null)?.dataDirectory;
  if (directory) return directory;
  throw new Error(
    "found no readable settings of a master in /etc/tepui*: run this command as root on a master's machine, or name a log with --log",
  );
}

/** If the cluster does not respond, doctor's findings say why. */
async function check(
  { master }: CreateFlags,
  hasMaster: boolean,
): Promise<Pick<BundleRequest, "doctor" | "processes">> {
  if (!hasMaster)
    print("doctor checks only this machine; set --master to check the cluster too", process.stderr);
  const doctor = await runChecks(undefined, { master }, hasMaster);
  const versions = hasMaster
    ? await fetchVersions({ masters: master, deadlineMs: performance.now() }).catch(() => undefined)
    : undefined;
  return { doctor, ...(versions && { processes: versions.processes }) };
}

/** Prints to stderr, because the bundle may go to stdout. */
async function write(request: BundleRequest): Promise<void> {
  const bar = createProgressBar(process.stderr);
  const onProgress = (done: number, total: number): void => {
    if (done % PROGRESS_ENTRIES === 0) bar.update(done, total, "entries");
  };
  const { log } = await writeBundle({ ...request, onProgress }).finally(() => bar.end());
  if (log.first > request.first)
    print(`entries before ${log.first} are omitted, because the log has a gap`, process.stderr);
  print(
    `wrote entries ${log.first} to ${log.last}; names, addresses, images and mount paths are not redacted`,
    process.stderr,
  );
}

async function showBundle(file: string, flags: { readonly json?: boolean }): Promise<void> {
  const report = await withLogSource(file, ({ dataDirectory }) => readReport(dataDirectory), UNCACHED);
  if (report === undefined)
    throw new Error(
      `${file} is not a support bundle, so it is not redacted: use tepui bundle create FILE --log ${file}`,
    );
  if (flags.json === true) printJson(report);
  else printReport(report);
}

function printReport({ createdAt, program, log, processes, doctor }: BundleReport): void {
  print([
    `Created at ${createdAt} by Tepui ${program.tepui}, with Node.js ${program.node} on ${program.system}`,
    `Entries ${log.first} to ${log.last}, log format ${log.format}`,
    ...processes.map(({ kind, name, version }) => `${kind} ${name}: ${version ?? "unknown version"}`),
    "",
  ]);
  if (doctor === undefined) print("doctor did not run, because the bundle was created from a file");
  // The texts of the problems are redacted, so they are listed by kind below.
  else printFindings(doctor.findings.filter(({ check, status }) => check !== "problems" || status === "ok"));
  for (const { kind, id, view } of doctor?.problems ?? []) print(`Problem: ${kind} (${id ?? view})`);
}
