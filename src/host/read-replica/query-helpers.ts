// The decoding and formatting functions that the host provides to history queries.
import { setTimeout as pause } from "node:timers/promises";
import { inflateRawSync } from "node:zlib";
import { taskNameMatcher } from "../../contract/codec/task-name.ts";
import type { HistoryDependencies } from "../../history/index.ts";
import { describeAgent, formatWhyReport } from "../format/why-report.ts";

export const historyQueryHelpers: HistoryDependencies = {
  parseTime: Date.parse,
  matchTaskName(name) {
    const hasName = taskNameMatcher(name);
    return ({ wire }) => hasName(wire);
  },
  formatWhy: formatWhyReport,
  formatAgentVerdict: describeAgent,
  inflate: (compressed) => inflateRawSync(Buffer.from(compressed, "base64")).toString("utf8"),
  yieldToEventLoop: () => pause(0),
};
