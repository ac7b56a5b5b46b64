// `?from=here` lets any master serve a list or the operator event stream. Without it, followers redirect to the leader,
// as Mesos clients expect.

import type { MasterCallType } from "../../contract/types.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { PathName } from "../endpoints/routes.ts";
import { badRequest, type Reply } from "../http/reply.ts";

/** The requests that every master's read replica can serve. */
const FOLLOWER_READS: ReadonlySet<PathName | MasterCallType | undefined> = new Set<PathName | MasterCallType>(
  [
    "ANY /state",
    "ANY /state-summary",
    "ANY /slaves",
    "ANY /frameworks",
    "ANY /tasks",
    "ANY /roles",
    "GET_STATE",
    "GET_AGENTS",
    "GET_FRAMEWORKS",
    "GET_EXECUTORS",
    "GET_TASKS",
    "GET_ROLES",
    "SUBSCRIBE",
  ],
);

/** How up to date a response to `?from=here` is. */
export interface Freshness {
  /** The response includes at least all log entries up to this index. */
  readonly index: number;
  /** How long before the request `index` was the leader's commit index, in milliseconds. */
  readonly ageMs: number;
}

/** @returns the maximum age of the response in milliseconds, or null if the leader must serve it */
export function parseMaxAge(
  name: PathName | MasterCallType | undefined,
  query: URLSearchParams,
): Result<number | null, Reply> {
  const from = FOLLOWER_READS.has(name) ? query.get("from") : null;
  if (from === null || from === "leader") return ok(null);
  if (from !== "here") return err(badRequest(`Invalid from '${from}': expecting here or leader`));
  const age = query.get("max_age")?.trim() || "0";
  if (!/^\d{1,9}$/.test(age)) return err(badRequest(`Invalid max_age '${age}': expecting whole seconds`));
  return ok(Number(age) * 1_000);
}

export function withFreshness(reply: Reply, freshness: Freshness | null): Reply {
  if (freshness === null || reply.status !== 200) return reply;
  return { ...reply, headers: [...freshnessHeaders(freshness), ...reply.headers] };
}

/** Returns alternating header names and values. */
export function freshnessHeaders(freshness: Freshness | null): readonly string[] {
  if (freshness === null) return [];
  return ["Age", `${Math.ceil(freshness.ageMs / 1_000)}`, "Tepui-Index", `${freshness.index}`];
}
