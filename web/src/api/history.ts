// Queries to the master's history API. A live query is refetched when the part of the cluster state that it depends on changes.
import { keepPreviousData, type QueryFunctionContext, useIsFetching, useQuery } from "@tanstack/react-query";
import type { Page } from "../../../src/history/views/paginate.ts";
import { useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";
import { apiFetch } from "./credential.ts";
import { checkAccess, latestIndex } from "./live-updates.ts";
import { HttpError } from "./proxy.ts";
import { queryClient } from "./query-client.ts";
import { RefetchLimiter, sleep } from "./refetch-limiter.ts";
import type { ListPath, RowOf, View, ViewPath } from "./views.ts";

interface ViewResult<Data> {
  readonly data: Data | null;
  /** Why `data` is missing or out of date. */
  readonly error: string | null;
  /** The object does not exist at that point in time, or the user may not view it. */
  readonly isMissing?: boolean;
}

type Params = Readonly<Record<string, string>>;
type HistoryKey<Path = string> = readonly ["history", "live" | "fixed", path: Path, params: Params];

const RETRY_MS = 1_000;
/** Without a timeout, a request to a host that lost power would hang for as long as the browser keeps the connection. */
const TIMEOUT_MS = 60_000;
/** Skips the points in time that the slider only passes while it is dragged. */
const DEBOUNCE_MS = 30;
const EXPLANATION_MS_PER_WORKLOAD = 200;
const EXPLANATION_INTERVAL_MS_MAX = 10_000;

/** Queries a view at the point in time in the URL, or live if the URL has none. */
export function useView<Path extends ViewPath>(path: Path, params: Params = {}): ViewResult<View<Path>> {
  const { at } = useUiLocation();
  return useHistoryQuery(path, { ...params, at }, at === "");
}

/** `useView` for code that works with any list. */
export function useList<Path extends ListPath>(path: Path, params: Params) {
  return useView(path, params) as ViewResult<unknown> as ViewResult<Page<RowOf<Path>>>;
}

/**
 * Narrows the view to the namespace in the URL, unless `params` has its own. When the parameters change, the previous
 * result stays until the new one has arrived.
 */
export function useHistoryQuery<Path extends ViewPath>(
  path: Path,
  params: Params,
  isLive: boolean,
): ViewResult<View<Path>> & { readonly isLoading?: boolean } {
  const { namespace } = useUiLocation();
  const queryKey: HistoryKey<Path> = ["history", isLive ? "live" : "fixed", path, { namespace, ...params }];
  const {
    data: result,
    failureReason,
    isPending,
    isPlaceholderData,
  } = useQuery({
    queryKey,
    queryFn: loadView<Path>,
    placeholderData: keepPreviousData,
    staleTime: Number.POSITIVE_INFINITY,
    retry: true,
    retryDelay: RETRY_MS,
  });
  const data = result?.data ?? null;
  if (failureReason === null)
    return { ...result, data, error: result?.error ?? null, isLoading: isPending || isPlaceholderData };
  const server = isRecording() ? "tepui debug" : "the master";
  return {
    data,
    error: failureReason instanceof HttpError ? failureReason.message : `Cannot connect to ${server}`,
  };
}

/** Whether the page still shows the result of an earlier query. In a large cluster, another point in time takes seconds to load. */
export function useIsOutdated(): boolean {
  const count = useIsFetching({
    queryKey: ["history"],
    predicate: ({ state, observers }) =>
      state.fetchFailureCount === 0 &&
      observers.some((observer) => observer.getCurrentResult().isPlaceholderData),
  });
  return count > 0;
}

/** @param minIndex a cached response that includes this log index is acceptable; 0 requires the latest state */
export async function fetchView<Path extends ViewPath>(
  path: Path,
  params: Params,
  signal: AbortSignal | null = null,
  minIndex = 0,
): Promise<View<Path>> {
  const search = new URLSearchParams(Object.entries(params).filter(([, value]) => value !== ""));
  const response = await apiFetch(`/tepui/v1/history/${path}?${search}`, {
    headers: { Accept: "application/json", ...(minIndex > 0 ? { "Tepui-As-Of": String(minIndex) } : {}) },
    signal,
  });
  if (response.status === 401 || response.status === 403) void checkAccess();
  if (!response.ok) throw new HttpError(response.status, await response.text());
  return (await response.json()) as View<Path>;
}

/** Throws only errors that are worth a retry: network errors and 503. Any other error response is a result. */
async function loadView<Path extends ViewPath>({
  queryKey,
  signal,
}: QueryFunctionContext<HistoryKey<Path>>): Promise<ViewResult<View<Path>>> {
  const [, mode, path, params] = queryKey;
  if (mode === "fixed") await sleep(DEBOUNCE_MS);
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
  const minIndex = mode === "live" ? latestIndex() : 0;
  try {
    return {
      data: await limiterFor(queryKey).track(
        () => fetchView(path, params, deadline, minIndex),
        (view) => (path === "waiting" ? explanationIntervalMs(view as { readonly total: number }) : 0),
      ),
      error: null,
    };
  } catch (error) {
    if (!(error instanceof HttpError) || error.status === 503) throw error;
    const previous = queryClient.getQueryData<ViewResult<View<Path>>>(queryKey)?.data ?? null;
    const isMissing = error.status === 404;
    return { data: isMissing ? null : previous, error: error.message, isMissing };
  }
}

/** Each explanation reads all agents, and those of a long queue hardly change with one launch. */
function explanationIntervalMs({ total }: { readonly total: number }): number {
  return Math.min(EXPLANATION_INTERVAL_MS_MAX, EXPLANATION_MS_PER_WORKLOAD * total);
}

/** Keyed by the key object of the cached query, so that a limiter is collected with its query. */
const limiters = new WeakMap<object, RefetchLimiter>();

function limiterFor(queryKey: object): RefetchLimiter {
  const limiter = limiters.get(queryKey) ?? new RefetchLimiter();
  limiters.set(queryKey, limiter);
  return limiter;
}

/** The parts of the cluster state that each view depends on. A view that is not listed depends on all of them. */
const DEPENDENCIES: Readonly<Record<string, readonly string[]>> = {
  overview: ["cluster", "agents", "frameworks", "tasks", "offers"],
  waiting: ["agents", "frameworks", "tasks", "offers", "stores"],
  queue: ["cluster", "agents", "frameworks", "tasks", "roles", "stores"],
  agents: ["cluster", "agents", "frameworks", "tasks", "maintenance"],
  pools: ["cluster", "agents"],
  frameworks: ["frameworks", "tasks", "offers"],
  tasks: ["tasks", "frameworks", "agents", "stores"],
  roles: ["roles", "frameworks", "tasks", "offers"],
  offers: ["offers"],
  diagnoses: ["stores", "agents", "frameworks", "tasks", "roles", "maintenance"],
  services: ["agents", "roles", "stores"],
  jobs: ["stores"],
  definitions: ["stores"],
  drain: ["agents", "stores", "tasks"],
  "workload-tasks": ["stores", "tasks"],
  maintenance: ["maintenance", "agents", "tasks"],
  secrets: ["marks"],
  marks: ["marks"],
  timeline: ["marks"],
  compare: ["stores", "tasks", "agents", "roles", "volumes", "cluster", "marks"],
  namespaces: ["cluster"],
  masters: ["cluster"],
  problems: ["cluster", "agents", "frameworks", "stores"],
  "docker-projects": ["stores", "tasks"],
  "docker-containers": ["stores", "tasks"],
  "kubernetes-clusters": ["frameworks", "tasks", "stores"],
  "kubernetes-pods": ["frameworks", "tasks"],
  "spark-applications": ["frameworks", "tasks"],
  volumes: ["volumes", "tasks", "agents"],
  networks: ["networks", "tasks"],
  images: ["images", "stores"],
  preemptions: ["tasks"],
};
const ALL_BUT_OFFERS = ["cluster", "agents", "frameworks", "tasks", "roles", "maintenance", "stores"];

function isAffected([, , path, { offers }]: HistoryKey, changed: readonly string[] | null): boolean {
  const [view = ""] = path.split("/");
  const dependencies = view === "events" && offers === "false" ? ALL_BUT_OFFERS : DEPENDENCIES[view];
  return (
    changed === null || dependencies === undefined || changed.some((part) => dependencies.includes(part))
  );
}

/** @param changed parts of the cluster state; null for all */
export function refetchLiveViews(changed: readonly string[] | null): void {
  for (const { queryKey, promise } of queryClient
    .getQueryCache()
    .findAll({ queryKey: ["history", "live"] })) {
    if (!isAffected(queryKey as HistoryKey, changed)) continue;
    // A request in flight may predate the change. It is not canceled, or a busy cluster would never deliver a response.
    void limiterFor(queryKey).schedule(promise, () => {
      void queryClient.refetchQueries({ queryKey, exact: true, type: "active" });
    });
  }
}
