// What one client sees of the services, which of its changes reach the core, and what the audit log says about them.
import { describe, expect, test, vi } from "vitest";
import { requirementsOfSpec } from "../../../../../src/frameworks/services/api/auth/launch-requirements.ts";
import { eventForMember, POD_ID } from "../../../../../src/frameworks/services/api/auth/member-events.ts";
import { RestrictedServices } from "../../../../../src/frameworks/services/api/auth/restricted-services.ts";
import type { DesiredState, RunSpec } from "../../../../../src/frameworks/services/model.ts";
import type { Rights } from "../../../../../src/frameworks/shared/auth/rights.ts";
import { err, ok, type Result } from "../../../../../src/kernel/result.ts";
import { allBut, memberOfShop, only, rightsWith } from "../../support/rights.ts";
import { app, pod } from "../placement/samples.ts";
import { app as definition, running, stateOf } from "./fake-services.ts";

const [WEB, DB] = ["/shop/web", "/bank/db"];
const [DEVELOPER, VIEWER, ADMIN] = [
  () => memberOfShop("developer"),
  () => memberOfShop("viewer"),
  () => rightsWith(),
];
const offerOf = (role?: string) => ({ offer: { allocation_info: role && { role } } });
const deployment = (ids: string[], before = {}) => ({
  before: new Map(ids.map((id) => [id, app({ id, version: "0", ...before })])),
  after: new Map(ids.map((id) => [id, undefined])),
});

function setUp(rights: Rights) {
  const byPath = <Value>(value: Value) => new Map([WEB, DB].map((id) => [id, value]));
  const deployments = {
    own: deployment([WEB]),
    both: {
      ...deployment([WEB, DB]),
      step: 0,
      steps: [WEB, DB].map((specId) => [{ action: "RestartApplication", specId }]),
    },
    daemon: deployment([WEB], { user: "daemon" }),
    created: { ...deployment([WEB]), before: new Map([[WEB, undefined]]) },
  };
  const state = stateOf(
    [definition(WEB, { env: { A: "a" } }), definition(DB, { dependencies: [WEB] })],
    [running(WEB, 1), running(DB, 2)],
    {
      deployments: new Map(Object.entries(deployments)),
      delays: byPath({}),
      lastFailures: byPath({}),
      offers: byPath({ unusedOffers: ["shop/a", "bank", undefined].map(offerOf) }),
    } as never,
  );
  /** The audit records of what the core has accepted. */
  const audited: string[] = [];
  const core = {
    state: vi.fn(() => state),
    change: async (change: (desired: DesiredState, version: string) => Result<unknown, unknown>) => {
      const next = change(state.desired, "next");
      return next.ok ? ok("changed") : next;
    },
    kill: async () => ok("killed"),
    cancelDeployment: async () => ok("canceled"),
    promote: async () => ok("promoted"),
    resetDelay: (id: string) => id === WEB,
    rebalance: vi.fn(async (ids: string[], { dryRun }: { dryRun: boolean }) => ({
      moves: ids.map((service) => ({ service, dryRun })),
      ids,
    })),
    async onBehalfOf(
      record: { principal: string; action: string; about: string[] },
      act: () => Promise<{ ok?: boolean }>,
    ) {
      const result = await act();
      if (result.ok !== false) audited.push([record.principal, record.action, ...record.about].join(" "));
      return result;
    },
  };
  const services = new RestrictedServices(core as never, rights);
  /** Returns the refusal, or else the audit record. */
  const outcome = async (asking: Promise<Result<unknown, unknown>>) => {
    const result = await asking;
    return result.ok
      ? audited.join()
      : (Object(result.error).body?.message.replace(/^Permission denied|(?<=\)): .*/g, "") ?? result.error);
  };
  return { state, core, services, audited, outcome };
}

describe("the state", () => {
  test("has only what a member may view, without confidential values for a viewer", () => {
    const { services, state } = setUp(VIEWER());
    const { desired, versions, instances, instancesOf, deployments, delays, lastFailures, offers } =
      services.state();
    for (const map of [desired.specs, versions, instancesOf, delays, lastFailures, offers])
      expect([...map.keys()]).toEqual([WEB]);
    expect([[...instances.values()], [...deployments.keys()], [...desired.groups.keys()]]).toEqual([
      [running(WEB, 1)],
      ["own", "daemon", "created"],
      ["/", "/shop"],
    ]);
    expect([desired.specs.get(WEB), ...(versions.get(WEB)?.values() ?? [])]).toMatchObject(
      Array(2).fill({ definition: { env: { A: "(redacted)" } } }),
    );
    expect(offers.get(WEB)).toEqual({ unusedOffers: [offerOf("shop/a")] });
    expect(services.unrestrictedState()).toBe(state);
  });

  test("is whole for an admin, and is filtered once for each state of the core", () => {
    const [admin, reader, partial] = [
      ADMIN(),
      rightsWith({ change: only() }),
      rightsWith({ view: only(WEB, "/bank"), change: only() }),
    ].map(setUp);
    expect(admin?.services.state()).toBe(admin?.state);
    const first = reader?.services.state();
    expect([
      first === reader?.state,
      first === reader?.services.state(),
      first?.desired.groups === reader?.state.desired.groups,
      first?.instances.size,
    ]).toEqual([false, true, true, 2]);
    reader?.core.state.mockReturnValue({ ...reader.state });
    expect(reader?.services.state()).not.toBe(first);
    const { desired, offers } = partial?.services.state() ?? {};
    expect([[...(desired?.groups.keys() ?? [])], offers?.get(WEB)?.unusedOffers.length]).toEqual([
      ["/", "/shop", "/bank"],
      3,
    ]);
  });
});

