// Handles requests to the history API: routes each path to a view of the cluster at a point in time.

import { parseResources, type Resources } from "../allocator/index.ts";
import { reportLines } from "../explain/causes/format.ts";
import { poolInfos } from "../explain/cluster/pools.ts";
import { findSubjects, type Readable, type WhyReport, why, whyJson } from "../explain/cluster/why.ts";
import { formatWhyReport } from "../explain/cluster/why-report.ts";
import { closedReasonOf, permanentReasonOf } from "../explain/stores/environment.ts";
import { type Decoders, withRecordedKill } from "../explain/stores/outcome.ts";
import type { Inflate } from "../explain/stores/store-records.ts";
import { parsePlannedTask } from "../frameworks/shared/placement/planned-task.ts";
import type { Millis } from "../kernel/ids.ts";
import { formatTimestamp } from "../kernel/timestamps.ts";
import { similarNameHint } from "../state/declarations/similar-name.ts";
import type { Event } from "../state/events.ts";
import type { ClusterState, Task } from "../state/model.ts";
import { createReadFilter, type Reader, type ReadFilter } from "../state/read-filter.ts";
import type { HistoryReader, PointInTime, StateView } from "./history-reader.ts";
import {
  EVENTS_PER_RESPONSE_MAX,
  MARKS_PER_RESPONSE_MAX,
  ROWS_PER_RESPONSE_DEFAULT,
  WHATIF_EVENTS_MAX,
} from "./limits.ts";
import { findRegression } from "./regression/view.ts";
import { LOG_END, LOG_START } from "./segments.ts";
import { changesAmong, compareInventories, takeInventory } from "./timeline/compare.ts";
import { eventSearchText, summarizeEvent, withDecodedStatus } from "./timeline/event-summary.ts";
import { lastChanges, workloadMatcher } from "./timeline/last-change.ts";
import { nameMatcher } from "./timeline/name-matcher.ts";
import { marksView } from "./timeline/slider.ts";
import { type MarkSource, markSelector, marksBetween, timelineView } from "./timeline/view.ts";
import { agentDetail, agentRows } from "./views/agents.ts";
import { definitionView } from "./views/definition.ts";
import { findDeployers } from "./views/deployers.ts";
import { diagnoseByName } from "./views/diagnoses.ts";
import { drainPlan } from "./views/drains/plan.ts";
import { frameworkDetail, frameworkRows } from "./views/frameworks.ts";
import { jobDetail, jobRows } from "./views/jobs.ts";
import { maintenanceView } from "./views/maintenance.ts";
import { currentTime, mastersView } from "./views/masters.ts";
import { offerRows } from "./views/offers.ts";
import { orphansView } from "./views/orphans.ts";
import { overview } from "./views/overview.ts";
import { type ListQuery, paginate } from "./views/paginate.ts";
import { POOL_VIEWS } from "./views/pool/lists.ts";
import { problemsView } from "./views/problems.ts";
import {
  BUILT_IN_FRAMEWORKS,
  findPendingWorkload,
  formatResourceRequest,
  pendingView,
} from "./views/queue/pending.ts";
import { queueView } from "./views/queue/view.ts";
import { roleRows } from "./views/roles.ts";
import { searchObjects } from "./views/search.ts";
import { secretsView } from "./views/secrets.ts";
import { serviceDetail, serviceRows } from "./views/services.ts";
import { type TaskStatusFormatter, taskDetail, taskList, taskStatusList } from "./views/tasks.ts";
import { whyBrief } from "./views/why-brief.ts";
import { workloadTasks } from "./views/workload-tasks.ts";
import { parseRolePolicies, type RunWhatif } from "./whatif-request.ts";

export interface HistoryRequest {
  /** `tasks`, or `tasks/FRAMEWORK/TASK`. */
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  /** The user's read permissions. Absent if the user may see everything. */
  readonly reader?: Reader;
}

/** The methods of the history reader that the views use. */
type HistorySource = Pick<HistoryReader, "readState" | "span" | "now" | "events" | "slice"> & {
  readonly segments: Pick<HistoryReader["segments"], "missing">;
};

