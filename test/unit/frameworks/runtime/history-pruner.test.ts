// The frameworks of one process give up their history together.
import { expect, test } from "vitest";
import { HistoryPruner } from "../../../../src/frameworks/runtime/history-pruner.ts";

test.each([
  [
    4,
    [
      [10, 40],
      [20, 30],
    ],
  ],
  [2, [[10], [20]]],
  [-1, [[], []]],
])("with room for %d items, the oldest ones of any framework go", async (room, expected) => {
  const histories = [
    [10, 40],
    [20, 30],
  ].map((ages) => new Set(ages.map((ageMs) => ({ ageMs }))));
  const pruner = new HistoryPruner();
  for (const history of histories) {
    let isCrowded = false;
    const refreshSpace = async () => {
      isCrowded = histories.reduce((sum, { size }) => sum + size, 0) > room;
    };
    pruner.users.add({
      writer: { isCrowded: () => isCrowded, refreshSpace },
      history: () => ({
        items: [...history],
        async remove(due) {
          for (const item of due) history.delete(item);
        },
      }),
    });
  }
  await pruner.makeRoom();
  expect(histories.map((history) => [...history].map(({ ageMs }) => ageMs))).toEqual(expected);
});
