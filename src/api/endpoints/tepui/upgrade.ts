// /tepui/v1/upgrade: GET reports the log format and the processes' versions, and POST finalizes an upgrade.

import { isMember } from "../../../access/workloads.ts";
import {
  type ProcessVersion,
  readsFormat,
  UNNUMBERED_RELEASE,
  type UpgradeView,
} from "../../../contract/calls/upgrade.ts";
import { agentName } from "../../../kernel/agents/name.ts";
import { SERVICES_FRAMEWORK, SERVICES_LEASE_KEY } from "../../../kernel/built-in/frameworks.ts";
import { FORMAT_VERSION } from "../../../state/format.ts";
import { findStore, storeIdOf } from "../../../state/stores.ts";
import { type ApiContext, confirmReply, replyToOutcome } from "../../context.ts";
import { type Reply, text, typedJson } from "../../http/reply.ts";
import type { Handler, PathRequest } from "../request.ts";

/** Longer than the SDK's longest backoff, so that every running services process has found a new leader. */
const RECONNECTION_MS = 6_000;
const NAMES_MAX = 10;

export async function getUpgrade(
  context: ApiContext,
  { target, principal }: PathRequest,
): Promise<Reply<UpgradeView>> {
  if (isMember(principal)) return text(403, "The state of an upgrade requires a cluster-wide role");
  return await confirmReply(context, viewReply(context), target);
}

/** With `force`, older agents and services processes do not count. Older masters always do, because they would stop. */
export const finalizeUpgrade: Handler<"POST /tepui/v1/upgrade"> = async (context, request) => {
  const { master } = context;
  if (master.state().format >= FORMAT_VERSION) return await getUpgrade(context, request);
  const refusal =
    checkMasters(context) ?? (request.query.get("force") === "true" ? null : checkProcesses(context));
  if (refusal !== null) return await confirmReply(context, refusal, request.target);
  const outcome = await master.submit({ kind: "raise-format", format: FORMAT_VERSION });
  return await replyToOutcome(context, outcome, viewReply(context), request.target);
};

function checkMasters({ master }: ApiContext): Reply | null {
  const { members, commonFormat } = master.status();
  // A stopped master may be on its way back to the older release, so its last announcement proves nothing.
  const silent = members.filter(({ progress }) => progress?.isResponding === false).map(({ id }) => id);
  if (silent.length > 0)
    return text(
      409,
      `These masters do not respond: ${silent.join(", ")}. Start them, or remove them with tepui members remove`,
    );
  return commonFormat < FORMAT_VERSION
    ? text(409, "A master runs an older release. tepui upgrade check names it")
    : null;
}

function checkProcesses(context: ApiContext): Reply | null {
  const older = processesOf(context).filter(({ version }) => !readsFormat(version, FORMAT_VERSION));
  if (older.length > 0) {
    const names = older
      .slice(0, NAMES_MAX)
      .map(({ kind, name, version }) => `${kind} ${name}${version === null ? " (unreachable)" : ""}`);
    const more = older.length > NAMES_MAX ? ` and ${older.length - NAMES_MAX} more` : "";
    return text(
      409,
      `These processes may run an older release: ${names.join(", ")}${more}. Upgrade them first`,
    );
  }
  const ledMs = Math.abs(context.clock.wallMs() - (context.master.state().leader?.electedAt ?? 0));
  return ledMs < RECONNECTION_MS
    ? text(503, "The services processes may not have found the new leader yet")
    : null;
}

/** Standby services processes register nowhere, but those of every release watch the lease. */
function processesOf({ master, watchers }: ApiContext): readonly ProcessVersion[] {
  const state = master.state();
  const store = { owner: state.builtInPrincipal ?? "", name: SERVICES_FRAMEWORK };
  const services = watchers
    .clientsOf(storeIdOf(findStore(state.stores, store) ?? store), SERVICES_LEASE_KEY)
    .map(
      ({ address, version }): ProcessVersion => ({
        kind: "services",
        name: address,
        version: version ?? UNNUMBERED_RELEASE,
      }),
    );
  const agents = [...state.agents.values()].map(
    ({ spec, connection }): ProcessVersion => ({
      kind: "agent",
      name: agentName(spec),
      version: connection.kind === "unreachable" ? null : spec.version,
    }),
  );
  return [...services, ...agents];
}

function viewReply(context: ApiContext): Reply<UpgradeView> {
  const { format } = context.master.state();
  return typedJson({ format, newestFormat: FORMAT_VERSION, processes: processesOf(context) });
}
