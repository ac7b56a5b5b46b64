// Handles requests to the history API: routes each path to a view of the cluster at a point in time.

import { parse, type Resources } from "../allocator/index.ts";
import { reportLines } from "../frameworks/diagnosis/text.ts";
import type { Millis } from "../kernel/ids.ts";
import type { Event } from "../state/events.ts";
import type { ClusterState, Task } from "../state/model.ts";
import { type Reader, ReadFilter } from "../state/read-filter.ts";
import { findSubjects, type Readable, type WhyReport, why, whyJson } from "../state/why.ts";
import type { Historian, Moment, Sight } from "./historian.ts";
import { EVENTS_ANSWERED_MAX, MARKS_ANSWERED_MAX, WHATIF_EVENTS_MAX } from "./limits.ts";
import type { Mark } from "./marks.ts";
import { agentDetail, agentRows } from "./views/agents.ts";
import { diagnosesOf } from "./views/diagnoses.ts";
import { find } from "./views/find.ts";
import { frameworkDetail, frameworkRows } from "./views/frameworks.ts";
import { jobDetail, jobRows } from "./views/jobs.ts";
import type { Inflate } from "./views/kept.ts";
import { maintenanceView } from "./views/maintenance.ts";
import { offerRows } from "./views/offers.ts";
import { overview } from "./views/overview.ts";
import { roleRows } from "./views/roles.ts";
import { type ListQuery, listed } from "./views/rows.ts";
import { serviceDetail, serviceRows } from "./views/services.ts";
import { taskDetail, taskList } from "./views/tasks.ts";
import { KEEPERS, keptWaiter, needsText, waitingView } from "./views/waiting.ts";
import { readRules, whatifView } from "./whatif.ts";
import { type AgentText, whyBrief } from "./why-brief.ts";

export interface Question {
  /** `tasks`, or `tasks/FRAMEWORK/TASK`. */
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  /** The user's read permissions. Absent if the user may see everything. */
  readonly reader?: Reader;
}

/** The methods of the history reader that the views use. */
type Past = Pick<Historian, "look" | "span" | "marks" | "newestMarks" | "events" | "part">;

function filtered(historian: Historian, filter: ReadFilter): Past {
  const seen = (all: readonly Mark[]): readonly Mark[] => all.filter((mark) => filter.seesMark(mark));
  return {
    look: (at, look) => historian.look(at, (sight) => look({ ...sight, state: filter.state(sight.state) })),
    span: () => historian.span(),
    marks: async (from, to, count) => seen(await historian.marks(from, to, count)),
    newestMarks: async (to, count) => seen(await historian.newestMarks(to, count)),
    events: (query) =>
      historian.events({ ...query, isSeen: (event) => filter.seesEvent(event, historian.now().state) }),
    part: (from, eventsMax) => historian.part(from, eventsMax),
  };
}

export interface Answer {
  /** The HTTP status code. */
  readonly status: number;
  /** The response body. A string is an error message. */
  readonly value: object | string;
}

/** Injected functions for parsing, formatting and I/O, which belong to other layers. */
export interface Words {
  /** Returns milliseconds since the epoch, or NaN if the text is not a time. */
  readonly readTime: (text: string) => number;
  /** Matches tasks by name or ID. */
  readonly namesTask: (name: string) => (task: Task) => boolean;
  /** Formats a report as lines of text. */
  readonly whyText: (report: Readable<WhyReport>) => readonly string[];
  readonly whyAgentText: AgentText;
  readonly inflate: Inflate;
  /** Yields to the event loop. */
  readonly rest: () => Promise<void>;
}

const VIEWS: Readonly<Record<string, (state: ClusterState, query: ListQuery, inflate: Inflate) => object>> = {
  overview,
  agents: (state, query) => listed(agentRows(state), query),
  frameworks: (state, query) => listed(frameworkRows(state), query),
  tasks: taskList,
  roles: (state, query) => listed(roleRows(state), query),
  offers: (state, query) => listed(offerRows(state), query),
  services: (state, query, inflate) => listed(serviceRows(state, inflate), query),
  jobs: (state, query, inflate) => listed(jobRows(state, inflate), query),
  diagnoses: (state, { search = "" }, inflate) => ({ diagnoses: diagnosesOf(state, search, inflate) }),
  maintenance: maintenanceView,
  waiting: (state, _query, inflate) => waitingView(state, inflate),
  find: (state, { search = "" }, inflate) => ({ found: find(state, search, inflate) }),
};
/** Views of a single object, by ID. */
const DETAILS: Readonly<
  Record<string, (state: ClusterState, id: string, inflate: Inflate) => object | null>
> = {
  waiting: keptWaiter,
  agents: agentDetail,
  frameworks: frameworkDetail,
  services: serviceDetail,
  jobs: jobDetail,
};
const MOMENTS = "a log index or a time such as 2026-12-21T03:12:00Z";

