// The handler of each endpoint, and the parser that turns each legacy write endpoint into an operator call. Their
// permissions are declared in src/contract/calls and src/api/routes.

import { AGENT_CONNECTION_UPGRADE } from "../../contract/agent-protocol.ts";
import type { MASTER_PATHS } from "../../contract/calls/master-calls.ts";
import type { Chunks } from "../../contract/codec/composer.ts";
import { formatAddress } from "../../kernel/address.ts";
import { accountingReply } from "../accounting/endpoint.ts";
import { checkAdmission } from "../admission/endpoint.ts";
import * as repository from "../backups/repository-endpoints.ts";
import * as backups from "../backups/volume-endpoints.ts";
import { getCeph, removeCeph, setCeph } from "../ceph/endpoints.ts";
import { type ApiContext, redirectTo, replyIfConfirmed, unconfirmedReply } from "../context.ts";
import { listDrains, startDrain } from "../drains/endpoints.ts";
import { diskPressureReply } from "../health/master-disks.ts";
import { empty, legacyJson, longLegacyJson, type Reply, redirect, text, typedJson } from "../http/reply.ts";
import * as images from "../images/catalog-endpoints.ts";
import { issueImageTicket, registerImages } from "../images/transfer-endpoints.ts";
import type { BuildResult } from "../lists/build-queue.ts";
import { getLogForwarding, removeLogForwarding, setLogForwarding } from "../log-forwarding/endpoints.ts";
import { versionInfo } from "../master-info.ts";
import { visibleMetrics } from "../metrics/member-metrics.ts";
import { expositionReply, snapshotReply } from "../metrics/replies.ts";
import { changeNetworkEncryption, getNetworkEncryption } from "../network/encryption.ts";
import { setTaskNetworks } from "../network/task-networks.ts";
import { createPool, deleteMachine, deletePool, getPool, listPools, updatePool } from "../pools/endpoints.ts";
import { createPoolToken, inviteMachine, invitePool } from "../pools/invitations.ts";
import { syncPool } from "../pools/sync.ts";
import { downloadReply, proxyRequest } from "../proxy/handler.ts";
import type { RouteName } from "../routes/index.ts";
import { extendTasks } from "../scheduler/extend-tasks.ts";
import { changeStore, getStores, removeStore } from "../store/handlers.ts";
import { getStoreKeyIds, getStoreKeys, reencryptSecrets } from "../store-keys/endpoints.ts";
import { forwardedUsageReply, usageReply } from "../usage/endpoint.ts";
import { help } from "./help.ts";
import {
  maintenanceSchedule,
  maintenanceStatus,
  parseMachineDown,
  parseMachineUp,
  parseSchedule,
} from "./legacy/maintenance.ts";
import {
  parseCreateVolumes,
  parseDestroyVolumes,
  parseReserve,
  parseUnreserve,
} from "./legacy/operations.ts";
import { getQuota, parseRemoveQuota, parseSetQuota } from "./legacy/quota.ts";
import { listTasks } from "./legacy/tasks.ts";
import { parseTeardown } from "./legacy/teardown.ts";
import { getWeights, parseUpdateWeights } from "./legacy/weights.ts";
import type { CallParser, EndpointHandler, Handler, PathRequest } from "./request.ts";
import { filesHandler, listServedFiles, systemStats, toggleLogging } from "./system.ts";
import { canI, getSignInProvider, listOperatorActions, whoAmI } from "./tepui/auth.ts";
import * as certificates from "./tepui/certificates.ts";
import { getDns } from "./tepui/dns.ts";
import { historyReply } from "./tepui/history.ts";
import { getInventory } from "./tepui/inventory.ts";
import { getLeader } from "./tepui/leader.ts";
import { scheduleHosts, unscheduleHosts } from "./tepui/maintenance.ts";
import { changeMembers, listMembers } from "./tepui/members.ts";
import * as namespaces from "./tepui/namespaces/handlers.ts";
import * as networks from "./tepui/networks.ts";
import { reachabilityReply } from "./tepui/reachability.ts";
import { statusReply } from "./tepui/status.ts";
import { createTicket, createToken, listTokens, login, logout, revokeToken } from "./tepui/tokens.ts";
import { finalizeUpgrade, getUpgrade } from "./tepui/upgrade.ts";
import { cancelMove, moveVolume } from "./tepui/volume-moves.ts";
import * as volumes from "./tepui/volumes.ts";
import { waitReply, whyReply } from "./tepui/why.ts";
import { uiReply } from "./ui/files.ts";

