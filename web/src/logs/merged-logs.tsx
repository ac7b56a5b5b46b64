// The output of all current and previous tasks of a service or job, in order of time.

import { useQueries } from "@tanstack/react-query";
import { memo, useDeferredValue, useLayoutEffect, useRef, useState } from "react";
import { useView } from "../api/history.ts";
import { Link } from "../components/link.tsx";
import { Loading } from "../components/status.tsx";
import { formatCount, formatDateTime, formatNumber, formatState, formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { LineText } from "../task/file-view.tsx";
import { toSearchText } from "../task/line-search.ts";
import { shortTaskId } from "../task/task-state.tsx";
import { useTimeZone } from "../time-zone.ts";
import { LINES_SHOWN_MAX, TAIL_LINES } from "./limits.ts";
import { outputQuery } from "./read-output.ts";
import { TaskLink } from "./task-link.tsx";
import { type OutputLine, STREAMS, type Stream } from "./task-output.ts";
import { useWorkloadTasks, type WorkloadTask } from "./workload-tasks.ts";
import "./logs.css";

interface Entry {
  readonly task: WorkloadTask;
  readonly time: number;
  /** Null for the task's termination. */
  readonly line: OutputLine | null;
}

/** Within this distance, the log counts as scrolled to its end. */
const END_PIXELS = 24;
/** The URL's parameters that narrow the tasks of a job. */
const SELECTORS = ["run", "index", "failed"];

/** @param id a job ID, or a service ID, which starts with a slash */
export function MergedLogs({ id }: { readonly id: string }) {
  const { query } = useUiLocation();
  const selection = Object.fromEntries(Object.entries(query).filter(([name]) => SELECTORS.includes(name)));
  const { data, error, until } = useWorkloadTasks(id, selection);
  const diagnoses = useView("diagnoses", { search: id }).data?.diagnoses;
  const [stream, setStream] = useState(STREAMS.find((name) => name === query.stream) ?? null);
  const [search, setSearch] = useState("");
  const [isFollowing, setIsFollowing] = useState(true);
  const term = useDeferredValue(search.trim().toLowerCase());
  const tasks = data?.tasks ?? [];
  const results = useQueries({
    queries: tasks.map((task) =>
      // The output of a task that had ended is the same at every later time, so moving the slider does not reload it.
      outputQuery(
        task,
        { stream, tail: TAIL_LINES, until: task.endedAt === null ? until : null },
        isFollowing,
      ),
    ),
  });
  if (data === null) return <Loading error={error} />;
  const entries = tasks
    .flatMap((task, i) => entriesOf(task, results[i]?.data?.output.lines ?? [], term))
    .sort((a, b) => a.time - b.time);
  const isLoading = results.some(({ isPending }) => isPending);
  return (
    <div className="merged-logs">
      <div className="file-tools">
        <StreamFilter stream={stream} onChange={setStream} />
        <input
          type="search"
          aria-label="Search the logs"
          placeholder="Search"
          value={search}
          onChange={({ target }) => setSearch(target.value)}
        />
        <span role="status">{term !== "" && formatCount(entries.length, "matching line")}</span>
        {until === null ? (
          <label>
            <input
              type="checkbox"
              checked={isFollowing}
              onChange={({ target }) => setIsFollowing(target.checked)}
            />{" "}
            Follow
          </label>
        ) : (
          <time>Until {formatDateTime(until)}</time>
        )}
      </div>
      <Selection {...selection} />
      <Unavailable tasks={tasks} errors={results.map((result) => result.error?.message)} />
      <Entries
        entries={entries.slice(-LINES_SHOWN_MAX)}
        canaries={diagnoses?.[0]?.canaries?.instances ?? []}
        term={term}
        isFollowing={isFollowing}
        onScrolled={setIsFollowing}
        emptyMessage={isLoading ? "Loading…" : term === "" ? "No output." : "No line matches."}
      />
      <p className="muted">
        The last {formatNumber(TAIL_LINES)} lines per stream of{" "}
        {data.total > tasks.length && `${id.startsWith("/") ? "the newest " : ""}${tasks.length} of `}
        {formatCount(data.total, "task")}
        {entries.length > LINES_SHOWN_MAX &&
          `, of which the newest ${formatNumber(LINES_SHOWN_MAX)} are shown`}
        . A task's page has all of its output.
      </p>
    </div>
  );
}

function Selection({ run, index, failed }: Readonly<Record<string, string>>) {
  const { page } = useUiLocation();
  if ((run ?? failed) === undefined) return null;
  const tasks =
    index === undefined ? (failed === undefined ? "the tasks" : "the failed tasks") : `task ${index}`;
  return (
    <p className="muted">
      Showing {tasks}
      {run !== undefined && ` of run ${run}`}.{" "}
      <Link page={page} query={{ show: "logs" }}>
        Show all tasks
      </Link>
    </p>
  );
}

function entriesOf(task: WorkloadTask, lines: readonly OutputLine[], term: string): readonly Entry[] {
  const entries = lines.map((line) => ({ task, time: line.time, line }));
  if (term !== "") return entries.filter(({ line }) => toSearchText(line.text).includes(term));
  if (task.endedAt === null) return entries;
  return [...entries, { task, time: Math.max(task.endedAt, lines.at(-1)?.time ?? 0), line: null }];
}

function StreamFilter(props: { readonly stream: Stream | null; onChange(stream: Stream | null): void }) {
  return (
    <fieldset className="button-group">
      <legend className="visually-hidden">Log stream</legend>
      {[null, ...STREAMS].map((name) => (
        <button
          type="button"
          key={name}
          aria-pressed={name === props.stream}
          onClick={() => props.onChange(name)}
        >
          {name ?? "All"}
        </button>
      ))}
    </fieldset>
  );
}

/** Lists each error once, with the tasks that it affects. */
function Unavailable(props: {
  readonly tasks: readonly WorkloadTask[];
  readonly errors: readonly (string | undefined)[];
}) {
  const { tasks, errors } = props;
  return [...new Set(errors.filter((error) => error !== undefined))].map((error) => {
    const names = tasks.filter((_, i) => errors[i] === error).map(({ id }) => shortTaskId(id));
    return (
      <p key={error} className="error" role="status">
        Cannot read the output of {names.length > 3 ? formatCount(names.length, "task") : names.join(", ")}:{" "}
        {error}
      </p>
    );
  });
}

interface EntriesProps {
  readonly entries: readonly Entry[];
  readonly term: string;
  /** The ids of their instances. */
  readonly canaries: readonly string[];
  readonly emptyMessage: string;
  readonly isFollowing: boolean;
  onScrolled(isAtEnd: boolean): void;
}

function Entries({ entries, canaries, term, emptyMessage, isFollowing, onScrolled }: EntriesProps) {
  const container = useRef<HTMLElement>(null);
  const previousTop = useRef(0);
  useLayoutEffect(() => {
    if (!isFollowing || container.current === null) return;
    container.current.scrollTop = container.current.scrollHeight;
    previousTop.current = container.current.scrollTop;
  });
  return (
    <section
      className="log-lines"
      aria-label="Merged logs"
      ref={container}
      onScroll={({ currentTarget: { scrollTop, scrollHeight, clientHeight } }) => {
        const isAtEnd = scrollHeight - scrollTop - clientHeight < END_PIXELS;
        const isUpward = scrollTop < previousTop.current;
        if (scrollTop !== previousTop.current && isAtEnd !== isUpward) onScrolled(isAtEnd);
        previousTop.current = scrollTop;
      }}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard
      tabIndex={0}
    >
      {entries.length === 0 && <p className="empty">{emptyMessage}</p>}
      {entries.map(({ task, time, line }, i) => (
        <EntryRow
          key={`${task.id} ${line?.stream} ${line?.offset} ${line?.time}`}
          task={task}
          time={time}
          line={line}
          term={term}
          isCanary={canaries.some((id) => task.id.startsWith(id))}
          isFirstOfTask={task !== entries[i - 1]?.task}
        />
      ))}
    </section>
  );
}

const EntryRow = memo(function EntryRow(
  props: Entry & { readonly term: string; readonly isFirstOfTask: boolean; readonly isCanary: boolean },
) {
  const { task, time, line, term, isFirstOfTask, isCanary } = props;
  useTimeZone();
  const ending = task.termination?.isFailure === true ? "ending failure" : "ending";
  return (
    <div className={`log-entry ${line?.stream ?? ending}${isFirstOfTask ? " first" : ""}`}>
      <time dateTime={new Date(time).toJSON()} title={formatDateTime(time)}>
        {formatTimestamp(time)}
      </time>
      <span className="source" title={task.agentName ?? task.host ?? undefined}>
        {isFirstOfTask && <TaskLink task={task} />}
      </span>
      <span className="line">
        {isCanary && <span className="gap">(canary) </span>}
        {line?.isAfterGap === true && <span className="gap">{"(output skipped)\n"}</span>}
        {line === null ? endingText(task) : <LineText text={line.text} term={term === "" ? null : term} />}
      </span>
    </div>
  );
});

function endingText({ state, termination }: WorkloadTask): string {
  return `Task ${formatState(state)}${termination?.reason ? `: ${termination.reason}` : ""}`;
}
