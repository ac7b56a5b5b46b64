// Framework lookup for `tepui frameworks teardown`.
import { expect, it } from "vitest";
import { findFramework } from "../../../../../src/cli/commands/cluster/frameworks.ts";

function row(id: string, name: string, connected = true) {
  return { id, name, connected, registered_time: 0, tasks: [{ id: "t" }], unreachable_tasks: [] };
}

const state = {
  frameworks: [row("f-1", "web"), row("f-2", "batch", false), row("f-3", "batch"), row("f-4", "f-1")],
  completed_frameworks: [row("f-0", "old")],
};

it("finds a framework by ID first, then by unique name", () => {
  expect(findFramework("f-1", state).id).toBe("f-1");
  expect(findFramework("web", state).id).toBe("f-1");
});

it("lists the candidates for an ambiguous name and reports an unknown one", () => {
  expect(() => findFramework("batch", state)).toThrow(
    "use an ID: f-2 (disconnected, 1 task), f-3 (connected, 1 task)",
  );
  expect(() => findFramework("old", state)).toThrow("has already been removed");
  expect(() => findFramework("we", state)).toThrow("tepui frameworks list");
});
