// Converts a stored TaskStatus to Mesos' message. Statuses from agents stay encoded until their fields are needed.

import { decodeStatus } from "../../contract/codec/encoded-status.ts";
import { DIGEST_STATUS_LABEL, HEALTHCHECK_STATUS_LABEL } from "../../contract/image-labels.ts";
import type { TaskStatus as WireStatus } from "../../contract/types.ts";
import { assert } from "../../kernel/assert.ts";
import type { TaskStatus } from "../../state/model.ts";

export function statusToWire(status: TaskStatus): WireStatus {
  const wire = tryStatusToWire(status);
  assert(wire !== undefined, "a status that was validated on arrival can be decoded");
  return wire;
}

/** For readers of logs. Returns undefined if the status cannot be decoded. */
export function tryStatusToWire({ wire, data }: TaskStatus): WireStatus | undefined {
  const bytes = typeof wire === "string" ? Buffer.from(wire, "latin1") : wire;
  if (!(bytes instanceof Uint8Array)) return bytes as unknown as WireStatus;
  const decoded = decodeStatus({ bytes, data: data ?? null });
  return decoded.ok ? decoded.value : undefined;
}

/** @param previous the status that supplies the fields that a master cannot know */
export function inheritStatusFields(status: TaskStatus, previous: TaskStatus | undefined): WireStatus {
  const wire = statusToWire(status);
  if (previous === undefined) return wire;
  const { healthy, check_status, container_status, labels } = statusToWire(previous);
  const ofImage = (labels?.labels ?? []).filter(
    ({ key }) => key === DIGEST_STATUS_LABEL || key === HEALTHCHECK_STATUS_LABEL,
  );
  return {
    ...(ofImage.length === 0 ? {} : { labels: { labels: ofImage } }),
    ...wire,
    ...(healthy === undefined ? {} : { healthy }),
    ...(check_status === undefined ? {} : { check_status }),
    ...(container_status === undefined ? {} : { container_status }),
  };
}
