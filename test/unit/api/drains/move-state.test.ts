// What a drain and `tepui volume move` report about a move.
// Guards: data.

import { expect, test } from "vitest";
import { moveStateOf } from "../../../../src/contract/drains/move-state.ts";
import type { VolumeInfo } from "../../../../src/contract/named-volumes.ts";

const TARGET = { agentId: "A2", hostname: "there" };
const PLAN = { ...TARGET, volumes: [{ name: "data", owner: "" }] };
const VOLUME: VolumeInfo = {
  name: "data",
  owner: "",
  sizeMb: 128,
  agentId: "A1",
  hostname: "here",
  path: "volumes/data",
  createdAt: 0,
  status: "available",
  users: [{ frameworkId: "f", taskId: "db.1" }],
};

test("a move is done only if the volume is on the target", () => {
  expect(moveStateOf(PLAN, [{ ...VOLUME, ...TARGET }])).toEqual({ kind: "done" });
  expect(moveStateOf(PLAN, [VOLUME])).toEqual({
    kind: "failed",
    text: "data stays on here. it was moved back",
  });
  expect(moveStateOf(PLAN, [undefined])).toEqual({
    kind: "failed",
    text: "volume data was removed, or has a new owner",
  });
});

test.each<[string, Omit<NonNullable<VolumeInfo["move"]>, keyof typeof TARGET>, Partial<VolumeInfo>]>([
  [
    "checking there. Pulling postgres",
    { phase: "copying", progress: { pass: 1, bytes: 0, waitsFor: "Pulling postgres" } },
    {},
  ],
  ["copying to there, pass 2, 3 MB", { phase: "copying", progress: { pass: 2, bytes: 3 * 2 ** 20 } }, {}],
  ["waiting for the minimum of /db", { phase: "copying", budget: "the minimum of /db" }, {}],
  ["stopping db.1", { phase: "stopping" }, {}],
  ["copying the difference to there", { phase: "stopping" }, { users: [] }],
  ["switching to there", { phase: "switched" }, { users: [] }],
  // A Ceph volume has nothing to copy.
  ["switching to there", { phase: "stopping" }, { users: [], driver: "rbd" }],
])("a move in progress is described as %j, given %j", (text, move, fields) => {
  const volume = { ...VOLUME, ...fields, move: { ...TARGET, ...move } };
  expect(moveStateOf(PLAN, [volume])).toEqual({ kind: "moving", text });
});
