// `tepui whatif`: replays a recorded log with another policy, other agents or other definitions, and reports the differences.

import { writeFile } from "node:fs/promises";
import { Command } from "commander";
import { parseResources } from "../../../allocator/index.ts";
import { parseInitialWeights } from "../../../host/config/initial-weights.ts";
import { type ReadOptions, readApplication } from "../../../host/definitions/application.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { locateRange } from "../../../host/log-source/locate.ts";
import { withLogSource } from "../../../host/log-source/open.ts";
import { asId } from "../../../kernel/ids.ts";
import type { QuotaAmounts, RoleQuota } from "../../../state/events.ts";
import { POOL_MACHINES_MAX } from "../../../state/pools/limits.ts";
import { readLogRange } from "../../../whatif/recording/log-range.ts";
import { appliedFiles } from "../../../whatif/replay/files.ts";
import type { PoolChange, WhatifReport } from "../../../whatif/report/report.ts";
import { renderSharesSvg } from "../../../whatif/report/svg.ts";
import { type Question, whatif } from "../../../whatif/whatif.ts";
import { setOption } from "../../flags/definition-files.ts";
import { type LogPosition, POSITION_FORMATS, parseLogPosition } from "../../flags/log-position.ts";
import { logSetting } from "../../flags/log-source.ts";
import { parseRequirements } from "../../flags/resource-amounts.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { createProgressBar, type ProgressBar } from "../../output/progress-bar.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { loadPolicyOverrides, type PolicyFlags, policySettings } from "./policy-flags.ts";
import { formatWhatifReport } from "./whatif-report.ts";

const append = (text: string, before: unknown) => [
  ...(Array.isArray(before) ? (before as string[]) : []),
  text,
];

const settings: readonly Setting[] = [
  logSetting,
  {
    flags: "--from <position>",
    description: `apply the change after this log position: ${POSITION_FORMATS} (default: the start of the log)`,
    parse: parseLogPosition,
  },
  {
    flags: "--to <position>",
    description: "last log position to replay (default: the end of the log)",
    parse: parseLogPosition,
  },
  {
    flags: "--weights <role=weight>",
    description: "comma-separated alternative weights",
    separator: ",",
    default: [],
  },
  {
    flags: "--quota <role=guarantees/limits>",
    description:
      'alternative quota, such as "eng=cpus:4;mem:1024/cpus:8"; "eng=/cpus:8" sets only limits and "eng=none" removes the quota; can be repeated',
    default: [],
    parse: append,
  },
  {
    flags: "--policy <name>",
    description:
      "base policy that the other flags modify: recorded, drf (equal weights and no quotas), or random (the recorded policy with random sorters)",
    choices: ["recorded", "drf", "random"],
    default: "recorded",
  },
  {
    flags: "--add-agents <agent=count>",
    description: "add machines like the agent with this name or id, such as node3=2; comma-separated",
    separator: ",",
    default: [],
  },
  {
    flags: "--without <agents>",
    description:
      "remove agents by name, id, zone=NAME, region=NAME or an attribute such as rack=r2; comma-separated",
    separator: ",",
    default: [],
  },
  {
    flags: "--apply <file>",
    description:
      "use the services or jobs in this file instead of their recorded definitions; can be repeated",
    default: [],
    parse: append,
  },
  { flags: "--pool <name>", description: "the pool that the next three flags change, or add" },
  {
    flags: "--min <n>",
    description: "the pool's minimum",
    variable: "TEPUI_POOL_MIN",
    parse: wholeNumber(0, POOL_MACHINES_MAX),
  },
  {
    flags: "--max <n>",
    description: "the pool's maximum",
    variable: "TEPUI_POOL_MAX",
    parse: wholeNumber(0, POOL_MACHINES_MAX),
  },
  {
    flags: "--machine <resources>",
    description: 'what its machines offer, such as "cpus:16;mem:63G"',
    variable: "TEPUI_POOL_MACHINE",
    parse: parseRequirements,
  },
  ...policySettings,
  { flags: "--svg <file>", description: "write a plot of the roles' shares over time to this file" },
  { flags: "--json", description: "print the full report as JSON" },
];

interface WhatifFlags extends PolicyFlags, ReadOptions {
  readonly log?: string;
  readonly from?: LogPosition;
  readonly to?: LogPosition;
  readonly weights: readonly string[];
  readonly quota: readonly string[];
  readonly policy: "recorded" | "drf" | "random";
  readonly addAgents: readonly string[];
  readonly without: readonly string[];
  readonly apply: readonly string[];
  readonly pool?: string;
  readonly min?: number;
  readonly max?: number;
  readonly machine?: string;
  readonly svg?: string;
  readonly json?: boolean;
}

export function whatifCommand(): Command {
  const command = new Command("whatif").description(
    "replay a recorded log with different agents, definitions, weights, quotas or settings, and show the differences",
  );
  return withSettings(command, settings)
    .addOption(setOption())
    .option("--name <name>", "add the files of --apply as a copy with this full name, such as shop/pr-7")
    .action(run);
}