type Edit = (desired: DesiredState) => Result<DesiredState, string>;

/** An undefined value deletes the entry. */
function edit(
  specs: Record<string, RunSpec | undefined>,
  groups: Record<string, object | undefined> = {},
): Edit {
  const changed = <Value>(all: ReadonlyMap<string, Value>, entries: [string, unknown][]) =>
    new Map([...new Map([...all, ...entries])].filter(([, value]) => value !== undefined)) as Map<
      string,
      Value
    >;
  const newGroups = Object.entries(groups).map(([id, more]): [string, unknown] => [
    id,
    more && { id, dependencies: [], version: "next", ...more },
  ]);
  return (desired) =>
    ok({ specs: changed(desired.specs, Object.entries(specs)), groups: changed(desired.groups, newGroups) });
}

const put = (id: string, fields = {}) => edit({ [id]: app({ id, ...fields }) });
const ONLY_WEB = () => rightsWith({ change: only(WEB, "/new/a") });

test.each<[() => Rights, Edit, string]>([
  [DEVELOPER, put(WEB), `kim changed service ${WEB}`],
  [DEVELOPER, edit({ [WEB]: undefined }), `kim deleted service ${WEB}`],
  [
    DEVELOPER,
    edit({ [WEB]: undefined, "/shop/a": app({ id: "/shop/a" }) }),
    `kim changed service /shop/a ${WEB}`,
  ],
  [DEVELOPER, edit({}, { "/shop/a": {} }), "kim changed service /shop/a"],
  [VIEWER, put(WEB), ` (change_services ${WEB})`],
  [DEVELOPER, put(DB), ` (change_services ${DB})`],
  [DEVELOPER, put(WEB, { dependencies: ["/shop/a", DB] }), ` (view_services ${DB})`],
  [DEVELOPER, edit({}, { "/shop": { dependencies: [DB] } }), ` (view_services ${DB})`],
  [DEVELOPER, (desired) => err(`sees ${[...desired.specs.keys()]}`), `sees ${WEB}`],
  [DEVELOPER, (desired) => (desired.specs.has(DB) ? err("conflict") : ok(desired)), "conflict"],
  [
    DEVELOPER,
    (desired) => ok({ ...desired, specs: new Map() }),
    ": the change affects services outside your namespaces",
  ],
  [ADMIN, (desired) => ok({ ...desired, specs: new Map() }), `kim deleted service ${WEB} ${DB}`],
  [DEVELOPER, put(WEB, { user: "daemon" }), "not as daemon"],
  [
    DEVELOPER,
    put(WEB, { secrets: { a: { source: "bank/a" } } }),
    " (secret bank/a needs change_services /bank/a)",
  ],
  [() => memberOfShop("developer", { unixUser: "kim" }), put(WEB), " (run_tasks root)"],
  [() => rightsWith({ view: allBut(DB), change: allBut(DB) }), put(DB), ` (change_services ${DB})`],
  [ONLY_WEB, edit({ [WEB]: app({ id: WEB }) }, { "/": {}, "/shop": {} }), `kim changed service ${WEB}`],
  [ONLY_WEB, edit({ [WEB]: undefined }, { "/shop": undefined }), `kim deleted service ${WEB}`],
  [ONLY_WEB, edit({ "/new/a": app({ id: "/new/a" }) }, { "/new": {} }), "kim changed service /new/a"],
  [
    ONLY_WEB,
    edit({ [WEB]: app({ id: WEB }) }, { "/shop": { enforceRole: true } }),
    " (change_services /shop)",
  ],
  [ONLY_WEB, edit({}, { "/shop": {} }), " (change_services /shop)"],
  [() => rightsWith({ principal: null }), put(WEB), ""],
])("a change is refused as a whole, or audited: case %#", async (rights, change, expected) => {
  const { services, outcome } = setUp(rights());
  expect(await outcome(services.change(change))).toBe(expected);
});

const DENIED = ` (change_services ${DB})`;

