// Reads one service's lines from the output of the proxies, which no team may read itself.
import { LOGS_PATH, type LogOwner, linePrefixOf } from "../../../../contract/task-logs.ts";
import { parseJson } from "../../../../kernel/text/json.ts";
import type { ListedSandbox } from "../../../runtime/master-queries.ts";
import { type AgentClient, AgentError, readLogMessages } from "../../../sdk/agent/index.ts";
import type { AccessLogEntry } from "./access-log.ts";
import { ACCESS_LOG_AGENT_MS_MAX, ACCESS_LOG_SEARCH_BYTES_MAX } from "./limits.ts";

export interface AccessLogPage {
  /** In the order of each proxy's output. */
  readonly entries: readonly AccessLogEntry[];
  /** Pass it to the next request, which continues after these entries. */
  readonly cursor: string;
  /** Whether more output is there already. */
  readonly hasMore: boolean;
  /** The agents that did not respond. The next request tries them again. */
  readonly unreachable: readonly string[];
}

export interface AccessLogQuery {
  readonly owner: LogOwner;
  /** In milliseconds since the epoch. */
  readonly since: number;
  readonly cursor: string;
}

interface Part {
  readonly entries: AccessLogEntry[];
  /** The start of the first line that has not been searched. */
  offset: number | undefined;
  hasMore?: boolean;
  isUnreachable?: boolean;
}

type Agents = Pick<AgentClient, "stream">;

const NEWLINE = 10;

export async function readAccessLog(
  agents: Agents,
  proxies: readonly ListedSandbox[],
  query: AccessLogQuery,
): Promise<AccessLogPage> {
  const offsets = new Map(
    [...query.cursor.matchAll(/(\w+)\.(\d{1,15})/g)].map(([, key, at]) => [key, Number(at)]),
  );
  const bytesMax = ACCESS_LOG_SEARCH_BYTES_MAX / proxies.length;
  const parts = await Promise.all(
    proxies.map(async (proxy) => {
      // The end of a container's UUID is random.
      const key = proxy.path.slice(-8);
      const part: Part = { entries: [], offset: offsets.get(key) };
      await search(agents, proxy, query, part, bytesMax).catch((error: unknown) => {
        part.isUnreachable = !(error instanceof AgentError && error.status === 404);
      });
      return { ...part, key, hostname: proxy.hostname };
    }),
  );
  return {
    entries: parts.flatMap(({ entries }) => entries),
    cursor: parts.flatMap(({ key, offset }) => (offset === undefined ? [] : `${key}.${offset}`)).join("-"),
    hasMore: parts.some(({ hasMore }) => hasMore),
    unreachable: [
      ...new Set(parts.flatMap(({ isUnreachable, hostname }) => (isUnreachable ? hostname : []))),
    ],
  };
}

/** Advances the part line by line, so that it stays valid after a failure. */
async function search(
  agents: Agents,
  { agent, path }: ListedSandbox,
  { owner, since }: AccessLogQuery,
  part: Part,
  bytesMax: number,
): Promise<void> {
  const response = await agents.stream(agent, {
    path: LOGS_PATH,
    query: { path, stream: "stdout", ...(part.offset === undefined ? { since } : { stdout: part.offset }) },
    // The search may stop before the response ends.
    headers: { Connection: "close" },
    timeoutMs: ACCESS_LOG_AGENT_MS_MAX,
  });
  const prefix = linePrefixOf(owner);
  let rest = Buffer.alloc(0);
  let searched = 0;
  for await (const message of readLogMessages(response)) {
    if ("start" in message) {
      part.offset = message.start.stdout;
      continue;
    }
    // Rotation can overtake the search.
    if (message.offset !== (part.offset ?? 0) + rest.length) rest = Buffer.alloc(0);
    const bytes = Buffer.concat([rest, Buffer.from(message.data, "base64")]);
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    part.offset = message.offset - rest.length + end;
    rest = bytes.subarray(end);
    for (const line of bytes.toString("utf8", 0, end).split("\n")) {
      // A full disk can cut a line, and join it with another service's.
      const entry = line.startsWith(prefix) ? (parseJson(line) as AccessLogEntry | undefined) : undefined;
      if (entry !== undefined && Date.parse(entry.time) >= since) part.entries.push(entry);
    }
    searched += end;
    part.hasMore = searched >= bytesMax;
    if (part.hasMore) return;
  }
}
