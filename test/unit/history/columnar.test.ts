// Tests that records survive a round trip through the columnar encoding.
import { expect, test } from "vitest";
import { decodeTable, encodeTable } from "../../../src/history/columnar.ts";

test("round-trips records of several shapes, with nested and empty arrays", () => {
  const records = [
    { id: "a", parts: [{ at: 1 }, { at: 2 }], pairs: [["x", 1]], all: [new Map([["k", 1]])], note: null },
    { id: "", parts: [], pairs: [], all: [], note: "n" },
    { id: "b", other: true },
    { id: "c", parts: [{ at: 3, why: "w" }], pairs: [["y", 2]], all: [new Map()], note: null },
  ];
  const table = encodeTable(records);
  expect(decodeTable(table)).toEqual(records);
  const [shape] = table.shapes;
  expect(shape?.columns.map(({ kind }) => kind)).toEqual(["few", "lists", "any", "any", "few"]);
});
