// /tepui/v1/log-forwarding: the collector of the tasks' output. No response has its credentials.
import type { LogCollector, LogForwardingInfo } from "../../contract/task-logs.ts";
import { logForwardingProblems } from "../../explain/cluster/conditions.ts";
import type { LogForwarding } from "../../state/log-forwarding/types.ts";
import { isConnected } from "../../state/lookups.ts";
import type { Agent } from "../../state/model.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../context.ts";
import type { Handler, PathRequest } from "../endpoints/request.ts";
import { badRequest, forbidden, type Reply, text, typedJson } from "../http/reply.ts";
import { COLLECTOR_SECRET_LOCATION, parseCollector } from "./collector.ts";
import { COLLECTOR_AGENTS_TRIED_MAX, COLLECTOR_QUERIES_MAX } from "./limits.ts";

export const getLogForwarding: Handler<"GET /tepui/v1/log-forwarding"> = async (
  context,
  { principal, target },
) => {
  if (principal?.role === "member")
    return forbidden("A member of a namespace may not view the log collector");
  const state = context.master.state();
  return await confirmReply(context, infoReply(state.logForwarding, logForwardingProblems(state)), target);
};

/** Unless it is forced, it saves nothing if an agent fails to send a test record. */
export const setLogForwarding: Handler<"PUT /tepui/v1/log-forwarding"> = async (context, request) => {
  const { secrets, master } = context;
  const body = request.parse();
  if (!body.ok) return body.error;
  const collector = parseCollector(body.value);
  if (!collector.ok) return badRequest(collector.error);
  if (secrets === null) return text(409, "The leader has no --store-key to encrypt the setting with");
  const count = request.query.get("force") === "true" ? 0 : COLLECTOR_AGENTS_TRIED_MAX;
  const agents = [...master.state().agents.values()].filter(isConnected).slice(0, count);
  const failure = (await Promise.all(agents.map((agent) => test(context, agent, collector.value)))).find(
    Boolean,
  );
  if (failure) return text(409, `${failure}. Nothing was changed; --force skips this test`);
  const { protocol, host, pathname } = new URL(collector.value.url);
  const sealed = secrets.seal(JSON.stringify(collector.value), COLLECTOR_SECRET_LOCATION);
  return await configure(context, request, { location: `${protocol}//${host}${pathname}`, sealed });
};

export const removeLogForwarding: Handler<"DELETE /tepui/v1/log-forwarding"> = (context, request) =>
  configure(context, request, null);

/** Resolves to the reason of a failure. */
async function test({ admission }: ApiContext, agent: Agent, logCollector: LogCollector) {
  for (let queries = 1; ; queries++) {
    const verdict = await admission?.ask(agent, { logCollector });
    if (verdict?.status !== "pending" || queries === COLLECTOR_QUERIES_MAX) return verdict?.reason;
  }
}

async function configure(context: ApiContext, { target }: PathRequest, logForwarding: LogForwarding | null) {
  const outcome = await context.master.submit({ kind: "configure-log-forwarding", logForwarding });
  return await replyToOutcome(context, outcome, infoReply(logForwarding, []), target);
}

function infoReply(
  setting: LogForwarding | null | undefined,
  problems: LogForwardingInfo["problems"],
): Reply<LogForwardingInfo> {
  return typedJson({ url: setting?.location ?? null, problems });
}
