// `/maintenance/schedule`, `/maintenance/status`, `/machine/down` and `/machine/up`.
import { decodeJson, encodeJson } from "../../../contract/codec/codec.ts";
import { messageTypes } from "../../../contract/message-types.ts";
import type { MachineID } from "../../../contract/types.ts";
import { type ApiContext, confirmReply } from "../../context.ts";
import { scheduleToWire } from "../../convert/maintenance.ts";
import { badRequest, legacyJson, type Reply } from "../../http/reply.ts";
import { maintenanceStatus as clusterMaintenanceStatus } from "../../operator/maintenance.ts";
import type { CallParser, PathRequest } from "../request.ts";
import { wrapList } from "./wrap-list.ts";

export function maintenanceSchedule(context: ApiContext, { target, jsonp }: PathRequest): Promise<Reply> {
  const schedule = scheduleToWire(context.master.state().maintenance.windows);
  const json = encodeJson(messageTypes.MaintenanceSchedule, schedule);
  return confirmReply(context, legacyJson(json, jsonp), target);
}

export function maintenanceStatus(context: ApiContext, { target, jsonp }: PathRequest): Promise<Reply> {
  const status = encodeJson(
    messageTypes.MaintenanceClusterStatus,
    clusterMaintenanceStatus(context.master.state()),
  );
  return confirmReply(context, legacyJson(status, jsonp), target);
}

export const parseSchedule: CallParser<"UPDATE_MAINTENANCE_SCHEDULE"> = ({ body }) => {
  const decoded = decodeJson(messageTypes.MaintenanceSchedule, body);
  if (!decoded.ok) return badRequest(stripErrorPrefix(decoded.error));
  return { type: "UPDATE_MAINTENANCE_SCHEDULE", update_maintenance_schedule: { schedule: decoded.value } };
};

export const parseMachineDown: CallParser<"START_MAINTENANCE"> = (request) => {
  const machines = parseMachines(request);
  return "status" in machines ? machines : { type: "START_MAINTENANCE", start_maintenance: machines };
};

export const parseMachineUp: CallParser<"STOP_MAINTENANCE"> = (request) => {
  const machines = parseMachines(request);
  return "status" in machines ? machines : { type: "STOP_MAINTENANCE", stop_maintenance: machines };
};

/** Parses a body that is a JSON list of machines. */
function parseMachines({ body }: PathRequest): { readonly machines: readonly MachineID[] } | Reply {
  const wrapped = wrapList(body, "machines");
  if (wrapped == null) return badRequest("Failed to parse the list of machines: expecting a JSON array");
  const decoded = decodeJson(messageTypes.MasterCallStartMaintenance, wrapped);
  return decoded.ok
    ? { machines: decoded.value.machines ?? [] }
    : badRequest(stripErrorPrefix(decoded.error));
}

/** Strips the prefix that these endpoints omit from decoding errors. */
function stripErrorPrefix(error: string): string {
  return error.replace(/^Failed to convert JSON into \w+ protobuf: /, "");
}
