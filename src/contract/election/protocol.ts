// How masters tell their clients who leads.

/** Any master responds with a `LeaderReport`. With `?after=TERM`, it first waits for the leader of a later term. */
export const LEADER_PATH = "/tepui/v1/leader";
/** A response header with the term of the master's leader. Only a request with `MASTERS_HEADER` gets it. */
export const TERM_HEADER = "tepui-term";

/** A restore starts a new Raft group, whose terms cannot be compared with the earlier ones. */
export interface GroupTerm {
  readonly term: number;
  readonly groupId: string | null;
}

export interface LeaderReport extends GroupTerm {
  /** `host:port` of the leader's API, or null if the master knows no leader. */
  readonly leader: string | null;
}

export function isLater(a: GroupTerm, b: GroupTerm): boolean {
  return a.groupId === b.groupId && a.term > b.term;
}

/** The value of `TERM_HEADER`. */
export function formatTerm({ term, groupId }: GroupTerm): string {
  return `${term} ${groupId}`;
}

export function parseTerm(text: string | undefined): GroupTerm | undefined {
  const [, term, groupId] = /^(\d{1,15}) (\S+)$/.exec(text ?? "") ?? [];
  return groupId === undefined ? undefined : { term: Number(term), groupId };
}

/** Returns null if the text is no report. */
export function parseLeaderReport(text: string): LeaderReport | null {
  try {
    const { leader, term, groupId } = JSON.parse(text) as LeaderReport;
    const isValid = Number.isSafeInteger(term) && (leader === null || typeof leader === "string");
    return isValid ? { leader, term, groupId } : null;
  } catch {
    return null;
  }
}