function withReadFilter(historyReader: HistoryReader, filter: ReadFilter): HistorySource {
  return {
    readState: (at, read) =>
      historyReader.readState(at, (view) => read({ ...view, state: filter.state(view.state) })),
    segments: historyReader.segments,
    span: () => historyReader.span(),
    now: () => historyReader.now(),
    events: (query) =>
      historyReader.events({
        ...query,
        isVisible: (event, wall) =>
          filter.at(wall).canViewEvent(event, historyReader.now().state) &&
          query.isVisible?.(event, wall) !== false,
      }),
    slice: (from, eventsMax) => historyReader.slice(from, eventsMax),
  };
}

export interface HistoryResponse<View = object> {
  /** The HTTP status code. */
  readonly status: number;
  /** The response body. A string is an error message. */
  readonly value: View | string;
  readonly errorCode?: string;
}

/** Injected functions for parsing, formatting and I/O, which belong to other layers. */
export interface HistoryDependencies extends TaskStatusFormatter {
  /** Returns milliseconds since the epoch, or NaN if the text is not a time. */
  readonly parseTime: (text: string) => number;
  /** Matches tasks by name or ID. */
  readonly matchTaskName: (name: string) => (task: Task) => boolean;
  readonly imageDigestOf: (task: Task) => string | undefined;
  readonly runWhatif: RunWhatif;
}

type RenderList = (
  state: ClusterState,
  query: ListQuery,
  inflate: Inflate,
  decoders: HistoryDependencies,
) => object;
type RenderDetail = (
  state: ClusterState,
  id: string,
  inflate: Inflate,
  decoders: Decoders,
  query: HistoryRequest["query"],
) => object | null;

const VIEWS = {
  overview,
  agents: (state, query) => paginate(agentRows(state), query),
  pools: (state, { only }) => ({ pools: poolInfos(state, currentTime(state, only?.now)) }),
  frameworks: (state, query) => paginate(frameworkRows(state), query),
  tasks: (state, query, _inflate, decoders) => taskList(state, query, decoders),
  "task-statuses": (state, query, _inflate, decoders) => taskStatusList(state, query, decoders),
  ...POOL_VIEWS,
  roles: (state, query) => paginate(roleRows(state), query),
  offers: (state, query) => paginate(offerRows(state), query),
  services: (state, query, inflate) => paginate(serviceRows(state, inflate), query),
  jobs: (state, query, inflate) => paginate(jobRows(state, inflate), query),
  diagnoses: (state, { search = "", only }, inflate) => ({
    diagnoses: diagnoseByName(
      state,
      search,
      inflate,
      only?.now === undefined ? undefined : currentTime(state, only.now),
    ),
  }),
  maintenance: maintenanceView,
  masters: (state, { only }) => mastersView(state, currentTime(state, only?.now)),
  // Without the client's time, a grace period would never end in an idle cluster.
  problems: (state, { only }, inflate) =>
    problemsView(state, currentTime(state, only?.now), inflate, Number(only?.now) > 0 ? undefined : 0),
  orphans: (state, _query, inflate) => orphansView(state, inflate),
  namespaces: (state) => ({ names: [...state.namespaces.keys()].sort() }),
  waiting: (state, { limit }, inflate) => pendingView(state, inflate, limit),
  find: (state, { search = "" }, inflate) => ({ found: searchObjects(state, search, inflate) }),
} satisfies Record<string, RenderList>;
/** Views of a single object, by ID. */
const DETAILS = {
  waiting: findPendingWorkload,
  agents: agentDetail,
  drain: drainPlan,
  frameworks: frameworkDetail,
  services: serviceDetail,
  jobs: (state, id, inflate, _decoders, query) => jobDetail(state, id, inflate, query.embed !== "taskCounts"),
  "workload-tasks": (state, id, _inflate, decoders, query) => workloadTasks(state, id, decoders, query),
} satisfies Record<string, RenderDetail>;

type AtPosition<View> = ReturnType<typeof positionFields> & NonNullable<View>;
type Value<Respond extends (...args: never[]) => unknown> = Awaited<ReturnType<Respond>>;
type Body<Respond extends (...args: never[]) => Promise<HistoryResponse>> = Exclude<
  Value<Respond>["value"],
  string