export async function answer(
  whole: Historian,
  { path, query, reader }: Question,
  words: Words,
): Promise<Answer> {
  const filter = reader === undefined ? null : new ReadFilter(reader);
  const historian = filter === null ? whole : filtered(whole, filter);
  const at = momentOf(query.at, words.readTime);
  if (at === null) return { status: 400, value: `"at" must be ${MOMENTS}` };
  const parts = partsOf(path);
  if (parts === null) return { status: 400, value: `Invalid percent-encoding in path "${path}"` };
  const [view = "", ...ids] = parts;
  if (view === "span") return { status: 200, value: span(historian) };
  if (view === "marks") return { status: 200, value: await marks(historian, query, words) };
  if (view === "events") return await events(historian, query, words);
  if (view === "why") return await whyAt(historian, at, query, words);
  if (view === "whatif" && filter?.seesAllWork === false)
    return { status: 403, value: "whatif replays the whole cluster, and you may not view all of its tasks" };
  if (view === "whatif") return await whatifSince(historian, query, words);
  if (view === "tasks" && ids.length === 2)
    return await seen(historian, at, ({ state }) => taskDetail(state, ids[0] ?? "", ids[1] ?? ""));
  const detail = ids.length === 1 && Object.hasOwn(DETAILS, view) ? DETAILS[view] : undefined;
  if (detail !== undefined)
    return await seen(historian, at, ({ state }) => detail(state, ids[0] ?? "", words.inflate));
  const show = ids.length === 0 && Object.hasOwn(VIEWS, view) ? VIEWS[view] : undefined;
  if (show === undefined)
    return {
      status: 404,
      value: `Unknown view. Available views: ${[...Object.keys(VIEWS), "events", "marks", "span", "whatif", "why"].join(", ")}`,
    };
  return await seen(historian, at, ({ state }) => show(state, listQueryOf(query), words.inflate));
}

/** Returns null if the percent-encoding is invalid. */
function partsOf(path: string): readonly string[] | null {
  try {
    return path.split("/").map(decodeURIComponent);
  } catch {
    return null;
  }
}

async function seen(historian: Past, at: Moment, show: (sight: Sight) => object | null): Promise<Answer> {
  const found = await historian.look(at, (sight) => {
    const shown = show(sight);
    return shown === null ? "none" : { ...momentOfSight(sight), ...shown };
  });
  if (found === null)
    return { status: 404, value: "The requested time is before the start of the retained log" };
  return found === "none"
    ? { status: 404, value: "Not found at this point in time" }
    : { status: 200, value: found };
}

function momentOfSight({ state, index, isNow }: Sight) {
  return { index, time: state.wall, live: isNow };
}

/** Undefined or an empty string means now. Returns null for invalid input. */
export function momentOf(text: string | undefined, readTime: Words["readTime"]): Moment | null {
  if (text === undefined || text === "" || text === "now") return { kind: "now" };
  if (/^\d{1,12}$/.test(text)) return { kind: "index", index: Number(text) };
  const ms = /^\d{13}$/.test(text) ? Number(text) : readTime(text);
  return Number.isNaN(ms) ? null : { kind: "wall", ms };
}

const OF_LISTS: ReadonlySet<string> = new Set(["at", "search", "sort", "desc", "offset", "limit"]);

/** Every other parameter is a filter on the field with that name. */
function listQueryOf(query: Readonly<Record<string, string>>): ListQuery {
  const only = Object.fromEntries(Object.entries(query).filter(([name]) => !OF_LISTS.has(name)));
  return {
    only,
    isDescending: query.desc === "true",
    offset: countOf(query.offset, 0),
    ...(query.search === undefined ? {} : { search: query.search }),
    ...(query.sort === undefined ? {} : { sort: query.sort }),
    ...(query.limit === undefined ? {} : { limit: countOf(query.limit, 0) }),
  };
}

function countOf(text: string | undefined, otherwise: number): number {
  return text !== undefined && /^\d{1,9}$/.test(text) ? Number(text) : otherwise;
}

function span(historian: Past): object {
  const { first, last } = historian.span();
  return {
    first: { index: first.first, time: first.wallMin },
    last: { index: last.index, time: last.state.wall },
  };
}

async function marks(
  historian: Past,
  { from, to, limit, newest }: Question["query"],
  { readTime }: Words,
): Promise<object> {
  const wall = (text: string | undefined, otherwise: number): number => {
    const moment = momentOf(text, readTime);
    return moment?.kind === "wall" ? moment.ms : otherwise;
  };
  const count = countOf(limit, MARKS_ANSWERED_MAX);
  const until = wall(to, Number.MAX_SAFE_INTEGER);
  const isSpread = newest !== "true";
  return {
    marks: await (isSpread
      ? historian.marks(wall(from, 0), until, count)
      : historian.newestMarks(until, count)),
  };
}

/** Events about unused offers. They make up most of a busy cluster's log. */
const IDLE_OFFERS: ReadonlySet<Event["kind"]> = new Set([
  "OffersMade",
  "OffersDeclined",
  "OffersDiscarded",
  "OffersRescinded",
  "FiltersExpired",
] as const);
const NONE: typeof IDLE_OFFERS = new Set();

