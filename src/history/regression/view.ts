// The `regression` view: what differs between the last instance of a workload that worked and the first that failed,
// and what else its team changed shortly before. It states facts, and calls none of them the cause.

import { isFailure } from "../../explain/causes/model.ts";
import type { Inflate } from "../../explain/stores/store-records.ts";
import { diffFields, type FieldChange } from "../../frameworks/shared/definitions/diff-fields.ts";
import { pathOfJob } from "../../kernel/built-in/task-ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import type { HistoryReader, PointInTime } from "../history-reader.ts";
import { NEARBY_CHANGES_MAX, NEARBY_CHANGES_MS, REGRESSION_CANDIDATES_MAX } from "../limits.ts";
import { LOG_END } from "../segments.ts";
import { definitionChange } from "../timeline/definition-change.ts";
import { foldMarks } from "../timeline/fold.ts";
import type { Mark } from "../timeline/model.ts";
import {
  type MarkSource,
  markSelector,
  marksBetween,
  toDetailedLine,
  toLine,
  visibleFields,
} from "../timeline/view.ts";
import { diagnoseByName } from "../views/diagnoses.ts";
import { type Facts, readFacts, teamOf } from "./facts.ts";
import {
  type Failure,
  findSeries,
  firstFailure,
  isSameWorkload,
  type Launch,
  mayHaveWorked,
  passesChecks,
  runsOutgoingVersion,
  type Series,
  tasksOf,
  toLaunch,
  uptimeOf,
  type Workload,
} from "./failures.ts";

export type Regression = Awaited<ReturnType<typeof compare>>;

interface Source extends MarkSource {
  readonly reader: HistoryReader;
  readonly inflate: Inflate;
  readonly imageDigestOf: (task: Task) => string | undefined;
}

interface Search extends Source {
  readonly workload: Workload;
}

interface Side extends Facts {
  readonly launchedAt: number;
  readonly agentId: string | undefined;
  /** The history lacks the launch, so the facts are those of a later time. */
  readonly isLate: boolean;
}

/** Returns null unless the workload is failing, and the history has a task of it that worked. */
export async function findRegression(
  source: Source,
  at: PointInTime,
  name: string,
): Promise<Regression | null> {
  const now = await read(source, at, (state, index) => {
    const workload = failingWorkload(state, name, source.inflate);
    if (workload === undefined) return null;
    const search = { ...source, workload };
    const latest = workload.type === "container" ? tasksOf(state, workload)[0]?.id : undefined;
    return { search, index, latest, launches: workload.type === "job" ? [] : launchesIn(state, search) };
  });
  if (now === null) return null;
  const { search, latest } = now;
  const series = await findSeries(source, now.index, search.workload);
  const failedIds = new Set(series.failures.map(({ failed }) => failed.taskId));
  const onset = await firstFailure(
    series.failures,
    now.launches.filter(({ taskId }) => !failedIds.has(taskId)),
    async (taskId, ms) =>
      search.workload.type === "service" &&
      (await read(search, { kind: "wall", ms }, (state) =>
        runsOutgoingVersion(state, taskId, search.inflate),
      )) === true,
  );
  // A container also has a diagnosis after a clean exit.
  if (onset === undefined || (latest !== undefined && !failedIds.has(latest))) return null;
  const { first, hadWorked } = onset;
  const failed = await readSide(search, first.failed.taskId, first);
  const [before, after] = hadWorked
    ? [failed, await readSide(search, first.failed.taskId, first, "mark")]
    : [await lastWorking(search, first, series), failed];
  return before && after && (await compare(search, onset, before, after));
}

function read<Value>(
  { reader, filter }: Source,
  at: PointInTime,
  use: (state: ClusterState, index: number) => Value,
) {
  return reader.readState(at, ({ state, index }) => use(filter?.state(state) ?? state, index), {
    isBrowsing: false,
  });
}

function pointBefore({ index }: Mark): PointInTime {
  return { kind: "index", index: index - 1 };
}

function failingWorkload(state: ClusterState, name: string, inflate: Inflate): Workload | undefined {
  const found = diagnoseByName(state, name, inflate).find(
    ({ causes, run }) => run === undefined && causes.some(isFailure),
  );
  return (
    found && { type: found.kind, name: (found.kind === "job" ? pathOfJob(found.name) : found.name).slice(1) }
  );
}

