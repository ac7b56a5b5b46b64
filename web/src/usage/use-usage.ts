// Queries the usage history. It is polled, because samples are not in the log and so have nothing to do with commits.
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { mapMetrics } from "../../../src/contract/usage/frames.ts";
import { fetchView } from "../api/history.ts";
import { HttpError } from "../api/proxy.ts";
import { sleep } from "../api/refetch-limiter.ts";
import { type Output, readMaster } from "../api/routes.ts";
import { useUiLocation } from "../navigation.ts";
import { wallTimeOf } from "../wall-time.ts";

/** Parameters of /tepui/v1/usage. Without any, the whole cluster or the selected namespace. */
export type UsageScope = Readonly<
  Partial<Record<"namespace" | "service" | "job" | "agent" | "agents" | "framework" | "task", string>>
>;

export type Usage = Output<"GET /tepui/v1/usage">;
export type Consumer = Usage["consumers"][number];

/** The agents' sampling interval. */
const STEP_MS = 10_000;
/** Skips the points in time that the slider only passes while it is dragged. */
const DEBOUNCE_MS = 250;
const TIMEOUT_MS = 40_000;

export function useUsage(
  scope: UsageScope,
  window: string,
  enabled = true,
): { usage: Usage | null; error: string | null } {
  const { at, namespace } = useUiLocation();
  const atMs = wallTimeOf(at);
  const end = atMs === null ? at : String(Math.ceil(atMs / STEP_MS) * STEP_MS);
  const params = { namespace, ...scope, window };
  const { data, error } = useQuery({
    queryKey: ["usage", params, end],
    queryFn: ({ signal }) => fetchUsage(params, end, signal),
    placeholderData: keepPreviousData,
    enabled,
    staleTime: STEP_MS,
    // The samples of a recent point in time may still have been due.
    refetchInterval: ({ state }) =>
      at === "" || state.error !== null || state.dataUpdatedAt < Number(end) + STEP_MS ? STEP_MS / 2 : false,
  });
  if (error === null) return { usage: data ?? null, error: null };
  return {
    usage: data ?? null,
    error: error instanceof HttpError ? error.message : "Cannot connect to the master",
  };
}

/** Converts a log index to its time. Waits first, unless the position is the present. */
export async function resolveTime(at: string, signal: AbortSignal): Promise<string> {
  if (at !== "") await sleep(DEBOUNCE_MS);
  const isIndex = /^\d{1,12}$/.test(at);
  return isIndex ? String((await fetchView("namespaces", { at }, signal)).time) : at;
}

async function fetchUsage(
  params: Readonly<Record<string, string>>,
  end: string,
  signal: AbortSignal,
): Promise<Usage> {
  const at = await resolveTime(end, signal);
  const query = Object.fromEntries(Object.entries({ ...params, at }).filter(([, value]) => value !== ""));
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
  return trimStart(await readMaster(deadline, "GET /tepui/v1/usage", { query }));
}

/**
 * Cuts off the empty start of the window but for one point, so that a new workload is not a sliver at the right edge.
 * The consumers' means are scaled to the remaining period.
 */
function trimStart(usage: Usage): Usage {
  const { fromMs, stepMs, series, consumers } = usage;
  const skipped = series.cpusAllocated.findIndex((cpus, i) => cpus + (series.memAllocated[i] ?? 0) > 0) - 1;
  if (skipped <= 0) return usage;
  const scale = series.cpusAllocated.length / (series.cpusAllocated.length - skipped);
  return {
    ...usage,
    fromMs: fromMs + skipped * stepMs,
    series: mapMetrics((metric) => series[metric]?.slice(skipped) ?? [], series),
    consumers: consumers.map((each) => ({
      ...each,
      ...mapMetrics((metric) => (each[metric] ?? 0) * scale, each),
    })),
  };
}
