// The Status column of `docker ps`.
import type { Container } from "../model.ts";

const MINUTE = 60;
const HOUR = 3_600;
const DAY_HOURS = 24;

/** Docker's wording and rounding. */
export function humanDuration(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  if (seconds < 1) return "Less than a second";
  if (seconds < MINUTE) return seconds === 1 ? "1 second" : `${seconds} seconds`;
  if (seconds < 2 * MINUTE) return "About a minute";
  if (seconds < HOUR) return `${Math.floor(seconds / MINUTE)} minutes`;
  const hours = Math.round(seconds / HOUR);
  if (hours < 2 * DAY_HOURS) return hours === 1 ? "About an hour" : `${hours} hours`;
  const days = Math.floor(hours / DAY_HOURS);
  if (days < 14) return `${days} days`;
  if (days < 60) return `${Math.floor(days / 7)} weeks`;
  return days < 730 ? `${Math.floor(days / 30)} months` : `${Math.floor(days / 365)} years`;
}

/** Returns why a start waits for resources, as in "waiting: …". Undefined in its first seconds, and if it does not wait. */
export function waitReasonOf(container: Container | undefined): string | undefined {
  return container?.goal === "start" && container.error !== "" ? container.error : undefined;
}

export function statusText(container: Container, now: number): string {
  const text = stateText(container, now);
  return waitReasonOf(container) === undefined ? text : `${text} (waiting; see tepui queue)`;
}

function stateText(container: Container, now: number): string {
  const { status, exitCode, health, startedAt = now, finishedAt = now } = container;
  switch (status) {
    case "running": {
      const healthNote = health?.status === "starting" ? "health: starting" : health?.status;
      // A running container has an error only while its agent is unreachable.
      const note = container.error === "" ? healthNote : "agent unreachable";
      return `Up ${humanDuration(now - startedAt)}${note === undefined ? "" : ` (${note})`}`;
    }
    case "paused":
      return `Up ${humanDuration(now - startedAt)} (Paused)`;
    case "restarting":
      return `Restarting (${exitCode}) ${humanDuration(now - finishedAt)} ago`;
    case "exited":
      return `Exited (${exitCode}) ${humanDuration(now - finishedAt)} ago`;
    case "removing":
      return "Removal In Progress";
    default:
      return status === "dead" ? "Dead" : "Created";
  }
}

/** Docker's `State.Running`. */
export function isRunning({ status }: Container): boolean {
  return status === "running" || status === "paused" || status === "restarting";
}
