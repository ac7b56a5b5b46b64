// Responds to the web UI's requests from a recorded log, with the code that a master uses.
import { basename, resolve } from "node:path";
import { accountingReplyAt } from "../../api/accounting/endpoint.ts";
import { viewNamespaces } from "../../api/endpoints/tepui/namespaces/view.ts";
import { jsonReply, type Reply, text } from "../../api/http/reply.ts";
import { NOT_RECORDED, type Recording } from "../../contract/auth/web-ui.ts";
import type { ClusterState } from "../../state/model.ts";
import type { OfflineHistory } from "../log-tools/offline-history.ts";
import { nodeClock } from "../node/clock.ts";

const HISTORY_PREFIX = "/tepui/v1/history/";
/** The user can read the source itself, so nothing is hidden. */
const allow = (): boolean => true;

export async function recordingReply(
  history: OfflineHistory,
  path: string,
  query: URLSearchParams,
): Promise<Reply> {
  if (path.startsWith(HISTORY_PREFIX))
    return await historyReply(history, path.slice(HISTORY_PREFIX.length), query);
  const { log } = history;
  switch (path) {
    case "/tepui/v1/whoami":
      return jsonReply({ name: null, role: null, isSecured: false, recording: describeRecording(history) });
    // The state names only the leader and the masters with a problem, and the web UI adds those.
    case "/tepui/v1/status":
      return jsonReply({ self: "", leader: null, members: [] });
    case "/tepui/v1/pass/leader/tepui/v1/namespaces":
      return await log.readState(log.last, namespacesReply);
    case "/tepui/v1/accounting":
      // The last state never changes, so the report can read it in slices.
      return await log.readState(log.last, (state) =>
        accountingReplyAt(
          state,
          state.time,
          query,
          { canViewNamespace: allow, canViewConsumer: allow },
          nodeClock,
        ),
      );
    default:
      return text(404, NOT_RECORDED);
  }
}

async function historyReply(
  history: OfflineHistory,
  path: string,
  parameters: URLSearchParams,
): Promise<Reply> {
  const query = Object.fromEntries(parameters);
  const { last } = history.span;
  // Time does not pass after the end, or deadlines would expire that the cluster may have met.
  if (Date.parse(query.at ?? "") >= last.wall && !/^\d+$/.test(query.at ?? "")) query.at = `${last.index}`;
  const { status, value } = await history.query({ path, query });
  return typeof value === "string" ? text(status, value) : jsonReply(value);
}

function describeRecording({ path, span, isRedacted, damage }: OfflineHistory): Recording {
  const { first, last } = span;
  return {
    name: basename(resolve(path)),
    start: first.wall,
    end: last.wall,
    lastIndex: last.index,
    isRedacted,
    damage,
  };
}

function namespacesReply(state: ClusterState): Reply {
  const context = { master: { state: () => state }, gate: { canView: allow } };
  return jsonReply({ namespaces: viewNamespaces(context, null, [...state.namespaces.values()]) });
}
