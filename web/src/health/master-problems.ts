// The problems of the masters, in the same form as those of the problems view.
import type { Master, Masters } from "./masters.ts";

export interface Problem {
  readonly severity: "critical" | "warning";
  readonly text: string;
  /** The page that shows the cause. Without `id`, a list. */
  readonly view: string;
  readonly id?: string;
  readonly since?: number | undefined;
}

/** As in the problems view. */
const EXPIRY_CRITICAL_MS = 2 * 24 * 60 * 60 * 1_000;

function problem(severity: Problem["severity"], text: string, since?: number): Problem {
  return { severity, text, view: "masters", since };
}

export function masterProblems(masters: Masters, nowMs: number): readonly Problem[] {
  const quorum = quorumProblems(masters);
  const certificates = masters.expiries.flatMap(({ master, what, at }) => {
    const text = `The certificate ${what} of master ${master} ${at < nowMs ? "has expired" : "expires soon"}.`;
    return master === undefined
      ? []
      : problem(at - nowMs < EXPIRY_CRITICAL_MS ? "critical" : "warning", text);
  });
  const severity = quorum.length > 0 ? "critical" : "warning";
  return [...quorum, ...masters.all.flatMap((master) => problemsOf(master, severity)), ...certificates];
}

function quorumProblems({ leader, all }: Masters): readonly Problem[] {
  const voters = all.filter(({ role }) => role !== "learner");
  const up = voters.filter(({ state }) => state !== "down").length;
  const quorum = Math.floor(voters.length / 2) + 1;
  const count = `${up} of ${voters.length} masters ${up === 1 ? "is" : "are"} up`;
  if (leader === null) {
    const cause = up < quorum ? `Quorum is lost: ${count}` : "The masters have no leader";
    return [problem("critical", `${cause}, so the cluster accepts no changes.`)];
  }
  if (up > quorum || up === voters.length) return [];
  return [problem("critical", `Quorum is at risk: ${count}, and one more failure stops all scheduling.`)];
}

function problemsOf(
  { id, state, since, diskPressure, status }: Master,
  ifDown: Problem["severity"],
): readonly Problem[] {
  const { error = null, isStale = false } = status?.backup ?? {};
  const cause = error === null ? "" : `: ${error}`;
  return [
    state === "down" && problem(ifDown, `Master ${id} is down.`, since),
    state === "lagging" && problem("warning", `Master ${id} lags behind the leader.`, since),
    diskPressure === "full" && problem("critical", `Master ${id} has a full disk.`),
    diskPressure === "low" && problem("warning", `Master ${id} is low on disk space or inodes.`),
    status?.archive?.gapUntilMs !== undefined &&
      problem("warning", `Master ${id} has deleted history early: see tepui doctor cluster.`),
    isStale && problem("critical", `Master ${id} has no recent backup${cause}.`),
    !isStale && error !== null && problem("warning", `The last backup of master ${id} failed${cause}.`),
  ].filter((each) => each !== false);
}
