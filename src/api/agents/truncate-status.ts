// Truncates task statuses that are too large for the replicated log.
import { decodeStatus, type EncodedStatus, encodeStatus } from "../../contract/codec/encoded-status.ts";
import type { TaskStatus } from "../../contract/types.ts";
import { STATUS_BYTES_MAX, STATUS_TEXT_CHARACTERS_MAX } from "../limits.ts";

export function limitStatusSize(status: EncodedStatus): EncodedStatus {
  return isTooLarge(status) ? truncateStatus(status) : status;
}

function isTooLarge({ bytes, data }: EncodedStatus): boolean {
  return bytes.length + (data?.length ?? 0) > STATUS_BYTES_MAX;
}

/** Drops the large optional fields. If the status is still too large, only the essential fields remain. */
function truncateStatus(status: EncodedStatus): EncodedStatus {
  const decoded = decodeStatus(status);
  if (!decoded.ok) return { ...status, data: null };
  const { data: _data, labels: _labels, limitation: _limitation, ...rest } = decoded.value;
  const message = (rest.message ?? "").slice(0, STATUS_TEXT_CHARACTERS_MAX);
  const truncated = encodeStatus({ ...rest, message });
  return isTooLarge(truncated) ? encodeStatus({ ...essentialFields(rest), message }) : truncated;
}

function essentialFields({ task_id, state, source, reason, timestamp, uuid }: TaskStatus): TaskStatus {
  return {
    task_id,
    state,
    ...(source === undefined ? {} : { source }),
    ...(reason === undefined ? {} : { reason }),
    ...(timestamp === undefined ? {} : { timestamp }),
    ...(uuid === undefined ? {} : { uuid }),
  };
}