>;

/** The response of each view, by its path. That of `whatif` is declared in src/whatif. */
export type HistoryViews = { [Path in keyof typeof VIEWS]: AtPosition<ReturnType<(typeof VIEWS)[Path]>> } & {
  [Path in keyof typeof DETAILS as `${Path}/{id}`]: AtPosition<ReturnType<(typeof DETAILS)[Path]>>;
} & {
  "tasks/{framework}/{task}": AtPosition<Value<typeof taskDetail>>;
  "definitions/{id}": AtPosition<Value<typeof definitionView>>;
  queue: AtPosition<Value<typeof queueView>>;
  span: Value<typeof span>;
  secrets: Value<typeof secretsView>;
  regression: { regression: Value<typeof findRegression> };
  deployers: Body<typeof deployers>;
  marks: Body<typeof marks>;
  timeline: Body<typeof timeline>;
  "last-change": Body<typeof lastChange>;
  compare: Body<typeof compare>;
  events: Body<typeof events>;
  why: Body<typeof explainAt>;
  placement: Body<typeof placement>;
};

/** The views that read log entries or marks, even without `at`. */
const PAST_VIEWS: ReadonlySet<string> = new Set([
  "deployers",
  "events",
  "marks",
  "timeline",
  "last-change",
  "regression",
  "secrets",
  "compare",
  "span",
  "whatif",
]);
const VIEW_NAMES = [...Object.keys(VIEWS), ...PAST_VIEWS, "why", "queue", "placement"];
/** Every path that `handleHistoryRequest` serves. */
export const HISTORY_PATHS: readonly string[] = [
  ...VIEW_NAMES,
  ...Object.keys(DETAILS).map((view) => `${view}/{id}`),
  "definitions/{id}",
  "tasks/{framework}/{task}",
];
const POINT_IN_TIME_SYNTAX = "a log index or a time such as 2026-12-21T03:12:00Z";

/** Whether the request needs more than the current state. */
export function readsPast({ path, query }: HistoryRequest): boolean {
  return query.at !== undefined || PAST_VIEWS.has(splitPath(path)?.[0] ?? "");
}

export async function handleHistoryRequest(
  unfiltered: HistoryReader,
  { path, query, reader }: HistoryRequest,
  dependencies: HistoryDependencies,
  onProgress?: MarkSource["onProgress"],
): Promise<HistoryResponse> {
  const filter = createReadFilter(reader, query.namespace);
  const historyReader = filter === null ? unfiltered : withReadFilter(unfiltered, filter);
  const at = parsePointInTime(query.at, dependencies.parseTime);
  if (at === null) return { status: 400, value: `"at" must be ${POINT_IN_TIME_SYNTAX}` };
  const parts = splitPath(path);
  if (parts === null) return { status: 400, value: `Invalid percent-encoding in path "${path}"` };
  const [view = "", ...ids] = parts;
  const source = { reader: unfiltered, filter, onProgress };
  if (view === "deployers") return await deployers(source, query, dependencies);
  if (view === "span") return { status: 200, value: span(historyReader) };
  if (view === "marks") return await marks(source, query, dependencies);
  if (view === "timeline") return await timeline(source, at, query, dependencies);
  if (view === "last-change") return await lastChange(historyReader, source, at, query, dependencies);
  if (view === "regression") {
    if (!query.subject) return { status: 400, value: "Missing parameter: subject must name a workload" };
    const regression = await findRegression({ ...source, ...dependencies }, at, query.subject);
    return { status: 200, value: { regression } satisfies HistoryViews["regression"] };
  }
  if (view === "secrets") return { status: 200, value: await secretsView(source) };
  if (view === "compare") return await compare(historyReader, source, at, query, dependencies);
  if (view === "events") return await events(historyReader, query, dependencies);
  if (view === "why") return await explainAt(historyReader, at, query, dependencies);
  if (view === "placement") return await placement(historyReader, filter, at, query);
  if (view === "queue" && ids.length === 0) {
    const { now, ...list } = query;
    const timeOf = (state: ClusterState) => currentTime(state, at.kind === "wall" ? `${at.ms}` : now);
    return await renderAt(historyReader, at, ({ state }) =>
      queueView(state, timeOf(state), parseListQuery(list), dependencies.inflate),
    );
  }
  if (view === "whatif" && filter?.canViewAllWorkloads === false)
    return { status: 403, value: "whatif replays the whole cluster, and you may not view all of its tasks" };
  if (view === "whatif") return await whatifSince(historyReader, query, dependencies);
  if (view === "tasks" && ids.length === 2)
    return await renderAt(historyReader, at, ({ state }) =>
      taskDetail(state, ids[0] ?? "", ids[1] ?? "", dependencies),
    );
  if (view === "definitions" && ids.length === 1) {
    const isRedacted = (of: string) => filter?.isRedacted(of) === true;
    const subject = { id: ids[0] ?? "", version: query.version, isRedacted };
    return await renderAt(historyReader, at, ({ state }) =>
      definitionView(state, subject, dependencies.inflate),
    );
  }
  const detail = ids.length === 1 ? lookUp<RenderDetail>(DETAILS, view) : undefined;
  if (detail !== undefined)
    return await renderAt(historyReader, at, ({ state }) =>
      detail(state, ids[0] ?? "", dependencies.inflate, dependencies, query),
    );
  const render = ids.length === 0 ? lookUp<RenderList>(VIEWS, view) : undefined;
  if (render === undefined)
    return {
      status: 404,
      value: `Unknown view. Available views: ${VIEW_NAMES.join(", ")}`,
    };
  return await renderAt(historyReader, at, ({ state }) =>
    render(state, parseListQuery(query), dependencies.inflate, dependencies),
  );
}

