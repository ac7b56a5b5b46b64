// Measures the codecs on the two most frequent messages of a busy master, as recorded from a real Mesos cluster.
import { readFileSync } from "node:fs";
import { decodeJson, decodeProtobuf, encodeJson, encodeProtobuf } from "../../src/contract/codec/codec.ts";
import type { MessageType } from "../../src/contract/codec/schema.ts";
import { messageTypes } from "../../src/contract/message-types.ts";
import { assert } from "../../src/kernel/assert.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { type Cell, cost } from "../suite/table.ts";

const { rounds, calls } = parseOptions(
  "Measures the time to decode and encode a recorded ACCEPT and UPDATE.",
  {
    rounds: [7, "rounds, of which the median counts"],
    calls: [3_000, "calls per round"],
  },
);

function recorded(file: string): unknown {
  return JSON.parse(readFileSync(new URL(`../../test/recorded/${file}`, import.meta.url), "utf8"));
}

function microsecondsOf(action: () => unknown): number {
  const times = Array.from({ length: rounds }, () => {
    const start = performance.now();
    for (let call = 0; call < calls; call++) action();
    return ((performance.now() - start) * 1_000) / calls;
  });
  return median(times);
}

function measure<Message>(name: string, type: MessageType<Message>, json: unknown): readonly Cell[] {
  const text = JSON.stringify(json);
  const decoded = decodeJson(type, text);
  assert(decoded.ok, "the recording decodes");
  const message = decoded.value;
  const bytes = encodeProtobuf(type, message);
  const actions = [
    () => decodeProtobuf(type, bytes),
    () => encodeProtobuf(type, message),
    () => decodeJson(type, text),
    () => encodeJson(type, message),
  ];
  return [name, ...actions.map((action) => cost(microsecondsOf(action), "µs"))];
}

const accept = recorded("scheduler/launch-health-and-check.json") as { request: { body: unknown } };
const update = recorded("pairs/scheduler-event-update.json") as { json: unknown };
report({
  id: "contract",
  columns: ["Message", "Decode protobuf", "Encode protobuf", "Decode JSON", "Encode JSON"],
  rows: [
    measure("ACCEPT", messageTypes.SchedulerCall, accept.request.body),
    measure("UPDATE", messageTypes.SchedulerEvent, update.json),
  ],
});
