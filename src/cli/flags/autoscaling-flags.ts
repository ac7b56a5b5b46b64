// The flags that set the `autoscaling` field of a service.
import { InvalidArgumentError } from "commander";
import type { Autoscaling } from "../../frameworks/services/definitions/types.ts";
import { omitUndefined } from "../../frameworks/shared/tasks/omit-undefined.ts";
import { RejectedError } from "../client/http.ts";
import { parseSeconds } from "./health-flags.ts";
import { type FlagsOf, type Setting, wholeNumber } from "./settings.ts";

const parseCount = wholeNumber(1, 1_000_000);

export const autoscalingSettings = [
  {
    flags: "--min-instances <n>",
    description: "autoscaling: the fewest instances (default: 1)",
    parse: parseCount,
  },
  { flags: "--max-instances <n>", description: "autoscaling: the most instances", parse: parseCount },
  {
    flags: "--cpu-target <percent>",
    description: "autoscaling: the average CPU use to keep, in percent of --cpus",
    parse: parsePercent,
  },
  {
    flags: "--mem-target <percent>",
    description: "autoscaling: the average memory use to keep, in percent of --mem",
    parse: parsePercent,
  },
  {
    flags: "--stabilization-window <time>",
    description: "autoscaling: how long the use must stay low before instances stop (default: 5m)",
    parse: parseSeconds,
  },
] as const satisfies readonly Setting[];

export type AutoscalingFlags = FlagsOf<typeof autoscalingSettings>;

/** Undefined without any of the flags. @throws RejectedError if a required flag is missing */
export function toAutoscaling(flags: AutoscalingFlags, current?: Autoscaling): Autoscaling | undefined {
  const { minInstances, maxInstances, cpuTarget, memTarget, stabilizationWindow: seconds } = flags;
  const given = omitUndefined({
    minInstances,
    maxInstances,
    targetCpuPercent: cpuTarget,
    targetMemPercent: memTarget,
    stabilizationWindowSeconds: seconds === undefined ? undefined : Math.ceil(seconds),
  });
  if (Object.keys(given).length === 0) return undefined;
  const merged = { ...current, ...given };
  if (merged.maxInstances === undefined || (merged.targetCpuPercent ?? merged.targetMemPercent) === undefined)
    throw new RejectedError("autoscaling needs --max-instances, and --cpu-target or --mem-target");
  return { ...merged, maxInstances: merged.maxInstances };
}

function parsePercent(text: string): number {
  const percent = Number(/^(\d+)\s*%?$/.exec(text.trim())?.[1]);
  if (percent >= 1) return percent;
  throw new InvalidArgumentError("Expected a whole percentage, such as 70 or 70%.");
}