function lookUp<Render>(views: Readonly<Record<string, Render>>, name: string): Render | undefined {
  return Object.hasOwn(views, name) ? views[name] : undefined;
}

async function placement(
  historyReader: HistorySource,
  filter: ReadFilter | null,
  at: PointInTime,
  { task = "" }: HistoryRequest["query"],
) {
  const demand = parsePlannedTask(task);
  if (!demand.ok) return { status: 400, value: `Invalid 'task': ${demand.error}` };
  if (filter?.canViewRole(demand.value.role ?? "*") === false)
    return { status: 403, value: "You may not view the task's role" };
  return await renderAt(historyReader, at, ({ state }) => ({
    reason:
      permanentReasonOf(state, { demand: demand.value }) ??
      closedReasonOf(state, { demand: demand.value }) ??
      null,
  }));
}

/** Returns null if the percent-encoding is invalid. */
function splitPath(path: string): readonly string[] | null {
  try {
    return path.split("/").map(decodeURIComponent);
  } catch {
    return null;
  }
}

async function renderAt<View extends object>(
  historyReader: HistorySource,
  at: PointInTime,
  render: (view: StateView) => View | null,
): Promise<HistoryResponse<AtPosition<View>>> {
  const result = await historyReader.readState(at, (view) => {
    const rendered = render(view);
    return rendered === null ? "none" : { ...positionFields(view), ...rendered };
  });
  if (result === null) return beforeStart(historyReader);
  return result === "none"
    ? { status: 404, value: "Not found at this point in time" }
    : { status: 200, value: result };
}

function beforeStart(historyReader: HistorySource): HistoryResponse<never> {
  const { first, wallMin } = historyReader.span().first;
  const start = `entry ${first}, ${formatTimestamp(wallMin)}`;
  const missing = historyReader.segments.missing().map((range) => `${range.first} to ${range.last}`);
  const gaps =
    missing.length === 0 ? "" : `, or needs entries that this master lacks (${missing.join(", ")})`;
  return {
    status: 404,
    value: `The requested time is before the start of the retained log (${start})${gaps}`,
  };
}

function positionFields({ state, index, isNow }: StateView) {
  return { index, time: state.wall, live: isNow };
}

