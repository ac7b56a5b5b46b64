// The refusals of `/v2/rollbacks`, and what `/v2/outcomes` says about a deployment.
// Guards: data and access.
import { expect, test } from "vitest";
import { listOutcomes } from "../../../../../src/frameworks/services/api/handlers/outcomes.ts";
import { rollBack } from "../../../../../src/frameworks/services/api/handlers/rollbacks.ts";
import { rollbackTarget } from "../../../../../src/frameworks/services/core/state/healthy-versions.ts";
import { defaultSettings } from "../../../../../src/frameworks/services/definitions/index.ts";
import type { Deployment, RunSpec, ServicesState } from "../../../../../src/frameworks/services/model.ts";
import { json, message } from "../../../../../src/frameworks/shared/api/reply.ts";
import { err } from "../../../../../src/kernel/result.ts";
import { memberOfShop } from "../../support/rights.ts";
import { app, FakeServices, stateOf } from "./fake-services.ts";

const WEB = "/shop/web";

function versionOn(day: number): RunSpec {
  const version = `2026-01-0${day}T00:00:00.000Z`;
  const versionInfo = { lastScalingAt: version, lastConfigChangeAt: version };
  return { kind: "app", definition: app(WEB, { cmd: `serve ${day}`, version, versionInfo }) };
}

const [FIRST, SECOND] = [{ ...versionOn(1), wasHealthy: true } as const, versionOn(2)];

function stateAt({ definition }: RunSpec, ...deployments: Deployment[]): ServicesState {
  return stateOf([definition], [], {
    versions: new Map([[WEB, new Map([FIRST, SECOND].map((each) => [each.definition.version, each]))]]),
    deployments: new Map(deployments.map((each) => [each.id, each])),
  });
}

function update(before: RunSpec, after: RunSpec): Deployment {
  return {
    id: "d-1",
    version: after.definition.version,
    steps: [[{ action: "RestartApplication", specId: WEB }]],
    step: 0,
    startedAt: 0,
    before: new Map([[WEB, before]]),
    after: new Map([[WEB, after]]),
  };
}

const UPDATED = stateAt(SECOND);
const UPDATING = stateAt(SECOND, update(FIRST, SECOND));
const requestOf = (query: string) =>
  ({ params: { id: "shop/web" }, query: new URLSearchParams(query) }) as never;
const send = (services: FakeServices, query = "", more = {}) =>
  rollBack({ services, settings: defaultSettings, ...more } as never, requestOf(query));
const refusal = (status: number, text: string) => ({
  status,
  content: { value: { message: expect.stringContaining(text) } },
});

test.each([
  ["of an unknown service", stateOf([]), "", refusal(404, `Service '${WEB}' does not exist`)],
  ["to something that is no version", UPDATED, "to=best", refusal(422, "'best' is not a version")],
  [
    "of a whole deployment to a version",
    UPDATING,
    `deployment=true&to=${FIRST.definition.version}`,
    refusal(400, "A whole deployment cannot be rolled back to a version"),
  ],
  [
    "during a rollback to the first version",
    stateAt(FIRST, update(SECOND, FIRST)),
    "",
    refusal(409, "has no older version"),
  ],
  ["of a deployment that ends meanwhile", UPDATING, "", refusal(409, "The deployment has just ended")],
])("a rollback %s is refused", async (_, state, query, expected) => {
  expect(await send(new FakeServices(state), query)).toMatchObject(expected);
});

test("a viewer may not roll back", async () => {
  const response = await send(new FakeServices(UPDATED), "", { rights: memberOfShop("viewer") });
  expect(response).toMatchObject(refusal(403, `change_services ${WEB}`));
});

test("a rollback names the deployment that it conflicts with", async () => {
  const services = new FakeServices(UPDATING);
  services.cancelDeployment = async () => err({ kind: "locked", deploymentIds: ["d-2"] });
  expect(await send(services)).toMatchObject(json({ deployments: [{ id: "d-2" }] }, 409));
});

test.each([
  ["update", stateAt(versionOn(3))],
  ["deletion", stateOf([])],
])("a rollback does not undo a concurrent %s", async (_, later) => {
  const services = new FakeServices(later);
  services.state = () => UPDATED;
  expect(await send(services)).toEqual(message(409, `${WEB} has just changed, so it was not rolled back`));
});

const outcomesOf = (state: ServicesState, query: string) =>
  listOutcomes({ services: new FakeServices(state) } as never, requestOf(query));

test("a request for outcomes must select some", () => {
  expect(outcomesOf(UPDATING, "service=")).toEqual(
    message(400, "Specify a service, a version or a deployment"),
  );
});

test.each([
  [{}, "running"],
  [{ pausedAt: 1 }, "paused"],
])("the outcome of a deployment with %j is %s", (fields, status) => {
  const state = stateAt(SECOND, { ...update(FIRST, SECOND), ...fields });
  expect(outcomesOf(state, "deployment=d-1")).toMatchObject(json({ outcomes: [{ service: WEB, status }] }));
});

test("a failed update does not return to a healthy version of a deleted service with the same name", () => {
  const created = versionOn(4);
  const targetAfter = (second: RunSpec) => {
    const history = new Map([FIRST, second, created].map((each) => [each.definition.version, each]));
    return rollbackTarget(new Map([[WEB, history]]), created);
  };
  expect(targetAfter(SECOND)).toBe(FIRST);
  expect(targetAfter({ ...SECOND, deletedAt: versionOn(3).definition.version })).toBe(created);
});
