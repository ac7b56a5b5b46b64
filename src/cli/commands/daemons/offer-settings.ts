// Allocation and offer settings of `tepui master`. Names and formats follow Mesos' flags.
import { InvalidArgumentError } from "commander";
import {
  type MinAllocatable,
  parseResources,
  type RegexLimits,
  type Sorter,
} from "../../../allocator/index.ts";
import { MASTER_DEFAULTS } from "../../../host/config/defaults.ts";
import { parseListedRoles } from "../../../host/config/listed-roles.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { parseSize } from "../../../kernel/text/sizes.ts";
import { DEFAULT_POLICY, type Policy, policyOf } from "../../../state/policy.ts";
import { argumentOf } from "../../flags/common-settings.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import { type FlagsOf, positiveNumber, type Setting, validated, wholeNumber } from "../../flags/settings.ts";

const SECONDS_MAX = 10_000_000;
const ALLOCATION_INTERVAL_SECONDS_MIN = 0.05;

export type OfferFlags = FlagsOf<typeof offerSettings>;

export const preemptionSettings = [
  {
    flags: "--preemption",
    description:
      "lend unused guarantees, and preempt tasks for roles below their guarantee or far below their fair share, and for tasks of higher priority",
    default: MASTER_DEFAULTS.preemption,
  },
  {
    flags: "--preemption-notice <seconds>",
    description: "time from a preempted task's inverse offer to its kill, which its grace period follows",
    default: 1,
    parse: parseDelay,
  },
  {
    flags: "--fair-share-protection <time>",
    description:
      "fair share preempts no task whose time limit ends within this time, such as 48h; with 0, it ignores time limits and lost work",
    defaultText: "7d",
    parse: parseSeconds,
  },
] as const satisfies readonly Setting[];

export const offerSettings = [
  {
    flags: "--offer-timeout <seconds>",
    description: "rescind offers that are not accepted or declined within this time; 0 disables the timeout",
    default: 0,
    parse: wholeNumber(0, SECONDS_MAX),
  },
  {
    flags: "--allocation-interval <seconds>",
    description:
      "interval between periodic allocation rounds, and the minimum time for which a declined offer is filtered",
    default: 1,
    parse: (text) => validateInterval(positiveNumber(text)),
  },
  {
    flags: "--optimistic-offers-after <seconds>",
    description:
      "offer resources that other frameworks hold unused to a framework that has had no offer for this long, and also offer to others any offer held this long; the first ACCEPT wins; 0 means immediately",
    defaultText: "never",
    parse: parseDelay,
  },
  ...preemptionSettings,
  {
    flags: "--min-allocatable-resources <text>",
    description: 'minimum resources in an offer; separate alternatives with "|", or use "" for no minimum',
    default: "cpus:0.01|mem:32",
    joiner: "|",
    file: "lines",
    parse: (text) => validated(text, parseMinimum),
  },
  {
    flags: "--fair-sharing-excluded-resource-names <names>",
    description: "comma-separated resources to exclude from dominant share calculations",
    defaultText: "none",
    joiner: ",",
    file: "lines",
  },
  {
    flags: "--whitelist <path>",
    description:
      "file of hostnames, one per line; only agents on these hosts are offered; reloaded every 5 seconds",
    defaultText: "all agents",
  },
  {
    flags: "--roles <names>",
    description: 'comma-separated roles that frameworks may use, in addition to "*"',
    defaultText: "all roles",
    joiner: ",",
    file: "lines",
    parse: (text) => validated(text, parseRoles),
  },
  {
    flags: "--role-sorter <name>",
    description: "policy for allocating between roles: drf or random (weighted)",
    default: "drf",
    parse: parseSorter,
  },
  {
    flags: "--framework-sorter <name>",
    description: "policy for allocating between the frameworks of a role: drf or random",
    default: "drf",
    parse: parseSorter,
  },
  {
    flags: "--filter-gpu-resources <boolean>",
    description: "offer agents with GPUs only to frameworks with the GPU_RESOURCES capability",
    choices: ["true", "false"],
    default: "true",
  },
  {
    flags: "--offer-constraints-re2-max-mem <size>",
    description: "memory limit for each regular expression in offer constraints",
    default: "4KB",
    parse: (text) => validated(text, parseBytes),
  },
  {
    flags: "--offer-constraints-re2-max-program-size <number>",
    description: "maximum program size of each regular expression in offer constraints",
    default: 100,
    parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
  },
] as const satisfies readonly Setting[];