/** Undefined or an empty string means now. Returns null for invalid input. */
export function parsePointInTime(
  text: string | undefined,
  parseTime: HistoryDependencies["parseTime"],
): PointInTime | null {
  if (text === undefined || text === "" || text === "now") return { kind: "now" };
  if (/^\d{1,12}$/.test(text)) return { kind: "index", index: Number(text) };
  const ms = /^\d{13}$/.test(text) ? Number(text) : parseTime(text);
  return Number.isNaN(ms) ? null : { kind: "wall", ms };
}

const LIST_PARAMS: ReadonlySet<string> = new Set([
  "at",
  "namespace",
  "search",
  "sort",
  "desc",
  "offset",
  "limit",
]);

/** Every other parameter is a filter on the field with that name. */
function parseListQuery(query: Readonly<Record<string, string>>): ListQuery {
  const only = Object.fromEntries(Object.entries(query).filter(([name]) => !LIST_PARAMS.has(name)));
  return {
    only,
    isDescending: query.desc === "true",
    offset: parseCount(query.offset, 0),
    ...(query.search === undefined ? {} : { search: query.search }),
    ...(query.sort === undefined ? {} : { sort: query.sort }),
    ...(query.limit === undefined ? {} : { limit: parseCount(query.limit, 0) }),
  };
}

function parseCount(text: string | undefined, fallback: number): number {
  return text !== undefined && /^\d{1,9}$/.test(text) ? Number(text) : fallback;
}

function span(historyReader: HistorySource) {
  const { first, last } = historyReader.span();
  return {
    first: { index: first.first, time: first.wallMin },
    last: { index: last.index, time: last.state.wall },
  };
}

/** A restricted reader gets the deployers of visible workloads with their usage. */
async function deployers(
  source: MarkSource,
  { to, workloads = "" }: HistoryRequest["query"],
  { parseTime }: HistoryDependencies,
) {
  if (source.filter !== null)
    return { status: 403, value: "deployers covers the whole cluster, and you may not view all of it" };
  const point = parsePointInTime(to, parseTime);
  if (point === null || point.kind === "index") return { status: 400, value: '"to" must be a time' };
  const until = point.kind === "wall" ? point.ms : Infinity;
  const all = marksBetween(source, { from: LOG_START, to: { ...LOG_END, wall: until } }, "summary");
  return { status: 200, value: { deployers: await findDeployers(all, workloads.split(",")) } };
}

async function marks(
  source: MarkSource,
  { from, to, limit, newest }: HistoryRequest["query"],
  { parseTime }: HistoryDependencies,
) {
  const wall = (text: string | undefined, fallback: number): number => {
    const point = parsePointInTime(text, parseTime);
    return point?.kind === "wall" ? point.ms : fallback;
  };
  const isNewest = newest === "true";
  const range = { from: isNewest ? 0 : wall(from, 0), to: wall(to, Infinity) };
  const count = parseCount(limit, MARKS_PER_RESPONSE_MAX);
  return { status: 200, value: await marksView(source, { ...range, limit: count, isNewest }) };
}

async function timeline(
  source: MarkSource,
  at: PointInTime,
  query: HistoryRequest["query"],
  { parseTime }: HistoryDependencies,
) {
  const from = parsePointInTime(query.from, parseTime);
  if (from === null) return { status: 400, value: `"from" must be ${POINT_IN_TIME_SYNTAX}` };
  const value = await timelineView(source, {
    from: { index: from.kind === "index" ? from.index : 0, wall: from.kind === "wall" ? from.ms : 0 },
    to: at.kind === "wall" ? at.ms : Infinity,
    before: Math.min(parseCount(query.before, Infinity), at.kind === "index" ? at.index : Infinity),
    search: query.search ?? "",
    isWholeWords: query.words === "true",
    isProblemsOnly: query.problems === "true",
    isChangesOnly: query.changes === "true",
    limit: parseCount(query.limit, ROWS_PER_RESPONSE_DEFAULT),
    later: parseCount(query.later, 0),
  });
  return { status: 200, value };
}

