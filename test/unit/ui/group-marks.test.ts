// A thousand agents that joined are one line of what happened last.
import { expect, test } from "vitest";
import { groupMarks } from "../../../web/src/pages/group-marks.ts";

test("what says the same of one after the other is told once, what came in between apart", () => {
  const mark = (kind: string, text: string) => ({ index: 1, wall: 1, kind, text });
  const joined = Array.from({ length: 1_000 }, (_, i) => mark("agent", `Agent host-${i}:5051 joined`));
  const lost = mark("agent", "Agent host-1:5051 is out of reach");
  const leads = ["m1", "m2"].map((id) => mark("election", `Master ${id} leads`));
  expect(groupMarks([...joined, lost, ...joined.slice(0, 2), ...leads])).toEqual([
    { mark: joined[0], others: 999 },
    { mark: lost, others: 0 },
    ...joined.slice(0, 2).map((item) => ({ mark: item, others: 0 })),
    ...leads.map((item) => ({ mark: item, others: 0 })),
  ]);
});
