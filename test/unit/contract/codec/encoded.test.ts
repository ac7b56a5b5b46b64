// Encoded TaskInfos.
import { describe, expect, it } from "vitest";
import {
  decodeProtobuf,
  type EncodedBytesCollector,
  encodeProtobuf,
} from "../../../../src/contract/codec/codec.ts";
import { encodedTaskInfo, readTaskInfo, taskInfoOf } from "../../../../src/contract/codec/encoded.ts";
import { messageTypes } from "../../../../src/contract/message-types.ts";
import type { TaskInfo } from "../../../../src/contract/types.ts";
import type { EncodedMessage } from "../../../../src/kernel/encoded-message.ts";

function task(name: string, more: Partial<TaskInfo> = {}): TaskInfo {
  return {
    name,
    task_id: { value: name },
    agent_id: { value: "S0" },
    resources: [{ name: "cpus", type: "SCALAR", scalar: { value: 0.1 } }],
    command: { value: "true" },
    ...more,
  };
}

describe("a TaskInfo", () => {
  it("survives a round trip, with the offers' role as the default allocation role", () => {
    const data = Uint8Array.from({ length: 256 }, (_, byte) => byte);
    const named = {
      name: "mem",
      type: "SCALAR",
      scalar: { value: 1 },
      allocation_info: { role: "x" },
    } as const;
    const [cpus] = task("a").resources ?? [];
    const info = task("grüße 界", { data, resources: [...(cpus === undefined ? [] : [cpus]), named] });
    const allocated = [{ ...cpus, allocation_info: { role: "dev" } }, named];
    expect(taskInfoOf(encodedTaskInfo(info), "dev")).toEqual({ ...info, resources: allocated });
  });

  it("keeps its original bytes when a call is decoded", () => {
    const tasks = [task("a"), task("b", { data: new Uint8Array([0, 255]) })];
    const bytes = encodeProtobuf(messageTypes.SchedulerCall, {
      type: "ACCEPT",
      accept: { offer_ids: [], operations: [{ type: "LAUNCH", launch: { task_infos: tasks } }] },
    });
    const collector: EncodedBytesCollector = { messageType: messageTypes.TaskInfo, bytesByMessage: null };
    const call = decodeProtobuf(messageTypes.SchedulerCall, bytes, collector);
    const decoded = (call.ok && call.value.accept?.operations?.[0]?.launch?.task_infos) || [];
    expect(decoded).toEqual(tasks);
    expect(decoded.map((each) => collector.bytesByMessage?.get(each))).toEqual(tasks.map(encodedTaskInfo));
  });

  it("is rejected if it is malformed", () => {
    expect(readTaskInfo("\u00ff" as EncodedMessage, "dev").ok).toBe(false);
    expect(readTaskInfo("" as EncodedMessage, "dev").ok).toBe(false);
  });

  it("is returned unchanged if it was never encoded", () => {
    const info = task("old");
    const stored = { ...info };
    expect(taskInfoOf(stored, "dev")).toBe(stored);
  });
});

describe("the tasks of one call", () => {
  const decodeTasks = (...tasks: readonly Uint8Array[]) => {
    const bytes = Buffer.concat(tasks.flatMap((each) => [Uint8Array.of(0x0a, each.length), each]));
    const collector: EncodedBytesCollector = { messageType: messageTypes.TaskInfo, bytesByMessage: null };
    const decoded = decodeProtobuf(messageTypes.OfferOperationLaunch, bytes, collector);
    return decoded.ok ? (decoded.value.task_infos ?? []) : [];
  };
  const encode = (info: TaskInfo) => encodeProtobuf(messageTypes.TaskInfo, info);

  it("share only the parts that are equal", () => {
    const tasks = [
      task("a"),
      task("b"),
      task("c", { command: { value: "trué" } }),
      task("d", { resources: [] }),
    ];
    const decoded = decodeTasks(...tasks.map(encode));
    expect(decoded).toEqual([...tasks.slice(0, 3), { ...tasks[3], resources: undefined }]);
    expect(decoded[1]?.command).toBe(decoded[0]?.command);
  });

  it("do not change when a second occurrence is merged into another task's part", () => {
    const user = Buffer.from("3a032a0178", "hex");
    const decoded = decodeTasks(
      encode(task("a")),
      Buffer.concat([encode(task("b")), user]),
      encode(task("c")),
    );
    expect(decoded).toEqual([task("a"), task("b", { command: { value: "true", user: "x" } }), task("c")]);
  });
});
