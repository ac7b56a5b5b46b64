// A container needs its user's rights at every start, and the workload policy's consent.
import { expect, test, vi } from "vitest";
import { TIME_LIMIT_LABEL } from "../../../../../src/contract/batch-tasks.ts";
import { authorizeLaunch } from "../../../../../src/frameworks/docker/containers/authorization.ts";
import { allBut, memberOfShop, rightsWith } from "../../support/rights.ts";
import { testEngine } from "./engine.ts";

const PRIVILEGED = { Privileged: true };

function compose(service: string, HostConfig: object, oneoff = "False") {
  const labels = Object.entries({ project: "blog", service, oneoff });
  return {
    HostConfig,
    Labels: Object.fromEntries(labels.map(([key, value]) => [`com.docker.compose.${key}`, value])),
  };
}

test.each([
  ["not as root", {}, rightsWith({}, "root")],
  ["not as daemon", { User: "daemon:staff" }, rightsWith()],
  ["volume shop/db needs", { HostConfig: { Binds: ["db:/db"] } }, rightsWith({ change: allBut("/shop/db") })],
  [
    "Mounting Docker's socket needs",
    { HostConfig: { Binds: ["logs:/logs", "/var/run/docker.sock:/s"] } },
    rightsWith({ change: allBut("/shop/db") }),
  ],
])("both the creation and the start are refused: %s", async (cause, body, rights) => {
  const { engine, caller, create } = testEngine({ policy: { dockerSocket: true } });
  Object.assign(caller, { rights: memberOfShop("developer") });
  await authorizeLaunch(engine, caller, (await create({})).container);
  Object.assign(caller, { rights: null });
  const { container } = await create(body);
  Object.assign(caller, { rights });
  const refusal = { status: 403, message: expect.stringContaining(cause) };
  await expect(create(body)).rejects.toMatchObject(refusal);
  await expect(authorizeLaunch(engine, caller, container)).rejects.toMatchObject(refusal);
});

test("the policy is read again before a refusal, and only then", async () => {
  const { engine, create } = testEngine();
  const refresh = vi.fn(async () => Object.assign(engine.namespaces, { current: { policies: new Map() } }));
  Object.assign(engine.namespaces, { refresh });
  await create({});
  expect(refresh).not.toHaveBeenCalled();
  expect((await create({ HostConfig: PRIVILEGED })).warnings).toEqual([]);
});

test("only a service of a project in which nothing has run is created against the policy", async () => {
  const { create } = testEngine();
  await expect(create(compose("a", PRIVILEGED, "True"))).rejects.toThrow("--allow privileged");
  const { warnings } = await create(compose("a", { ...PRIVILEGED, Binds: ["/proc:/p"] }));
  expect(warnings.at(-1)).toContain("allows more (privileged, host-mounts)");
  Object.assign((await create(compose("b", {}))).container, { status: "exited" });
  await expect(create(compose("c", PRIVILEGED))).rejects.toThrow(/for the service c.*for the service a/);
});

test("a refusal leaves out running containers, those of the same service, and those outside a project", async () => {
  const { engine, caller, create } = testEngine({
    policy: { capabilities: ["NET_ADMIN"], privileged: true },
  });
  const other = { CapAdd: ["NET_ADMIN"] };
  const refused = [await create(compose("a", PRIVILEGED)), await create({ HostConfig: PRIVILEGED })];
  for (const body of [
    compose("a", other),
    compose("fine", {}),
    { HostConfig: other, Labels: { "com.docker.compose.service": "x" } },
  ])
    await create(body);
  Object.assign((await create(compose("b", other))).container, { status: "running" });
  Object.assign(engine, { namespaces: testEngine().engine.namespaces });
  for (const { container } of refused)
    for (const lister of [engine.containers, undefined])
      await expect(authorizeLaunch(engine, caller, container, lister)).rejects.toThrow(
        /^(?!.*for the service).* shop --allow privileged$/,
      );
});

test("an invalid time limit is refused", async () => {
  await expect(testEngine().create({ Labels: { [TIME_LIMIT_LABEL]: "soon" } })).rejects.toMatchObject({
    status: 400,
    message: expect.stringContaining(`the label ${TIME_LIMIT_LABEL} `),
  });
});