test.each<[() => Rights, (services: RestrictedServices) => Promise<Result<unknown, unknown>>, string]>([
  [DEVELOPER, (each) => each.change(ok, { restart: [WEB] }), `kim restarted service ${WEB}`],
  [ONLY_WEB, (each) => each.change(ok, { restart: [WEB, DB] }), DENIED],
  [DEVELOPER, (each) => each.kill([running(WEB, 1).id, "unknown"]), `kim killed instances of ${WEB}`],
  [DEVELOPER, (each) => each.kill([running(WEB, 1).id, running(DB, 2).id]), DENIED],
  [DEVELOPER, (each) => each.promote(WEB, { force: false }), `kim promoted the canaries of ${WEB}`],
  [DEVELOPER, (each) => each.promote(DB, { force: false }), DENIED],
  [DEVELOPER, (each) => each.cancelDeployment("own", { force: false }), `kim rolled back ${WEB}`],
  [DEVELOPER, (each) => each.cancelDeployment("created", { force: false }), `kim rolled back ${WEB}`],
  [DEVELOPER, (each) => each.cancelDeployment("daemon", { force: false }), "not as daemon"],
  [
    DEVELOPER,
    (each) => each.cancelDeployment("daemon", { force: true }),
    `kim cancelled the deployment of ${WEB}`,
  ],
  [DEVELOPER, (each) => each.cancelDeployment("both", { force: false }), ""],
  [
    DEVELOPER,
    (each) => each.cancelDeployment("both", { force: false, specId: WEB }),
    ": the change affects services outside your namespaces",
  ],
  [ONLY_WEB, (each) => each.cancelDeployment("both", { force: true }), DENIED],
  [ADMIN, (each) => each.cancelDeployment("unknown", { force: false }), ""],
])("other requests need the right to change their services: case %#", async (rights, ask, expected) => {
  const { services, outcome } = setUp(rights());
  expect(await outcome(ask(services))).toBe(expected);
});

test("a rebalance leaves out the services that the client may not change, and a dry run is not audited", async () => {
  const { services, audited } = setUp(DEVELOPER());
  const planOf = (dryRun: boolean) => ({ ids: [WEB], moves: [{ service: WEB, dryRun }] });
  expect([
    await services.rebalance([WEB, DB], { dryRun: true }),
    await services.rebalance([DB], { dryRun: false }),
    [...audited],
  ]).toEqual([planOf(true), { ids: [], moves: [] }, []]);
  expect([await services.rebalance([WEB, DB], { dryRun: false }), audited]).toEqual([
    planOf(false),
    [`kim rebalanced ${WEB}`],
  ]);
  expect([
    services.resetDelay(WEB),
    services.resetDelay("/shop/a"),
    setUp(VIEWER()).services.resetDelay(WEB),
  ]).toEqual([true, false, false]);
  await services.refreshAgents();
});

test("a definition needs the rights to its users, and to every secret that it can refer to", () => {
  const secret = (name: string) => ({ secret: name });
  const docker = { pullConfig: secret("c"), parameters: [{ key: "user", value: "0:0" }] };
  const container = { volumes: [secret("b"), { name: "data", containerPath: "d" }], docker };
  const containers = [
    { environment: { B: secret("c") }, image: { pullConfig: secret("d") } },
    { user: "lee" },
    { user: "" },
  ];
  const specs = [
    app(),
    app({ user: "kim", env: { A: secret("a") }, container } as never),
    app({ user: "kim", container: {} as never }),
    pod(),
    pod({ user: "kim", environment: { A: secret("a") }, volumes: [secret("b")], containers } as never),
  ];
  expect(
    specs
      .map(requirementsOfSpec)
      .map(({ users, secrets, volumes }) => [users.join(), secrets.join(""), volumes.join()]),
  ).toEqual([
    ["root", "", ""],
    ["root", "abc", "shop/data"],
    ["kim", "", ""],
    ["root", "", ""],
    ["kim,lee,root", "abcd", ""],
  ]);
});

test.each<(id: string) => object>([
  (appId) => ({ appId }),
  (runSpecId) => ({ runSpecId }),
  (id) => ({ appDefinition: { id } }),
  (id) => ({ [POD_ID]: id }),
  (id) => ({ plan: { steps: [{ actions: [{ app: WEB }] }, { actions: [{ pod: id }] }] } }),
])("a member gets an event only if it may view all of its services: case %#", (about) => {
  const eventOf = (id: string) => ({ ...about(id), env: { A: "a" } }) as never;
  expect([
    eventForMember(eventOf(WEB), DEVELOPER()),
    eventForMember(eventOf(DB), DEVELOPER()),
    eventForMember({} as never, DEVELOPER()),
  ]).toEqual([eventOf(WEB), null, null]);
  expect(eventForMember(eventOf(WEB), VIEWER())).toMatchObject({ env: { A: "(redacted)" } });
});

test("a change that lacks the verdict on its Unix user is repeated without waiting for earlier writes", async () => {
  const { services, core, outcome } = setUp(DEVELOPER());
  const { change } = core;
  const results: unknown[] = [];
  core.change = async (edited) => {
    const result = await change(edited);
    results.push(result.ok);
    return result.ok ? result : await new Promise(() => undefined);
  };
  expect([await outcome(services.change(put(WEB))), results]).toEqual([
    `kim changed service ${WEB}`,
    [false, true],
  ]);
});