type Paths = typeof MASTER_PATHS;
/** The endpoints that map to operator calls. */
type CallPath = {
  [Name in keyof Paths]: Paths[Name] extends { readonly call: string } ? Name : never;
}[keyof Paths];
type Handlers = Readonly<Record<Exclude<keyof Paths, CallPath>, EndpointHandler>> & {
  readonly [Name in RouteName]: Handler<Name, null>;
};

export const PATH_HANDLERS: Handlers = {
  "ANY /health": () => empty(200),
  "ANY /version": (context, { jsonp }) => legacyJson(versionJson(context), jsonp),
  "ANY /redirect": redirectToLeader,
  "ANY /flags": ({ flags }, { jsonp }) => legacyJson(JSON.stringify({ flags }), jsonp),
  "ANY /state": async (context, request) =>
    longJson(context, request, await context.reads.query({ kind: "state" })),
  "ANY /state-summary": async (context, request) =>
    longJson(context, request, await context.reads.query({ kind: "summary" })),
  "ANY /slaves": listHandler("slaves", "slave_id"),
  "ANY /frameworks": listHandler("frameworks", "framework_id"),
  "ANY /tasks": listTasks,
  "ANY /roles": async (context, request) =>
    longJson(context, request, await context.reads.query({ kind: "roles", form: "legacy" })),
  "ANY /help": help,
  "ANY /logging/toggle": toggleLogging,
  "ANY /system/stats.json": systemStats,
  "ANY /files/browse": filesHandler("/files/browse"),
  "ANY /files/read": filesHandler("/files/read"),
  "ANY /files/download": filesHandler("/files/download"),
  "ANY /files/debug": listServedFiles,
  "GET /weights": getWeights,
  "GET /quota": getQuota,
  "GET /maintenance/schedule": maintenanceSchedule,
  "GET /maintenance/status": maintenanceStatus,
  "ANY /metrics": (context, { principal }) => expositionReply(visibleMetrics(context, principal)),
  "ANY /metrics/snapshot": (context, { query, jsonp, principal }) =>
    snapshotReply(visibleMetrics(context, principal), query, jsonp),
  "ANY /tepui/v1/status": statusReply,
  "GET /tepui/v1/leader": getLeader,
  "GET /tepui/v1/committed": async (context, { target }) =>
    (await context.master.confirmRead())
      ? typedJson({ index: context.master.status().commitIndex })
      : unconfirmedReply(context, target),
  "GET /tepui/v1/disk-pressure": diskPressureReply,
  "GET /tepui/v1/store-key-ids": getStoreKeyIds,
  "GET /tepui/v1/store-keys": getStoreKeys,
  "POST /tepui/v1/store-keys": reencryptSecrets,
  "GET /tepui/v1/reachability": reachabilityReply,
  "GET /tepui/v1/members": listMembers,
  "POST /tepui/v1/members": changeMembers,
  "GET /tepui/v1/upgrade": getUpgrade,
  "POST /tepui/v1/upgrade": finalizeUpgrade,
  "ANY /tepui/v1/why": whyReply,
  "GET /tepui/v1/wait": waitReply,
  "GET /ui": uiReply,
  "GET /tepui/v1/history": historyReply,
  "GET /tepui/v1/accounting": accountingReply,
  "GET /tepui/v1/usage": usageReply,
  "POST /tepui/v1/forwarded-usage": forwardedUsageReply,
  "GET /tepui/v1/pass/{target+}": proxyRequest,
  "POST /tepui/v1/pass/{target+}": proxyRequest,
  "PUT /tepui/v1/pass/{target+}": proxyRequest,
  "DELETE /tepui/v1/pass/{target+}": proxyRequest,
  "GET /tepui/v1/downloads/{id+}": downloadReply,
  "GET /tepui/v1/whoami": whoAmI,
  "GET /tepui/v1/sign-in": getSignInProvider,
  "POST /tepui/v1/can-i": canI,
  "POST /tepui/v1/login": login,
  "DELETE /tepui/v1/login": logout,
  "POST /tepui/v1/tickets": createTicket,
  "GET /tepui/v1/tokens": listTokens,
  "POST /tepui/v1/tokens": createToken,
  "DELETE /tepui/v1/tokens": revokeToken,
  "GET /tepui/v1/namespaces": namespaces.listNamespaces,
  "GET /tepui/v1/namespaces/{name}": namespaces.getNamespace,
  "GET /tepui/v1/namespaces/{name}/remains": namespaces.getRemains,
  "POST /tepui/v1/namespaces": namespaces.createNamespace,
  "PUT /tepui/v1/namespaces/{name}": namespaces.updateNamespace,
  "PUT /tepui/v1/namespaces/{name}/members/{member+}": namespaces.setMember,
  "DELETE /tepui/v1/namespaces/{name}": namespaces.deleteNamespace,
  "DELETE /tepui/v1/namespaces/{name}/members/{member+}": namespaces.removeMember,
  "DELETE /tepui/v1/confined-principals": namespaces.releasePrincipal,
  "GET /tepui/v1/authority": certificates.getCaCertificate,
  "GET /tepui/v1/networks": networks.listNetworks,
  "POST /tepui/v1/networks": networks.createNetwork,
  "DELETE /tepui/v1/networks": networks.deleteNetwork,
  "GET /tepui/v1/dns": getDns,
  "GET /tepui/v1/network-encryption": getNetworkEncryption,
  "POST /tepui/v1/network-encryption": changeNetworkEncryption,
  "GET /tepui/v1/drains": listDrains,
  "POST /tepui/v1/drains": startDrain,
  "PUT /tepui/v1/maintenance": scheduleHosts,
  "DELETE /tepui/v1/maintenance": unscheduleHosts,
  "PUT /tepui/v1/task-time-limits": extendTasks,
  "PUT /tepui/v1/task-networks": setTaskNetworks,
  "GET /tepui/v1/virtual-addresses": networks.listVirtualAddresses,
  "POST /tepui/v1/virtual-addresses": networks.declareBackends,
  "DELETE /tepui/v1/virtual-addresses": networks.releaseVirtualAddress,
  "POST /tepui/v1/inventory": getInventory,
  "POST /tepui/v1/admission": checkAdmission,
  "GET /tepui/v1/volumes": volumes.listVolumes,
  "POST /tepui/v1/volumes": volumes.createVolume,
  "PUT /tepui/v1/volumes": volumes.resizeVolume,
  "POST /tepui/v1/volumes/move": moveVolume,
  "POST /tepui/v1/volumes/set-aside": volumes.setVolumeAside,
  "DELETE /tepui/v1/volumes/move": cancelMove,
  "DELETE /tepui/v1/volumes": volumes.removeVolume,
  "POST /tepui/v1/rbd-volumes": volumes.createRbdVolume,
  "GET /tepui/v1/log-forwarding": getLogForwarding,
  "PUT /tepui/v1/log-forwarding": setLogForwarding,
  "DELETE /tepui/v1/log-forwarding": removeLogForwarding,
  "GET /tepui/v1/pools": listPools,
  "GET /tepui/v1/pools/{name}": getPool,
  "POST /tepui/v1/pools": createPool,
  "PUT /tepui/v1/pools/{name}": updatePool,
  "DELETE /tepui/v1/pools/{name}": deletePool,
  "POST /tepui/v1/pools/{name}/invitations": invitePool,
  "POST /tepui/v1/pools/{name}/tokens": createPoolToken,
  "POST /tepui/v1/pools/{name}/sync": syncPool,
  "POST /tepui/v1/pools/{name}/machines/{machine}/invitation": inviteMachine,
  "DELETE /tepui/v1/pools/{name}/machines/{machine}": deleteMachine,
  "GET /tepui/v1/ceph": getCeph,
  "PUT /tepui/v1/ceph": setCeph,
  "DELETE /tepui/v1/ceph": removeCeph,
  "GET /tepui/v1/backup-repository": repository.getBackupRepository,
  "PUT /tepui/v1/backup-repository": repository.setBackupRepository,
  "DELETE /tepui/v1/backup-repository": repository.removeBackupRepository,
  "POST /tepui/v1/backup-prune": repository.pruneBackups,
  "POST /tepui/v1/backup-check": repository.checkBackups,
  "POST /tepui/v1/volume-verifications": backups.verifyVolumeBackup,
  "DELETE /tepui/v1/volume-verifications": backups.cancelVolumeVerification,
  "GET /tepui/v1/volume-backups": backups.getVolumeBackups,
  "GET /tepui/v1/volume-backups/status": backups.getBackupStatus,
  "POST /tepui/v1/volume-backups": backups.backUpVolume,
  "DELETE /tepui/v1/volume-backups": backups.deleteVolumeBackups,
  "POST /tepui/v1/volume-restores": backups.restoreVolume,
  "DELETE /tepui/v1/volume-restores": backups.cancelVolumeRestore,
  "GET /tepui/v1/images": images.listImages,
  "POST /tepui/v1/images": registerImages,
  "DELETE /tepui/v1/images": images.removeImage,
  "GET /tepui/v1/images/inspect": images.inspectImage,
  "PUT /tepui/v1/images/tags": images.tagImage,
  "DELETE /tepui/v1/images/tags": images.untagImage,
  "POST /tepui/v1/images/prune": images.pruneImages,
  "POST /tepui/v1/images/tickets": issueImageTicket,
  "POST /tepui/v1/certificates": certificates.issueCertificate,
  "GET /tepui/v1/certificates": certificates.listCertificates,
  "POST /tepui/v1/revoked-certificates": certificates.revokeCertificates,
  "DELETE /tepui/v1/agent-holder": certificates.releaseAgent,
  "POST /tepui/v1/agent-disk": certificates.decideAboutDisk,
  "GET /tepui/v1/orders": listOperatorActions,
  "GET /tepui/v1/stores": getStores,
  "POST /tepui/v1/stores": changeStore,
  "DELETE /tepui/v1/stores": removeStore,
  "ANY /tepui/v1/agent": () =>
    text(426, "Agents connect here with an HTTP upgrade", ["Upgrade", AGENT_CONNECTION_UPGRADE]),
};

