// The handler of each endpoint, and the parser that turns each legacy write endpoint into an operator call. Their
// permissions are declared in the table of master calls in src/contract.

import { AGENT_CONNECTION_UPGRADE } from "../../contract/agent-protocol.ts";
import type { Pieces } from "../../contract/composed.ts";
import type { MASTER_PATHS, PathName } from "../../contract/master-calls.ts";
import { addressText } from "../../kernel/address.ts";
import { versionInfo } from "../advertised.ts";
import type { Built } from "../answers/answers.ts";
import { type ApiContext, ifConfirmed, redirectTo, unconfirmed } from "../context.ts";
import { empty, legacyJson, longLegacyJson, type Reply, redirect, text } from "../http/reply.ts";
import { expositionReply, snapshotReply } from "../metrics/replies.ts";
import { passOn } from "../passing/pass.ts";
import { changeStore, removeStore, showStores } from "../store/handlers.ts";
import {
  canI,
  createTicket,
  createToken,
  login,
  logout,
  orders,
  revokeToken,
  signInPlace,
  tokens,
  whoAmI,
} from "./access.ts";
import { authority, certificates, certify, releaseAgent, revokeCertificates } from "./certificates.ts";
import { help } from "./help.ts";
import { historyReply } from "./history.ts";
import { files, shownFiles, systemStats, toggleLogging } from "./machine.ts";
import {
  maintenanceSchedule,
  maintenanceStatus,
  readMachinesComingUp,
  readMachinesGoingDown,
  readSchedule,
} from "./maintenance.ts";
import { changeMembers, members } from "./members.ts";
import { readReservation, readUnreservation, readVolumes, readVolumesToDestroy } from "./operations.ts";
import { quota, readQuota, readQuotaToRemove } from "./quota.ts";
import type { CallReader, PathRequest, ReadHandler } from "./request.ts";
import { statusReply } from "./status.ts";
import { tasks } from "./tasks.ts";
import { readTeardown } from "./teardown.ts";
import { uiReply } from "./ui.ts";
import { readWeights, weights } from "./weights.ts";
import { whyReply } from "./why.ts";

type Paths = typeof MASTER_PATHS;
/** The endpoints that map to operator calls. */
type CallPath = {
  [Name in PathName]: Paths[Name] extends { readonly does: string } ? Name : never;
}[PathName];

export const PATH_HANDLERS: Readonly<Record<Exclude<PathName, CallPath>, ReadHandler>> = {
  "ANY /health": () => empty(200),
  "ANY /version": (context, { jsonp }) => legacyJson(versionJson(context), jsonp),
  "ANY /redirect": redirectToLeader,
  "ANY /flags": ({ flags }, { jsonp }) => legacyJson(JSON.stringify({ flags }), jsonp),
  "ANY /state": async (context, request) =>
    longJson(context, request, await context.reads.ask({ kind: "state" })),
  "ANY /state-summary": async (context, request) =>
    longJson(context, request, await context.reads.ask({ kind: "summary" })),
  "ANY /slaves": listOf("slaves", "slave_id"),
  "ANY /frameworks": listOf("frameworks", "framework_id"),
  "ANY /tasks": tasks,
  "ANY /roles": async (context, request) =>
    longJson(context, request, await context.reads.ask({ kind: "roles", form: "legacy" })),
  "ANY /help": help,
  "ANY /logging/toggle": toggleLogging,
  "ANY /system/stats.json": systemStats,
  "ANY /files/browse": files("/files/browse"),
  "ANY /files/read": files("/files/read"),
  "ANY /files/download": files("/files/download"),
  "ANY /files/debug": shownFiles,
  "GET /weights": weights,
  "GET /quota": quota,
  "GET /maintenance/schedule": maintenanceSchedule,
  "GET /maintenance/status": maintenanceStatus,
  "ANY /metrics": ({ metrics }) => expositionReply(metrics),
  "ANY /metrics/snapshot": ({ metrics }, { query, jsonp }) => snapshotReply(metrics, query, jsonp),
  "ANY /tepui/v1/status": statusReply,
  "GET /tepui/v1/committed": committed,
  "GET /tepui/v1/members": members,
  "POST /tepui/v1/members": changeMembers,
  "ANY /tepui/v1/why": whyReply,
  "GET /ui": uiReply,
  "GET /tepui/v1/history": historyReply,
  "GET /tepui/v1/pass": passOn,
  "POST /tepui/v1/pass": passOn,
  "PUT /tepui/v1/pass": passOn,
  "DELETE /tepui/v1/pass": passOn,
  "GET /tepui/v1/whoami": whoAmI,
  "GET /tepui/v1/sign-in": signInPlace,
  "POST /tepui/v1/can-i": canI,
  "POST /tepui/v1/login": login,
  "DELETE /tepui/v1/login": logout,
  "POST /tepui/v1/tickets": createTicket,
  "GET /tepui/v1/tokens": tokens,
  "POST /tepui/v1/tokens": createToken,
  "DELETE /tepui/v1/tokens": revokeToken,
  "GET /tepui/v1/authority": authority,
  "POST /tepui/v1/certificates": certify,
  "GET /tepui/v1/certificates": certificates,
  "POST /tepui/v1/revoked-certificates": revokeCertificates,
  "DELETE /tepui/v1/agent-holder": releaseAgent,
  "GET /tepui/v1/orders": orders,
  "GET /tepui/v1/stores": showStores,
  "POST /tepui/v1/stores": changeStore,
  "DELETE /tepui/v1/stores": removeStore,
  "ANY /tepui/v1/agent": () =>
    text(426, "Agents connect here with an HTTP upgrade", ["Upgrade", AGENT_CONNECTION_UPGRADE]),
};

export const CALL_READERS: { readonly [Name in CallPath]: CallReader<Paths[Name]["does"]> } = {
  "PUT /weights": readWeights,
  "POST /quota": readQuota,
  "DELETE /quota": readQuotaToRemove,
  "POST /reserve": readReservation,
  "POST /unreserve": readUnreservation,
  "POST /create-volumes": readVolumes,
  "POST /destroy-volumes": readVolumesToDestroy,
  "POST /maintenance/schedule": readSchedule,
  "POST /machine/down": readMachinesGoingDown,
  "POST /machine/up": readMachinesComingUp,
  "POST /teardown": readTeardown,
};

function versionJson(context: ApiContext): string {
  const { git_tag: _tag, ...version } = versionInfo(context.advertised());
  return JSON.stringify(Object.fromEntries(Object.entries(version).sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** Redirects to the leader, even if that is this master. */
function redirectToLeader(context: ApiContext): Reply {
  if (!context.isLeading()) return redirectTo(context, context.master.status().leader, "");
  return redirect(`//${addressText(context.advertised())}`);
}

async function committed(context: ApiContext, { target }: PathRequest): Promise<Reply> {
  const { master } = context;
  if (!(await master.confirmRead())) return unconfirmed(context, target);
  return legacyJson(JSON.stringify({ index: master.status().commitIndex }), null);
}

function listOf(kind: "slaves" | "frameworks", idName: string): ReadHandler {
  return async (context, request) =>
    longJson(context, request, await context.reads.ask({ kind, wanted: request.query.get(idName) }));
}

function longJson(
  context: ApiContext,
  { target, jsonp }: PathRequest,
  built: Built<Pieces> | null,
): Promise<Reply> {
  const { backlog } = context;
  return ifConfirmed(context, built, (pieces) => longLegacyJson({ pieces, backlog }, jsonp), target);
}