async function run(flags: WhatifFlags): Promise<void> {
  const { log, from } = flags;
  if (log === undefined)
    throw new Error("--log is required: specify a master's data directory or an exported log");
  const question = await toQuestion(flags);
  const bar = createProgressBar(process.stderr);
  const stop = (): void => {
    bar.end();
    printNotice("interrupted; nothing was written");
    process.exit(EXIT.interrupted);
  };
  process.once("SIGINT", stop);
  const report = await compare(log, from, flags.to, question, bar);
  process.off("SIGINT", stop);
  if (flags.svg !== undefined) await writeFile(flags.svg, renderSharesSvg(report));
  if (flags.json === true) printJson(report);
  else print(formatWhatifReport(report));
}

async function compare(
  log: string,
  from: LogPosition | undefined,
  to: LogPosition | undefined,
  question: Question,
  bar: ProgressBar,
): Promise<WhatifReport> {
  try {
    const { snapshot, entries } = await withLogSource(log, async (source) => {
      const { after, last, notices } = await locateRange(source, from, to);
      for (const notice of notices) printNotice(notice);
      if (to !== undefined && last <= after)
        throw new Error(`--to (entry ${last}) must be later than --from (entry ${after})`);
      return await readLogRange(source.dataDirectory, after, last);
    });
    const report = await whatif(snapshot, entries, question, (percent, stage) => {
      if (process.stderr.isTTY) bar.update(percent, 100, stage);
    });
    if (!report.ok) throw new Error(report.error);
    return report.value;
  } finally {
    bar.end();
  }
}

async function toQuestion(flags: WhatifFlags): Promise<Question> {
  const { policy, weights, quota, addAgents, without, apply } = flags;
  const settings = { ...SORTERS[policy], ...(await loadPolicyOverrides(flags)) };
  const pool = poolChangeOf(flags);
  if (
    policy === "recorded" &&
    pool === undefined &&
    [weights, quota, addAgents, without, apply, Object.keys(settings)].flat().length === 0
  )
    throw new Error(
      "specify an alternative policy with --policy, --weights, --quota or one of the master's allocation flags, or another change with --add-agents, --without, --pool or --apply",
    );
  return {
    plain: policy === "drf",
    settings,
    weights: parseInitialWeights(weights),
    quotas: quota.map(parseQuota),
    addAgents: addAgents.map(parseAddedAgents),
    without,
    pool,
    files: await readAppliedFiles(flags),
  };
}

function poolChangeOf({ pool: name, min, max, machine }: WhatifFlags): PoolChange | undefined {
  const isChanged = (min ?? max ?? machine) !== undefined;
  if (isChanged !== (name !== undefined))
    throw new Error("--pool goes together with --min, --max or --machine");
  const resources = machine === undefined ? undefined : parseResources(machine);
  if (resources?.ok === false) throw new Error(`--machine: ${resources.error}`);
  const bounds = { ...(min !== undefined && { min }), ...(max !== undefined && { max }) };
  return name === undefined
    ? undefined
    : { name: name.trim(), ...bounds, ...(resources && { machine: resources.value }) };
}

async function readAppliedFiles(flags: WhatifFlags) {
  const { apply, set, name } = flags;
  if (apply.length > 0) return appliedFiles(apply.join(", "), await readApplication(apply, flags));
  if ((set ?? name) !== undefined) throw new Error("--set and --name go together with --apply");
  return [];
}

function parseAddedAgents(text: string): { like: string; count: number } {
  const [, like, count = "1"] = /^\s*([^=\s]+)\s*(?:=\s*([1-9]\d*)\s*)?$/.exec(text) ?? [];
  if (like === undefined)
    throw new Error(`--add-agents "${text}" is not of the form agent=count, such as node3=2`);
  return { like, count: Number(count) };
}

const SORTERS = {
  recorded: {},
  drf: { roleSorter: "drf", frameworkSorter: "drf" },
  random: { roleSorter: "random", frameworkSorter: "random" },
} as const;

/** Parses `role=guarantees/limits`, each a list of scalars in the `--resources` format, or `role=none`. */
function parseQuota(text: string): RoleQuota {
  const [, role, amounts] = /^\s*([^=\s]+)\s*=\s*(.*?)\s*$/.exec(text) ?? [];
  const parts = amounts?.split("/") ?? [];
  if (role === undefined || amounts === undefined || amounts === "" || parts.length > 2)
    throw new Error(`--quota "${text}" is not of the form role=guarantees/limits, such as eng=cpus:4/cpus:8`);
  if (amounts === "none") return { role: asId(role), quota: null };
  const [guarantees = "", limits = ""] = parts;
  const quota = { guarantees: parseAmounts(text, guarantees), limits: parseAmounts(text, limits) };
  return { role: asId(role), quota: validateQuota(text, quota) };
}

function parseAmounts(quota: string, text: string): QuotaAmounts["limits"] {
  if (text.trim() === "") return [];
  const resources = parseResources(text);
  if (!resources.ok) throw new Error(`--quota "${quota}": ${resources.error}`);
  return resources.value.map(({ name, value }) => {
    if (value.kind !== "scalar") throw new Error(`--quota "${quota}": ${name} must be a number`);
    return [name, value.millis] as const;
  });
}

function validateQuota(text: string, quota: QuotaAmounts): QuotaAmounts {
  const limits = new Map(quota.limits);
  const exceeding = quota.guarantees.find(
    ([name, millis]) => millis > (limits.get(name) ?? Number.POSITIVE_INFINITY),
  );
  if (exceeding !== undefined)
    throw new Error(`--quota "${text}": the guarantee for ${exceeding[0]} exceeds the limit`);
  return quota;
}