function launchesIn(state: ClusterState, { workload, inflate }: Search): readonly Launch[] {
  return tasksOf(state, workload)
    .filter((task) => mayHaveWorked(state, workload, task, inflate))
    .map((task) => toLaunch(task, state.wall));
}

async function lastWorking(search: Search, first: Failure, { failures, previous }: Series) {
  // An old instance that crashed later had still worked.
  const failedIds = new Set(
    failures.flatMap((each) =>
      uptimeOf(each) > 2 * uptimeOf(first) && each.index > first.index ? [] : each.failed.taskId,
    ),
  );
  const { workload, inflate } = search;
  // A task that was launched with the failed one may only have been stopped before it could fail.
  const isProven = ({ taskId, uptimeMs }: Launch) =>
    !failedIds.has(taskId) && (workload.type === "job" || uptimeMs > 2 * uptimeOf(first));
  // A task that succeeded in the failed run says nothing about what has changed.
  for (const mark of workload.type === "job" ? [previous] : [first, previous]) {
    if (mark === undefined) continue;
    const launches = (await read(search, pointBefore(mark), (state) => launchesIn(state, search))) ?? [];
    for (const { taskId, launchedAt, uptimeMs, hasEnded } of launches
      .filter(isProven)
      .slice(0, REGRESSION_CANDIDATES_MAX)) {
      const end = { kind: "wall", ms: launchedAt + uptimeMs - 1 } as const;
      const needsCheck = hasEnded && workload.type === "service";
      if (!needsCheck || (await read(search, end, (state) => passesChecks(state, taskId, inflate))))
        return await readSide(search, taskId, mark);
    }
  }
  return null;
}

/** @param known the state before this mark has the task, with the image digest that it reported after its launch */
async function readSide(
  search: Search,
  taskId: string,
  known: Mark,
  time: "launch" | "mark" = "launch",
): Promise<Side | null> {
  const sideAt = (point: PointInTime) =>
    read(search, point, (state) => {
      const task = tasksOf(state, search.workload).find(({ id }) => id === taskId);
      const facts = readFacts(state, {
        ...search,
        filter: search.filter?.at(state.wall) ?? null,
        taskId,
        task,
      });
      const digest = task && search.imageDigestOf(task);
      return { ...facts, digest, agentId: task?.agentId, launchedAt: task?.launchedAt ?? known.wall };
    });
  const latest = await sideAt(pointBefore(known));
  if (latest === null) return null;
  const exact =
    time === "mark" || latest.agentId === undefined
      ? latest
      : await sideAt({ kind: "wall", ms: latest.launchedAt });
  const found = exact ?? (await sideAt({ kind: "index", index: search.reader.span().first.first }));
  const side = found !== null && found.agentId === latest.agentId ? found : latest;
  const others = new Map(side.others);
  if (latest.digest !== undefined) others.set("image digest", { value: latest.digest });
  return { ...side, others, isLate: side !== exact };
}