async function events(historian: Past, query: Question["query"], { readTime }: Words): Promise<Answer> {
  const [from, to] = [momentOf(query.from, readTime), momentOf(query.to, readTime)];
  if (from === null || to === null) return { status: 400, value: `"from" and "to" must be ${MOMENTS}` };
  const start: Moment = from.kind === "now" ? { kind: "index", index: 0 } : from;
  const limit = countOf(query.limit, EVENTS_ANSWERED_MAX);
  const about = query.about?.trim() || null;
  const without = query.offers === "false" ? IDLE_OFFERS : NONE;
  const found = await historian.events({ from: start, to, about, without, limit });
  return { status: 200, value: found };
}

/** The number of reports in a brief response, if several objects have the same name. */
const BRIEF_SUBJECTS_MAX = 5;

async function whyAt(
  historian: Past,
  at: Moment,
  { subject = "", needs, brief }: Question["query"],
  words: Words,
): Promise<Answer> {
  const wanted = needs === undefined ? null : parse(needs);
  if (subject === "")
    return { status: 400, value: "Missing parameter: subject must name a framework, task or role" };
  if (wanted?.ok === false) return { status: 400, value: `Invalid 'needs': ${wanted.error}` };
  const found = await historian.look(at, ({ state }) => {
    const past = at.kind === "wall" ? Math.max(0, at.ms - state.wall) : 0;
    const now = (state.time + past) as Millis;
    const resources = wanted?.value ?? null;
    if (brief === "true") return briefsOn(state, now, subject, resources, words);
    const subjects = findSubjects(state, subject, words.namesTask(subject));
    const diagnoses = diagnosesOf(state, subject, words.inflate);
    // A service or a job that has never had a task is reported with its scheduler.
    const scheduler = subjects.length === 0 && diagnoses[0] !== undefined ? KEEPERS[diagnoses[0].kind] : null;
    const reported = scheduler === null ? subjects : findSubjects(state, scheduler, () => false);
    const reports = reported.flatMap((each) => why(state, now, each, resources) ?? []);
    const shown = reports.map((report) => {
      const readable = JSON.parse(whyJson(report)) as Readable<WhyReport>;
      return { ...readable, text: words.whyText(readable) };
    });
    return withDiagnoses(shown, diagnoses);
  });
  if (found === null)
    return { status: 404, value: "The requested time is before the start of the retained log" };
  return found.length === 0
    ? { status: 404, value: `No framework, task or role named '${subject}' at this point in time` }
    : { status: 200, value: found };
}

/** For a service or job, the diagnosis replaces the text of its task reports. Their other fields are unchanged. */
function withDiagnoses(reports: readonly Readable<WhyReport>[], diagnoses: ReturnType<typeof diagnosesOf>) {
  if (diagnoses.length === 0) return reports;
  const isOwn = ({ framework }: Readable<WhyReport>) =>
    Object.values<string>(KEEPERS).includes(framework.name);
  const [first, ...own] = reports.filter(isOwn);
  return [
    { ...first, diagnoses, text: diagnoses.flatMap(reportLines) },
    ...own.map((report) => ({ ...report, text: [] })),
    ...reports.filter((report) => !isOwn(report)),
  ];
}

/** For a pending service or job, reports on its scheduler framework and sets `of` to the workload's name. */
function briefsOn(
  state: ClusterState,
  now: Millis,
  name: string,
  wanted: Resources | null,
  words: Words,
): readonly object[] {
  const briefs = (subject: string, needs: Resources | null) =>
    findSubjects(state, subject, words.namesTask(subject))
      .slice(0, BRIEF_SUBJECTS_MAX)
      .flatMap((each) => whyBrief(state, now, each, needs, words.whyAgentText) ?? []);
  const waiter = keptWaiter(state, name, words.inflate);
  if (waiter === null) return briefs(name, wanted);
  const own = parse(needsText(waiter.needs));
  return briefs(waiter.frameworkId, wanted ?? (own.ok ? own.value : null)).map((each) => ({
    ...each,
    of: name,
  }));
}

/** The default length of the simulated period. */
const WHATIF_MS = 3_600_000;

async function whatifSince(
  historian: Past,
  { from, weights, quotas }: Question["query"],
  { readTime, rest }: Words,
): Promise<Answer> {
  const rules = readRules(weights, quotas);
  if (!rules.ok) return { status: 400, value: rules.error };
  const given = momentOf(from, readTime);
  if (given === null) return { status: 400, value: `"from" must be ${MOMENTS}` };
  const start = given.kind === "now" ? hourAgo(historian) : given;
  const part = await historian.part(start, WHATIF_EVENTS_MAX);
  if (part === null)
    return { status: 404, value: "The requested time is before the start of the retained log" };
  const view = await whatifView(part, rules.value, rest);
  return view.ok ? { status: 200, value: view.value } : { status: 400, value: view.error };
}

/** Returns one hour ago, or the start of the log if that is later. */
function hourAgo(historian: Past): Moment {
  const { first, last } = historian.span();
  const ms = last.state.wall - WHATIF_MS;
  return ms > first.wallMin ? { kind: "wall", ms } : { kind: "index", index: first.first };
}
