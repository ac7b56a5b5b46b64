// The decoding and formatting functions that the host provides to history queries.
import { setTimeout as pause } from "node:timers/promises";
import { inflateRawSync } from "node:zlib";
import { isTaskCalled } from "../contract/task-name.ts";
import type { Words } from "../history/index.ts";
import { aboutAgent, whyText } from "./why-text.ts";

export const historyWords: Words = {
  readTime: Date.parse,
  namesTask(name) {
    const isCalled = isTaskCalled(name);
    return ({ wire }) => isCalled(wire);
  },
  whyText,
  whyAgentText: aboutAgent,
  inflate: (packed) => inflateRawSync(Buffer.from(packed, "base64")).toString("utf8"),
  rest: () => pause(0),
};
