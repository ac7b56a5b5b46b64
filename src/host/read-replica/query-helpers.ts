// The decoding and formatting functions that the host provides to history queries.

import { tryStatusToWire } from "../../api/convert/statuses.ts";
import { inflateValue } from "../../api/store/inflate.ts";
import { decodeStatus } from "../../contract/codec/encoded-status.ts";
import { taskNameMatcher } from "../../contract/codec/task-name.ts";
import { DIGEST_STATUS_LABEL, labelValue } from "../../contract/image-labels.ts";
import type { HistoryDependencies } from "../../history/index.ts";
import { encodedMessageBytes } from "../../kernel/encoded-message.ts";
import { formatTaskStatuses } from "../format/task-statuses.ts";
import { whatifInThread } from "./whatif-thread.ts";

export const historyQueryHelpers: HistoryDependencies = {
  parseTime: Date.parse,
  matchTaskName(name) {
    const hasName = taskNameMatcher(name);
    return ({ wire }) => hasName(wire);
  },
  formatTaskStatuses,
  inflate: inflateValue,
  decodeStatus({ wire }) {
    const bytes = typeof wire === "string" ? encodedMessageBytes(wire) : wire;
    if (!(bytes instanceof Uint8Array)) return bytes;
    const status = decodeStatus({ bytes, data: null });
    return status.ok ? status.value : {};
  },
  imageDigestOf: ({ statuses }) =>
    statuses.map((each) => labelValue(tryStatusToWire(each) ?? {}, DIGEST_STATUS_LABEL)).find(Boolean),
  runWhatif: whatifInThread(),
};