export const CALL_PARSERS: { readonly [Name in CallPath]: CallParser<Paths[Name]["call"]> } = {
  "PUT /weights": parseUpdateWeights,
  "POST /quota": parseSetQuota,
  "DELETE /quota": parseRemoveQuota,
  "POST /reserve": parseReserve,
  "POST /unreserve": parseUnreserve,
  "POST /create-volumes": parseCreateVolumes,
  "POST /destroy-volumes": parseDestroyVolumes,
  "POST /maintenance/schedule": parseSchedule,
  "POST /machine/down": parseMachineDown,
  "POST /machine/up": parseMachineUp,
  "POST /teardown": parseTeardown,
};

function versionJson(context: ApiContext): string {
  const { git_tag: _tag, ...version } = versionInfo(context.advertised());
  return JSON.stringify(Object.fromEntries(Object.entries(version).sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** Redirects to the leader, even if that is this master. */
function redirectToLeader(context: ApiContext): Reply {
  if (!context.isLeading()) return redirectTo(context, context.master.status().leader, "");
  return redirect(`//${formatAddress(context.advertised())}`);
}

function listHandler(kind: "slaves" | "frameworks", idName: string): EndpointHandler {
  return async (context, request) => {
    const id = request.query.get(idName);
    const wantsTotals = kind === "slaves" && id === null && request.query.get("details") === "false";
    return longJson(
      context,
      request,
      await context.reads.query(wantsTotals ? { kind: "agent-totals" } : { kind, id }),
    );
  };
}

function longJson(
  context: ApiContext,
  { target, jsonp }: PathRequest,
  built: BuildResult<Chunks> | null,
): Promise<Reply> {
  const { backlog } = context;
  return replyIfConfirmed(context, built, (pieces) => longLegacyJson({ pieces, backlog }, jsonp), target);
}