async function lastChange(
  historyReader: HistorySource,
  source: MarkSource,
  at: PointInTime,
  { subject = "" }: HistoryRequest["query"],
  { matchTaskName, inflate }: HistoryDependencies,
) {
  if (subject === "")
    return { status: 400, value: "Missing parameter: subject must name a workload or a task" };
  const found = await historyReader.readState(at, ({ state, index }) => ({
    index,
    matches: workloadMatcher(state, subject, matchTaskName(subject), inflate),
  }));
  if (found === null) return beforeStart(historyReader);
  const changes = await lastChanges(source, found.index, found.matches);
  return { status: 200, value: { changes, since: historyReader.span().first.wallMin } };
}

async function compare(
  historyReader: HistorySource,
  source: MarkSource,
  at: PointInTime,
  query: HistoryRequest["query"],
  { parseTime, inflate }: HistoryDependencies,
) {
  const from = parsePointInTime(query.from, parseTime);
  if (from === null || from.kind === "now")
    return { status: 400, value: `"from" must be ${POINT_IN_TIME_SYNTAX}` };
  const { filter } = source;
  const read = (point: PointInTime) =>
    historyReader.readState(point, (view) => ({
      position: positionFields(view),
      inventory: takeInventory(view.state, inflate, filter),
    }));
  const old = await read(from);
  const next = await read(at);
  if (old === null || next === null) return beforeStart(historyReader);
  const isRedacted = (path: string): boolean => filter?.isRedacted(path) === true;
  const period = {
    from: { ...LOG_START, index: old.position.index + 1 },
    to: { ...LOG_END, index: next.position.index },
  };
  const changes = await changesAmong(marksBetween(source, period, "marks"), markSelector(filter));
  const differences = compareInventories(old.inventory, next.inventory, isRedacted, undefined, changes);
  return { status: 200, value: { ...next.position, from: old.position, ...differences } };
}

/** Events about unused offers. They make up most of a busy cluster's log. */
const UNUSED_OFFER_EVENTS: ReadonlySet<Event["kind"]> = new Set([
  "OffersMade",
  "OffersDeclined",
  "OffersDiscarded",
  "OffersRescinded",
  "FiltersExpired",
] as const);
const NONE: typeof UNUSED_OFFER_EVENTS = new Set();

async function events(
  historyReader: HistorySource,
  query: HistoryRequest["query"],
  { parseTime, decodeStatus }: HistoryDependencies,
) {
  const [from, to] = [parsePointInTime(query.from, parseTime), parsePointInTime(query.to, parseTime)];
  if (from === null || to === null)
    return { status: 400, value: `"from" and "to" must be ${POINT_IN_TIME_SYNTAX}` };
  const start: PointInTime = from.kind === "now" ? { kind: "index", index: 0 } : from;
  const limit = parseCount(query.limit, EVENTS_PER_RESPONSE_MAX);
  const about = query.about?.trim() || null;
  const without = query.offers === "false" ? UNUSED_OFFER_EVENTS : NONE;
  const { state } = historyReader.now();
  const matches = nameMatcher(query.search ?? "");
  const result = await historyReader.events({
    from: start,
    to,
    about,
    without,
    limit,
    isVisible: (event) => matches === null || matches(eventSearchText(event, state)),
    summarize: (event) => summarizeEvent(withDecodedStatus(event, decodeStatus), state),
  });
  return { status: 200, value: result };
}

/** The number of reports in a brief response, if several objects have the same name. */
const BRIEF_SUBJECTS_MAX = 5;

