// Dumps and exports decode encoded messages, and fall back to base64.
import { expect, it } from "vitest";
import { encodeStatus } from "../../../src/contract/codec/encoded-status.ts";
import { plainJson } from "../../../src/host/format/plain-json.ts";
import { toEncodedMessage } from "../../../src/kernel/encoded-message.ts";

const { bytes } = encodeStatus({ task_id: { value: "t" }, state: "TASK_RUNNING", message: "é" });
const unreadable = new Uint8Array(10).fill(9);

function render(wire: unknown): unknown {
  return JSON.parse(JSON.stringify({ state: "TASK_RUNNING", uuid: "00", at: 1, wire }, plainJson));
}

it.each([
  ["from bytes", (of: Uint8Array) => of],
  ["from a latin1 string", toEncodedMessage],
])("decodes a status %s, and shows a malformed one as base64", (_, form) => {
  expect(render(form(bytes))).toMatchObject({
    wire: { task_id: { value: "t" }, state: "TASK_RUNNING", message: "é" },
  });
  expect(render(form(unreadable))).toMatchObject({ wire: Buffer.from(unreadable).toString("base64") });
});

it("shows a malformed TaskInfo as base64", () => {
  const task = { role: "a", wire: toEncodedMessage(unreadable) };
  expect(JSON.parse(JSON.stringify(task, plainJson))).toEqual({
    role: "a",
    wire: Buffer.from(unreadable).toString("base64"),
  });
});
