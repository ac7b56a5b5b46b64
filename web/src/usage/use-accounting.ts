// Queries the CPU, memory and GPU hours. They grow with time and not only with commits, so they are polled.
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { AccountingReport, Grouping } from "../../../src/contract/usage/accounting.ts";
import { HttpError } from "../api/proxy.ts";
import { readMaster } from "../api/routes.ts";
import { useUiLocation } from "../navigation.ts";
import { wallTimeOf } from "../wall-time.ts";
import { resolveTime } from "./use-usage.ts";

const DAY_MS = 86_400_000;
const POLL_MS = 30_000;
const TIMEOUT_MS = 40_000;

/** The period ends at the slider's time. */
export function useAccounting(
  days: number,
  by: Grouping,
): { report: AccountingReport | null; error: string | null } {
  const { at, namespace } = useUiLocation();
  const { data, error } = useQuery({
    queryKey: ["accounting", namespace, days, by, at],
    async queryFn({ signal }): Promise<AccountingReport> {
      const untilMs = wallTimeOf(await resolveTime(at, signal));
      const period =
        untilMs === null
          ? { since: `${days}d` }
          : { since: String(untilMs - days * DAY_MS), until: String(untilMs) };
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
      return await readMaster(deadline, "GET /tepui/v1/accounting", { query: { ...period, by, namespace } });
    },
    placeholderData: keepPreviousData,
    refetchInterval: POLL_MS,
  });
  const message = error instanceof HttpError ? error.message : "Cannot connect to the master";
  return { report: data ?? null, error: error === null ? null : message };
}
