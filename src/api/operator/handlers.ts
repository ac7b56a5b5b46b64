// The handler of each operator call. The table of master calls in src/contract declares each call's payload,
// permissions and response type.

import type { KnownCallType } from "../../contract/calls/master-calls.ts";
import type { MasterCallType } from "../../contract/types.ts";
import { listFiles, readFileChunk } from "../../http/files.ts";
import { setVerbosity } from "../../http/verbosity.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import { confirmReply, replyIfConfirmed, replyToOutcome } from "../context.ts";
import { scheduleToWire } from "../convert/maintenance.ts";
import { secondsOf } from "../convert/times.ts";
import { CONTENT_TYPES } from "../http/formats.ts";
import { badRequest, empty, message, text } from "../http/reply.ts";
import { masterInfo, versionInfo } from "../master-info.ts";
import { visibleMetrics } from "../metrics/member-metrics.ts";
import { deactivateAgent, drainAgent, markAgentGone, reactivateAgent } from "./agent-calls.ts";
import type { CallHandler } from "./exchange.ts";
import { maintenanceStatus, setMaintenanceMode, updateSchedule } from "./maintenance.ts";
import { applyAgentOperation, getOperations, growVolume, shrinkVolume } from "./operations.ts";
import { quotaStatus, removeQuota, setQuota, updateQuota } from "./quotas.ts";
import { listHandler, localHandler, messageReply, stateHandler } from "./read-handlers.ts";
import { subscribe } from "./subscribe.ts";
import { updateWeights, weightInfos } from "./weights.ts";

