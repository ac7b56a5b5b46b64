// Tests the comparison of two commits' figures, and the chart.
import { describe, expect, test } from "vitest";
import { renderChart } from "../../../bench/suite/chart.ts";
import { compareRounds } from "../../../bench/suite/compare.ts";
import { type Cell, cost, type Figure, rate, reference, type Table } from "../../../bench/suite/table.ts";

function table(rows: readonly (readonly Cell[])[]): Table {
  return { id: "t", columns: ["Case", "Result"], rows };
}

describe("comparing two commits", () => {
  const roundsOf = (kind: (value: number) => Figure, values: readonly number[]) =>
    values.map((value) => [table([["a", kind(value)]])]);
  const percentOfTicks = (ticks: number) => 100 * ((ticks * 10) / 3_000);

  test.each([
    ["a lower rate", rate, [100, 102, 98], [70, 71, 69], ["worse"]],
    ["a lower cost", cost, [100, 102, 98], [70, 71, 69], ["better"]],
    ["a higher cost", cost, [13, 14, 12], [69, 60, 75], ["worse"]],
    ["a change within the tolerance", cost, [100, 100, 100], [109, 109, 109], ["unchanged"]],
    ["a change within the noise", rate, [100, 120, 85], [70, 80, 60], ["unchanged"]],
    [
      "a change that equals the noise",
      cost,
      [1, 1, 1].map(percentOfTicks),
      [2, 2, 3].map(percentOfTicks),
      ["unchanged"],
    ],
    ["a peer's figure", reference, [100, 100], [10, 10], []],
  ])("%s", (_, kind, before, after, verdicts) => {
    const comparisons = compareRounds(roundsOf(kind, before), roundsOf(kind, after), 0.1);
    expect(comparisons.map(({ verdict }) => verdict)).toEqual(verdicts);
  });

  test("matches rows by their labels, and rows with the same label by their order", () => {
    const before = table([
      ["a", cost(1)],
      ["a", cost(50)],
      ["b", cost(9, "s")],
      ["removed", cost(1)],
    ]);
    const after = table([
      ["added", cost(7)],
      ["a", cost(1)],
      ["a", cost(99)],
      ["b", cost(9_000, "ms")],
    ]);
    expect(compareRounds([[before]], [[after]], 0.1)).toEqual([
      { name: "t: a: Result", before: cost(1), after: cost(1), verdict: "unchanged" },
      { name: "t: a (2): Result", before: cost(50), after: cost(99), verdict: "worse" },
    ]);
  });
});

describe("the chart", () => {
  const chart = renderChart([
    {
      ...table([]),
      headlines: [
        { name: "failover", figure: cost(100), peer: { name: "etcd", value: 400 } },
        { name: "without a peer", figure: cost(1) },
      ],
      targets: [
        { name: "twice the rate", figure: rate(2, "× etcd"), bound: 10 },
        { name: "no ratio", figure: rate(2), bound: 10 },
        { name: "<twice> & the cost", figure: cost(2, "× dockerd"), bound: 10 },
        { name: "no cost", figure: cost(-5, "× etcd"), bound: 10 },
      ],
    },
  ]);

  test("has a bar for each comparison with a peer, whose length is the logarithm of the ratio", () => {
    const bars = [...chart.matchAll(/class="(better|worse)" x="(\d+)" y="\d+" width="(\d+)"/g)];
    const [, , origin, doubling] = (bars[1] ?? []).map(Number);
    const inDoublings = (pixels: number) => pixels / Number(doubling);
    expect(
      bars.map(([, kind, x, width]) => [
        kind,
        inDoublings(Number(x) - Number(origin)),
        inDoublings(Number(width)),
      ]),
    ).toEqual([
      ["better", 0, 2],
      ["better", 0, 1],
      ["worse", -1, 1],
      ["better", 0, 4],
    ]);
  });

  test("escapes its labels", () => {
    expect(chart).toContain(">&lt;twice> &amp; the cost</text>");
  });
});
