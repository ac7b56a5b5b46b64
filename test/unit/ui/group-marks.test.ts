// Tests that similar marks, such as a thousand agent registrations, collapse into one line.
import { expect, test } from "vitest";
import { groupMarks } from "../../../web/src/pages/group-marks.ts";

test("collapses long runs of similar marks, and lists the others separately", () => {
  const mark = (kind: string, text: string) => ({ index: 1, wall: 1, kind, text });
  const registered = Array.from({ length: 1_000 }, (_, i) =>
    mark("agent", `Agent host-${i}:5051 registered`),
  );
  const lost = mark("agent", "Agent host-1:5051 became unreachable");
  const elections = ["m1", "m2"].map((id) => mark("election", `Master ${id} was elected leader`));
  expect(groupMarks([...registered, lost, ...registered.slice(0, 2), ...elections])).toEqual([
    { mark: registered[0], others: 999 },
    { mark: lost, others: 0 },
    ...registered.slice(0, 2).map((item) => ({ mark: item, others: 0 })),
    ...elections.map((item) => ({ mark: item, others: 0 })),
  ]);
});