async function explainAt(
  historyReader: HistorySource,
  at: PointInTime,
  { subject = "", needs, brief }: HistoryRequest["query"],
  dependencies: HistoryDependencies,
) {
  const requested = needs === undefined ? null : parseResources(needs);
  if (subject === "")
    return { status: 400, value: "Missing parameter: subject must name a framework, task or role" };
  if (requested?.ok === false) return { status: 400, value: `Invalid 'needs': ${requested.error}` };
  const result = await historyReader.readState(at, ({ state }) => {
    const elapsedMs = at.kind === "wall" ? Math.max(0, at.ms - state.wall) : 0;
    const now = (state.time + elapsedMs) as Millis;
    const resources = requested?.value ?? null;
    if (brief === "true") return briefReports(state, now, subject, resources, dependencies);
    const subjects = findSubjects(state, subject, dependencies.matchTaskName(subject));
    const diagnoses = diagnoseByName(state, subject, dependencies.inflate);
    // A service or a job that has never had a task is reported with its scheduler.
    const scheduler =
      subjects.length === 0 && diagnoses[0] !== undefined ? BUILT_IN_FRAMEWORKS[diagnoses[0].kind] : null;
    const reported = scheduler === null ? subjects : findSubjects(state, scheduler, () => false);
    const reports = reported.flatMap(
      (each) => why(state, now, each, resources, dependencies.decodeStatus) ?? [],
    );
    const rendered = reports.map((report) => {
      const readable = JSON.parse(
        whyJson(withRecordedKill(state, report, dependencies.inflate)),
      ) as Readable<WhyReport>;
      return { ...readable, text: formatWhyReport(readable) };
    });
    return withDiagnoses(rendered, diagnoses);
  });
  if (result === null) return beforeStart(historyReader);
  if (result.length > 0) return { status: 200, value: result };
  const hint = await historyReader.readState(at, ({ state }) => similarNameHint(state, subject));
  return {
    status: 404,
    value: `No service, job, framework, task or role named '${subject}' at this point in time${hint ?? ""}`,
  };
}

/** For a service or job, the diagnosis replaces the text of its task reports. Their other fields are unchanged. */
function withDiagnoses(
  reports: readonly Readable<WhyReport>[],
  diagnoses: ReturnType<typeof diagnoseByName>,
) {
  if (diagnoses.length === 0) return reports;
  const isBuiltIn = ({ framework }: Readable<WhyReport>) =>
    Object.values<string>(BUILT_IN_FRAMEWORKS).includes(framework.name);
  const [first, ...own] = reports.filter(isBuiltIn);
  return [
    { ...first, diagnoses, text: diagnoses.flatMap(reportLines) },
    ...own.map((report) => ({ ...report, text: [] })),
    ...reports.filter((report) => !isBuiltIn(report)),
  ];
}

/** For a pending service or job, reports on its scheduler framework and sets `of` to the workload's name. */
function briefReports(
  state: ClusterState,
  now: Millis,
  name: string,
  requested: Resources | null,
  dependencies: HistoryDependencies,
) {
  const briefs = (subject: string, needs: Resources | null) =>
    findSubjects(state, subject, dependencies.matchTaskName(subject))
      .slice(0, BRIEF_SUBJECTS_MAX)
      .flatMap((each) => whyBrief(state, now, each, needs, dependencies.decodeStatus) ?? []);
  const workload = findPendingWorkload(state, name, dependencies.inflate);
  if (workload === null) return briefs(name, requested);
  const own = parseResources(formatResourceRequest(workload.needs));
  return briefs(workload.frameworkId, requested ?? (own.ok ? own.value : null)).map((each) => ({
    ...each,
    of: name,
  }));
}

/** The default length of the simulated period. */
const WHATIF_MS = 3_600_000;

async function whatifSince(
  historyReader: HistorySource,
  { from, weights, quotas, preemption }: HistoryRequest["query"],
  { parseTime, runWhatif }: HistoryDependencies,
): Promise<HistoryResponse> {
  const policy = parseRolePolicies(weights, quotas, preemption);
  if (!policy.ok) return { status: 400, value: policy.error };
  const requestedStart = parsePointInTime(from, parseTime);
  if (requestedStart === null) return { status: 400, value: `"from" must be ${POINT_IN_TIME_SYNTAX}` };
  const start = requestedStart.kind === "now" ? hourAgo(historyReader) : requestedStart;
  const part = await historyReader.slice(start, WHATIF_EVENTS_MAX);
  if (part === null) return beforeStart(historyReader);
  const view = await runWhatif(part, policy.value);
  return view.ok ? { status: 200, value: view.value } : { status: 400, value: view.error };
}

/** Returns one hour ago, or the start of the log if that is later. */
function hourAgo(historyReader: HistorySource): PointInTime {
  const { first, last } = historyReader.span();
  const ms = last.state.wall - WHATIF_MS;
  return ms > first.wallMin ? { kind: "wall", ms } : { kind: "index", index: first.first };
}
