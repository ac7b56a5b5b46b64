// The agent's `--oversubscription`.

import { REVOCABLE_PERCENT_MAX, type RevocablePercent } from "../../../kernel/agents/oversubscription.ts";
import { wholeNumber } from "../../flags/setting-values.ts";
import type { FlagsOf } from "../../flags/settings.ts";

export const oversubscriptionSettings = [
  {
    flags: "--oversubscription <percent>",
    description:
      "while real usage is low, also offer this percentage of the agent's CPUs and memory as revocable resources; 0 disables it",
    default: 0,
    parse: wholeNumber(0, REVOCABLE_PERCENT_MAX),
  },
  {
    flags: "--oversubscription-memory <percent>",
    description: "the percentage for memory, if it differs from --oversubscription",
    parse: wholeNumber(1, REVOCABLE_PERCENT_MAX),
  },
] as const;

export type OversubscriptionFlags = FlagsOf<typeof oversubscriptionSettings>;

export function revocablePercent({
  oversubscription: cpus,
  oversubscriptionMemory: mem,
}: OversubscriptionFlags): RevocablePercent | undefined {
  if (cpus > 0) return { cpus, mem: mem ?? cpus };
  if (mem !== undefined) throw new Error("--oversubscription-memory requires --oversubscription");
  return undefined;
}
