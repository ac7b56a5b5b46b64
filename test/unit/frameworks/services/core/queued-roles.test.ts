import { expect, test } from "vitest";
import { QueuedRoles } from "../../../../../src/frameworks/services/core/offers/queued-roles.ts";

test("yields both roles of an app that is queued in two, until it leaves a role or is in backoff", () => {
  const roles = new QueuedRoles();
  roles.count("*", "/web", 1);
  roles.count("db", "/web", 1);
  roles.count("db", "/web", 1);
  roles.count("db", "/other", 1);
  expect([...roles.launchable(() => true)]).toEqual(["*", "db"]);
  expect([...roles.launchable((id) => id !== "/web")]).toEqual(["db"]);
  roles.count("*", "/web", -1);
  roles.count("db", "/web", -1);
  expect([...roles.launchable(() => true)]).toEqual(["db"]);
});
