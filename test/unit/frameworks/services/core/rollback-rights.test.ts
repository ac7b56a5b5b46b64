// A rollback may skip versions, and is authorized against the version that it restores.
import { expect, test } from "vitest";
import { RestrictedServices } from "../../../../../src/frameworks/services/api/auth/restricted-services.ts";
import type { Rights } from "../../../../../src/frameworks/shared/auth/rights.ts";
import { createRejection } from "../../../../../src/frameworks/shared/definitions/rejection.ts";
import { app } from "../placement/samples.ts";
import { World } from "./world.ts";

const denied = createRejection(403, "may not run as root");
const notAsRoot: Pick<Rights, "mayChange" | "loadUserVerdicts" | "checkLaunch"> = {
  mayChange: () => true,
  loadUserVerdicts: () => Promise.resolve(),
  checkLaunch: ({ users }) => ([...users].includes("root") ? denied : undefined),
};

test("a user who may not run as root cannot roll back to a healthy version that does", async () => {
  const world = new World();
  await world.change({ "/web": app({ id: "/web", user: "root" }) });
  await world.clock.advance(5_000);
  world.behave = () => ["TASK_FAILED"];
  for (const cmd of ["broken 1", "broken 2"]) {
    await world.change({ "/web": app({ id: "/web", user: "web", cmd }) }, { force: true });
  }
  const [id = ""] = world.services.state().deployments.keys();
  const services = new RestrictedServices(world.services, notAsRoot as Rights);
  expect(await world.runUntilSettled(services.cancelDeployment(id, { force: false }))).toEqual({
    ok: false,
    error: denied,
  });
});
