// Filters responses for a client that may not view everything.
import { expect, test } from "vitest";
import type { Permission } from "../../../src/access/actions.ts";
import { visibleTo } from "../../../src/access/visible.ts";

function seenWith(...permissions: readonly Permission[]) {
  const viewer = { sees: (asked: Permission) => permissions.includes(asked), framework: () => undefined };
  return (answer: unknown, name = "") => visibleTo(viewer, answer, name);
}

test("standalone containers require an additional permission", () => {
  const own = { container_id: { value: "alone" } };
  const tasks = { container_id: { value: "task" }, framework_id: { value: "f" } };
  expect(seenWith("view_containers")({ containers: [own, tasks] })).toEqual({ containers: [tasks] });
  // It could be nested in a task's container, which has no framework id either.
  expect(seenWith("view_standalone_containers")({ containers: [own] })).toEqual({ containers: [] });
  expect(seenWith("view_containers", "view_standalone_containers")([own], "containers")).toEqual([own]);
  const older = [
    { container_id: "alone", framework_id: "" },
    { container_id: "task", framework_id: "f" },
  ];
  expect(seenWith("view_containers")(older, "containers")).toEqual(older.slice(1));
});
