// `tepui whatif`: replays a recorded log under a different allocation policy and reports the differences.
import { writeFile } from "node:fs/promises";
import { setImmediate } from "node:timers/promises";
import { Command } from "commander";
import { parseResources } from "../../../allocator/index.ts";
import {
  type PolicyOverride,
  type Progress,
  renderSharesSvg,
  type WhatifReport,
  whatif,
} from "../../../debugger/index.ts";
import { parseInitialWeights } from "../../../host/config/initial-weights.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { locateRange } from "../../../host/log-source/locate.ts";
import { withLogSource } from "../../../host/log-source/open.ts";
import { readLogRange } from "../../../host/log-tools/whatif.ts";
import { asId } from "../../../kernel/ids.ts";
import type { QuotaAmounts, RoleQuota } from "../../../state/events.ts";
import { type LogPosition, POSITION_FORMATS, parseLogPosition } from "../../flags/log-position.ts";
import { logSetting } from "../../flags/log-source.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { createProgressBar, type ProgressBar } from "../../output/progress-bar.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { loadPolicyOverrides, type PolicyFlags, policySettings } from "./policy-flags.ts";
import { formatWhatifReport } from "./whatif-report.ts";

const settings: readonly Setting[] = [
  logSetting,
  {
    flags: "--from <position>",
    description: `apply the alternative policy after this log position: ${POSITION_FORMATS} (default: the start of the log)`,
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
    parse: (text, before) => [...(Array.isArray(before) ? (before as string[]) : []), text],
  },
  {
    flags: "--policy <name>",
    description:
      "base policy that the other flags modify: recorded, drf (equal weights and no quotas), or random (the recorded policy with random sorters)",
    choices: ["recorded", "drf", "random"],
    default: "recorded",
  },
  ...policySettings,
  { flags: "--svg <file>", description: "write a plot of the roles' shares over time to this file" },
  { flags: "--json", description: "print the full report as JSON" },
];

interface WhatifFlags extends PolicyFlags {
  readonly log?: string;
  readonly from?: LogPosition;
  readonly to?: LogPosition;
  readonly weights: readonly string[];
  readonly quota: readonly string[];
  readonly policy: "recorded" | "drf" | "random";
  readonly svg?: string;
  readonly json?: boolean;
}

export function whatifCommand(): Command {
  const command = new Command("whatif").description(
    "replay a recorded log with different weights, quotas or allocation settings, and show the differences",
  );
  return withSettings(command, settings).action(run);
}

async function run(flags: WhatifFlags): Promise<void> {
  const { log, from } = flags;
  if (log === undefined)
    throw new Error("--log is required: specify a master's data directory or an exported log");
  const policy = await toAlternativePolicy(flags);
  const bar = createProgressBar(process.stderr);
  const stop = (): void => {
    bar.end();
    printNotice("interrupted; nothing was written");
    process.exit(EXIT.interrupted);
  };
  process.once("SIGINT", stop);
  const report = await compare(log, from, flags.to, policy, bar);
  process.off("SIGINT", stop);
  if (flags.svg !== undefined) await writeFile(flags.svg, renderSharesSvg(report));
  if (flags.json === true) printJson(report);
  else print(formatWhatifReport(report));
}

async function compare(
  log: string,
  from: LogPosition | undefined,
  to: LogPosition | undefined,
  policy: PolicyOverride,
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
    const work = whatif(snapshot, entries, policy);
    for (;;) {
      const next = work.next();
      if (next.done !== true) {
        showProgress(bar, next.value);
        await setImmediate();
        continue;
      }
      if (!next.value.ok) throw new Error(next.value.error);
      return next.value.value;
    }
  } finally {
    bar.end();
  }
}

const STAGES = ["recording", "recorded policy", "other policy"] as const;

function showProgress(bar: ProgressBar, { stage, done, total }: Progress): void {
  const percent = Math.floor((100 * done) / total);
  if (process.stderr.isTTY)
    bar.update(STAGES.indexOf(stage) * 100 + percent, 300, `% of three runs: ${stage}`);
}

async function toAlternativePolicy(flags: WhatifFlags): Promise<PolicyOverride> {
  const { policy, weights, quota } = flags;
  const settings = { ...SORTERS[policy], ...(await loadPolicyOverrides(flags)) };
  if (policy === "recorded" && weights.length + quota.length + Object.keys(settings).length === 0)
    throw new Error(
      "specify an alternative policy with --policy, --weights, --quota or one of the master's allocation flags",
    );
  return {
    plain: policy === "drf",
    settings,
    weights: parseInitialWeights(weights),
    quotas: quota.map(parseQuota),
  };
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