export const CALL_HANDLERS: Readonly<Record<KnownCallType<MasterCallType>, CallHandler>> = {
  GET_HEALTH: localHandler(() => ({ type: "GET_HEALTH", get_health: { healthy: true } })),
  GET_VERSION: localHandler((context) => ({
    type: "GET_VERSION",
    get_version: { version_info: versionInfo(context.advertised()) },
  })),
  GET_FLAGS: localHandler((context) => {
    const flags = Object.entries(context.flags).map(([name, value]) => ({ name, value }));
    return { type: "GET_FLAGS", get_flags: { flags } };
  }),
  /** Local to this master, so leadership is not confirmed. */
  GET_METRICS: async ({ context, format, principal }) => {
    const metrics = (await visibleMetrics(context, principal).snapshot()).map(([name, value]) => ({
      name,
      value,
    }));
    return messageReply(format, { type: "GET_METRICS", get_metrics: { metrics } });
  },
  GET_LOGGING_LEVEL: localHandler(({ verbosity }) => ({
    type: "GET_LOGGING_LEVEL",
    get_logging_level: { level: verbosity.level() },
  })),
  SET_LOGGING_LEVEL: ({ context }, { set_logging_level }) => {
    setVerbosity(context.verbosity, set_logging_level);
    return empty(200);
  },
  LIST_FILES: async ({ context, format }, { list_files }) => {
    const listed = await listFiles(context.files, list_files ?? { path: "" });
    if ("status" in listed) return text(listed.status, listed.text);
    return messageReply(format, { type: "LIST_FILES", list_files: listed });
  },
  READ_FILE: async ({ context, format }, { read_file }) => {
    const piece = await readFileChunk(context.files, read_file ?? { path: "", offset: 0 });
    if ("status" in piece) return text(piece.status, piece.text);
    return messageReply(format, { type: "READ_FILE", read_file: piece });
  },
  GET_STATE: listHandler("state", "GET_STATE"),
  GET_AGENTS: listHandler("agents", "GET_AGENTS"),
  GET_FRAMEWORKS: listHandler("frameworks", "GET_FRAMEWORKS"),
  GET_EXECUTORS: listHandler("executors", "GET_EXECUTORS"),
  GET_TASKS: listHandler("tasks", "GET_TASKS"),
  GET_ROLES: async ({ context, format, target }) =>
    replyIfConfirmed(
      context,
      await context.reads.query({ kind: "roles", form: format }),
      (pieces) => message(CONTENT_TYPES[format], Buffer.concat(pieces)),
      target,
    ),
  GET_WEIGHTS: stateHandler((state) => {
    const weight_infos = weightInfos(state);
    return { type: "GET_WEIGHTS", ...(weight_infos.length === 0 ? {} : { get_weights: { weight_infos } }) };
  }),
  GET_QUOTA: stateHandler((state) => ({ type: "GET_QUOTA", get_quota: { status: quotaStatus(state) } })),
  GET_OPERATIONS: stateHandler((state) => ({ type: "GET_OPERATIONS", get_operations: getOperations(state) })),
  GET_MAINTENANCE_SCHEDULE: stateHandler(({ maintenance }) => ({
    type: "GET_MAINTENANCE_SCHEDULE",
    get_maintenance_schedule: { schedule: scheduleToWire(maintenance.windows) },
  })),
  GET_MAINTENANCE_STATUS: stateHandler((state) => ({
    type: "GET_MAINTENANCE_STATUS",
    get_maintenance_status: { status: maintenanceStatus(state) },
  })),
  GET_MASTER: stateHandler(({ leader }, context) => {
    const elected = leader === null ? {} : { elected_time: secondsOf(leader.electedAt) };
    const master_info = masterInfo(context.advertised());
    const start_time = context.startedAt / 1_000;
    return { type: "GET_MASTER", get_master: { master_info, start_time, ...elected } };
  }),
  SUBSCRIBE: subscribe,
  UPDATE_WEIGHTS: ({ context, target }, { update_weights }) =>
    updateWeights(context, update_weights?.weight_infos ?? [], target),
  UPDATE_QUOTA: ({ context, target }, { update_quota }) => updateQuota(context, update_quota ?? {}, target),
  SET_QUOTA: ({ context, target }, { set_quota }) =>
    setQuota(context, set_quota?.quota_request ?? {}, target),
  REMOVE_QUOTA: ({ context, target }, { remove_quota }) =>
    removeQuota(context, remove_quota?.role ?? "", target),
  TEARDOWN: async ({ context, target }, { teardown }) => {
    const frameworkId = asId<FrameworkId>(teardown?.framework_id.value ?? "");
    if (!context.master.state().frameworks.has(frameworkId)) {
      return confirmReply(context, badRequest("No framework found with specified ID"), target);
    }
    const outcome = await context.master.submit({ kind: "teardown", frameworkId });
    return replyToOutcome(context, outcome, empty(200), target);
  },
  RESERVE_RESOURCES: ({ context, target }, { reserve_resources }) => {
    const { agent_id, resources = [], source } = reserve_resources ?? {};
    return applyAgentOperation(
      context,
      { type: "RESERVE", agentId: agent_id?.value ?? "", resources, source },
      target,
    );
  },
  UNRESERVE_RESOURCES: ({ context, target }, { unreserve_resources }) => {
    const { agent_id, resources = [] } = unreserve_resources ?? {};
    return applyAgentOperation(
      context,
      { type: "UNRESERVE", agentId: agent_id?.value ?? "", resources },
      target,
    );
  },
  CREATE_VOLUMES: ({ context, target }, { create_volumes }) => {
    const { agent_id, volumes = [] } = create_volumes ?? {};
    return applyAgentOperation(
      context,
      { type: "CREATE", agentId: agent_id?.value ?? "", resources: volumes },
      target,
    );
  },
  DESTROY_VOLUMES: ({ context, target }, { destroy_volumes }) => {
    const { agent_id, volumes = [] } = destroy_volumes ?? {};
    return applyAgentOperation(
      context,
      { type: "DESTROY", agentId: agent_id?.value ?? "", resources: volumes },
      target,
    );
  },
  GROW_VOLUME: growVolume,
  SHRINK_VOLUME: shrinkVolume,
  UPDATE_MAINTENANCE_SCHEDULE: ({ context, target }, { update_maintenance_schedule }) =>
    updateSchedule(context, update_maintenance_schedule?.schedule ?? {}, target),
  START_MAINTENANCE: ({ context, target }, { start_maintenance }) =>
    setMaintenanceMode(context, "start-maintenance", start_maintenance?.machines ?? [], target),
  STOP_MAINTENANCE: ({ context, target }, { stop_maintenance }) =>
    setMaintenanceMode(context, "stop-maintenance", stop_maintenance?.machines ?? [], target),
  DRAIN_AGENT: drainAgent,
  DEACTIVATE_AGENT: deactivateAgent,
  REACTIVATE_AGENT: reactivateAgent,
  MARK_AGENT_GONE: markAgentGone,
};
