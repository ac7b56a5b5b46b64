import { expect, test } from "vitest";
import { WaitingRoles } from "../../../../../src/frameworks/services/core/waiting-roles.ts";

test("yields both roles of an app that is queued in two, until it leaves a role or is in backoff", () => {
  const roles = new WaitingRoles();
  roles.count("*", "/web", 1);
  roles.count("db", "/web", 1);
  roles.count("db", "/web", 1);
  roles.count("db", "/other", 1);
  expect([...roles.open(() => true)]).toEqual(["*", "db"]);
  expect([...roles.open((id) => id !== "/web")]).toEqual(["db"]);
  roles.count("*", "/web", -1);
  roles.count("db", "/web", -1);
  expect([...roles.open(() => true)]).toEqual(["db"]);
});
