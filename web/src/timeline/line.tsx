// The parts of a timeline line that the Timeline page and the overview share.
import { Link as RouterLink } from "wouter";
import { formatNumber, formatTimestamp } from "../format.ts";
import { navigateTo, toUrl, useUiLocation } from "../navigation.ts";
import { listedName, SubjectLink } from "./subject-link.tsx";
import "./timeline.css";
import { type Line, listedTime } from "./types.ts";

interface SeekButtonProps {
  readonly wall: number;
  readonly format?: (ms: number) => string;
}

/** Moves the time slider. */
export function SeekButton({ wall, format = formatTimestamp }: SeekButtonProps) {
  const uiLocation = useUiLocation();
  const at = new Date(wall).toISOString();
  const query = { ...uiLocation.query, before: "" };
  return (
    <button
      type="button"
      className="seek"
      title="View the cluster at this time"
      onClick={() => navigateTo({ ...uiLocation, at, query })}
    >
      <time dateTime={at}>{format(wall)}</time>
    </button>
  );
}

/** The object no longer exists after these actions. */
const REMOVAL = /\b(deleted|removed|shut down|gone)\b/;

interface LineTextProps {
  readonly line: Line;
  /** Links to the object as it was at the line's time instead of the selected one. */
  readonly linksToPast?: boolean;
}

export function LineText({ line, linksToPast = false }: LineTextProps) {
  const { subject, action, by, first, severity } = line;
  // A Kubernetes cluster has a page only once its scheduler has subscribed.
  const isPast = linksToPast && action !== "Kubernetes created";
  const wall = REMOVAL.test(action) ? first.wall - 1 : isPast ? line.wall : undefined;
  const at = wall === undefined ? undefined : new Date(wall).toISOString();
  return (
    <span className={`line-text ${severity}`}>
      <SubjectLink subject={subject} at={at} />{" "}
      <span className="line-action">
        {line.kind === "preemption" ? <PreemptionLink line={line} /> : action}
      </span>
      {by !== null && ` by ${by}`}
      <Repeats line={line} />
    </span>
  );
}

/** A folded line is listed at one end of its period, and names the other. */
function Repeats({ line }: { readonly line: Line }) {
  const { count, first, wall, hasEarlier } = line;
  const [start, end] = [formatTimestamp(first.wall), formatTimestamp(wall)];
  if (count === 1 && start === end) return null;
  const period =
    listedTime(line) === wall ? `${count === 1 ? "starting at" : "since"} ${start}` : `until ${end}`;
  const repeats = `${formatNumber(count)} times ${period}${hasEarlier ? ", and earlier" : ""}`;
  return (
    <>
      {" "}
      <span className="repeats">{count === 1 ? period : repeats}</span>
    </>
  );
}

function PreemptionLink({ line: { subject, action, wall } }: { readonly line: Line }) {
  // The list names a framework's demand, which the line does not have.
  const search = subject.type === "framework" ? "" : listedName(subject);
  const at = new Date(wall).toISOString();
  return <RouterLink href={toUrl({ page: "preemptions", at, query: { search } })}>{action}</RouterLink>;
}