async function compare(
  search: Search,
  { first, hadWorked }: { first: Failure; hadWorked: boolean },
  before: Side,
  after: Side,
) {
  const { workload, filter } = search;
  const until = hadWorked ? first.wall : after.launchedAt;
  const changes = await marksSince(
    search,
    before.launchedAt,
    first,
    "summary",
    ({ change, wall }) => change !== undefined && wall <= until,
  );
  const { fields = [], unlisted = 0 } = definitionChange(before.definition, after.definition);
  const own = changes.filter(({ subject }) => isSameWorkload(subject, workload));
  // The agent is last, because it differs after most restarts.
  const differences = [
    ...otherDifferences(before, after, [...(await secretWrites(search, first, before, after)), ...changes]),
    ...visibleFields(fields, filter?.at(first.wall).isRedacted(`/${workload.name}`) === true).map((each) => ({
      ...each,
      mark: own.find(({ change }) =>
        change?.fields?.some(({ field }) => field.replace(/^run\./, "") === each.field),
      ),
    })),
  ].sort((a, b) => Number(a.field.startsWith("agent")) - Number(b.field.startsWith("agent")));
  const isListed = ({ index, subject }: Mark) =>
    differences.some(({ mark }) => mark?.index === index && mark.subject.id === subject.id);
  const isNearby = (mark: Mark) =>
    isTeamChange(mark, workload, [before.agentId, after.agentId]) && !isListed(mark);
  // Ignore changes from before the last good launch, because that instance has survived them.
  const since = Math.max(before.launchedAt, first.wall - NEARBY_CHANGES_MS);
  const nearby = foldMarks(await marksSince(search, since, first, "marks", isNearby));
  return {
    firstFailure: toLine(first),
    /** Of the last instance that worked. */
    launchedAt: before.launchedAt,
    /** That instance is the one that failed, and the differences are those between its launch and its failure. */
    isSameInstance: hadWorked,
    differences: differences.map(({ mark, ...each }) => ({
      ...each,
      change: mark === undefined ? null : toLine(mark),
    })),
    /** Newest first. */
    candidates: nearby.slice(0, NEARBY_CHANGES_MAX).map(toDetailedLine),
    /** What the comparison leaves out. */
    notes: [
      unlisted > 0 && `The definitions differ in ${formatCount(unlisted, "more field")}.`,
      nearby.length > NEARBY_CHANGES_MAX && "Only the latest of the other changes are listed.",
      !(before.definition && after.definition) && "The history lacks one of the definitions.",
      before.isLate &&
        "The history lacks the earlier launch, so older changes to secrets, volumes and the policy are unknown.",
      after.hasHiddenSecrets && "Secrets that you may not view are not compared.",
    ].filter((each) => each !== false),
  };
}

/** A pinned version may have been set long before the last good launch. Its mark has the same text as its fact. */
async function secretWrites(
  search: Search,
  first: Mark,
  before: Facts,
  after: Facts,
): Promise<readonly Mark[]> {
  const differing = [...after.others].filter(
    ([name, { value, subject }]) =>
      subject?.startsWith("secret ") && (before.others.get(name)?.value ?? value) !== value,
  );
  if (differing.length === 0) return [];
  return await marksSince(search, 0, first, "summary", ({ subject: { type, id }, detail }) =>
    differing.some(([, { value, subject }]) => subject === `${type} ${id}` && value === detail),
  );
}

/** What only one side uses shows in the definition. */
function otherDifferences(before: Facts, after: Facts, changes: readonly Mark[]) {
  return [...after.others].flatMap(
    ([name, { value, subject }]): readonly (FieldChange & { mark: Mark | undefined })[] => {
      const old = before.others.get(name);
      if (old === undefined) return [];
      const marks = changes.filter(({ subject: { type, id } }) => `${type} ${id}` === subject);
      const fields = diffFields({ [name]: old.value }, { [name]: value }, (file) => file);
      // Of several changes to an object, the marks do not say which one changed the field.
      return fields.map((each) => ({
        ...each,
        mark: marks.length === 1 || each.field === name ? marks[0] : undefined,
      }));
    },
  );
}

/** Newest first. */
async function marksSince(
  source: Source,
  wall: number,
  { index }: Mark,
  part: "marks" | "summary",
  isWanted: (mark: Mark) => boolean,
) {
  const select = markSelector(source.filter);
  const found: Mark[] = [];
  for await (const marks of marksBetween(
    source,
    { from: { index: 0, wall }, to: { ...LOG_END, index } },
    part,
  ))
    pushAll(found, select(marks.filter(isWanted)));
  return found;
}

function isTeamChange(mark: Mark, workload: Workload, agentIds: readonly (string | undefined)[]): boolean {
  const { subject, change, kind, by, names = [] } = mark;
  const team = teamOf(workload.name);
  if (subject.type === "agent") return by !== undefined && agentIds.includes(subject.id);
  // A user's run of a job, such as a migration, counts as a change.
  const isChange = change !== undefined || kind === "order" || (kind === "job" && by !== undefined);
  if (!isChange || isSameWorkload(subject, workload) || subject.type === "cluster") return false;
  if (subject.type === "image") return (names[0] ?? "") === team;
  if (subject.type === "namespace") return subject.id === team && change !== undefined;
  if (subject.type === "role") return subject.id === team;
  return teamOf(subject.type === "secret" || subject.type === "volume" ? subject.id : subject.name) === team;
}