/** Builds the policy from a master's flags. The whitelist is loaded separately from its file. */
export function policyFromFlags(flags: OfferFlags): Policy {
  return policyOf(policyOverrides(flags));
}

/** Returns the policy fields for the flags that are set, except the whitelist. */
export function policyOverrides(flags: Partial<OfferFlags>): Partial<Policy> {
  const settings: { [Name in keyof Policy]: Policy[Name] | undefined } = {
    minimum: parseIfSet(flags.minAllocatableResources, parseMinimum),
    fairShareExcluded: parseIfSet(flags.fairSharingExcludedResourceNames, parseNames),
    roleSorter: flags.roleSorter,
    frameworkSorter: flags.frameworkSorter,
    whitelist: undefined,
    offerTimeoutMs: parseIfSet(flags.offerTimeout, (seconds) => (seconds === 0 ? null : seconds * 1_000)),
    allocationIntervalMs: parseIfSet(flags.allocationInterval, (seconds) => Math.round(seconds * 1_000)),
    optimisticAfterMs: parseIfSet(flags.optimisticOffersAfter, (seconds) => Math.round(seconds * 1_000)),
    listedRoles: parseIfSet(flags.roles, parseRoles),
    filterGpuResources: parseIfSet(flags.filterGpuResources, (text) => text === "true"),
    regexLimits: regexLimits(flags),
    preemption: flags.preemption,
    waitingDrains: undefined,
    fairShareProtectionMs: parseIfSet(flags.fairShareProtection, (seconds) => Math.round(seconds * 1_000)),
    preemptionNoticeMs: parseIfSet(flags.preemptionNotice, (seconds) => Math.round(seconds * 1_000)),
  };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}

function parseIfSet<Input, Value>(
  input: Input | undefined,
  read: (input: Input) => Value,
): Value | undefined {
  return input === undefined ? undefined : read(input);
}

function parseNames(text: string): ReadonlySet<string> {
  const names = text.split(",").map((name) => name.trim());
  return new Set(names.filter((name) => name !== ""));
}

function validateInterval(seconds: number): number {
  if (seconds >= ALLOCATION_INTERVAL_SECONDS_MIN && seconds <= SECONDS_MAX) return seconds;
  throw new InvalidArgumentError(`It must be from ${ALLOCATION_INTERVAL_SECONDS_MIN} to ${SECONDS_MAX}.`);
}

function parseDelay(text: string): number {
  const seconds = text.trim() === "" ? Number.NaN : Number(text);
  if (seconds >= 0 && seconds <= SECONDS_MAX) return seconds;
  throw new InvalidArgumentError(`It must be from 0 to ${SECONDS_MAX}.`);
}

/** @throws InvalidArgumentError */
function parseRoles(text: string): ReadonlySet<string> {
  try {
    return parseListedRoles(text);
  } catch (error) {
    throw new InvalidArgumentError(errorMessage(error));
  }
}

function parseSorter(text: string): Sorter {
  const name = text.trim().toLowerCase();
  if (name === "drf" || name === "random") return name;
  throw new InvalidArgumentError("It must be drf or random.");
}

function regexLimits(flags: Partial<OfferFlags>): RegexLimits | undefined {
  const { offerConstraintsRe2MaxMem: memory, offerConstraintsRe2MaxProgramSize: size } = flags;
  if (memory === undefined && size === undefined) return undefined;
  const { memoryBytes, programSize } = DEFAULT_POLICY.regexLimits;
  return {
    memoryBytes: memory === undefined ? memoryBytes : parseBytes(memory),
    programSize: size ?? programSize,
  };
}

/** @throws InvalidArgumentError */
export function parseMinimum(text: string): MinAllocatable {
  return text
    .split("|")
    .filter((part) => part.trim() !== "")
    .map((part) => {
      const amounts = argumentOf(parseResources(part)).map(({ name, value }) => {
        if (value.kind !== "scalar") throw new InvalidArgumentError(`${name} must be a number.`);
        return [name, value.millis] as const;
      });
      return Object.fromEntries(amounts);
    });
}

/** @throws InvalidArgumentError */
export function parseBytes(text: string): number {
  // As in Mesos, the unit is required.
  const bytes = /[a-z]/i.test(text) ? parseSize(text, 1) : undefined;
  if (bytes === undefined) throw new InvalidArgumentError("It must be of the form 4KB.");
  return bytes;
}
