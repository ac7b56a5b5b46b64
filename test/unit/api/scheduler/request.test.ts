// The REQUEST call and the priority label over real sockets: validation, limits and the inverse offer.

import { expect, it } from "vitest";
import { TASK_REGEX_PROGRAM_SIZE_MAX } from "../../../../src/placement/constraints/limits.ts";
import { policyOf } from "../../../../src/state/policy.ts";
import {
  BUDGET_PREFIXES_MAX,
  DEMAND_NAME_CHARACTERS_MAX,
  DEMAND_NAMES_MAX,
  DEMANDS_MAX,
  GANG_TASKS_MAX,
  STATEMENT_BYTES_MAX,
} from "../../../../src/state/scheduling/limits.ts";
import { call, subscribe } from "../support/client.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";

const CPU = { name: "cpus", type: "SCALAR", scalar: { value: 1 } };

async function connect(roles: readonly string[], preemption = true) {
  const { port, master } = await startApi();
  await master.submit({ kind: "set-policy", policy: policyOf({ preemption }) });
  const stream = await subscribe(port, {
    user: "app",
    name: "f",
    roles,
    capabilities: [{ type: "MULTI_ROLE" }],
  });
  const { framework_id } = (await stream.nextOf("SUBSCRIBED")).subscribed;
  const send = (body: object) =>
    call(port, "/api/v1/scheduler", { framework_id, ...body }, { "Mesos-Stream-Id": stream.streamId() });
  const request = async (body: object) => {
    const { status, text } = await send({ type: "REQUEST", request: body });
    return status === 202 ? "accepted" : `${status} ${text}`;
  };
  return {
    port,
    master,
    stream,
    send,
    request,
    statement: () => master.state().preemption.statements.get(framework_id.value),
  };
}

/** Launches one task per label on a new agent. The first takes all resources. */
async function launch({ port, stream, send }: Awaited<ReturnType<typeof connect>>, ...priorities: string[]) {
  const agent = new FakeAgent(port);
  agent.register();
  const [{ id, agent_id, resources }] = (await stream.nextOf("OFFERS")).offers.offers;
  const task_infos = priorities.map((value, at) => ({
    name: "t",
    task_id: { value: `t${at}` },
    agent_id,
    resources,
    command: { value: "true" },
    labels: { labels: [{ key: "TEPUI_PRIORITY", value }] },
  }));
  await send({
    type: "ACCEPT",
    accept: { offer_ids: [id], operations: [{ type: "LAUNCH", launch: { task_infos } }] },
  });
  return agent;
}

it("accepts demand only in the framework's own roles", async () => {
  const { request, statement } = await connect(["a", "b"]);
  const inRoles = (...roles: string[]) => ({
    requests: [{ resources: roles.map((role) => ({ ...CPU, allocation_info: { role } })) }],
  });
  expect(await request(inRoles("b"))).toBe("accepted");
  expect(await request(inRoles("c"))).toBe(
    "400 Request 0 is invalid: The framework is not subscribed to role 'c'",
  );
  expect(await request(inRoles("a", "b"))).toContain("more than one role");
  expect(await request({ requests: [{ resources: [CPU] }] })).toContain("need 'allocation_info.role'");
  expect(statement()?.demands).toMatchObject([{ role: "b", count: 1, priority: 0 }]);
});

it("ignores an invalid statement while preemption is off, as earlier releases did", async () => {
  const { request, statement } = await connect(["a", "b"], false);
  expect(await request({ requests: [{ resources: [CPU] }] })).toBe("accepted");
  expect(statement()).toBeUndefined();
});

it("refuses invalid and oversized statements", async () => {
  const { request } = await connect(["a"]);
  const budget = (count: number, name = "b") => ({
    name,
    min_healthy: 1,
    task_id_prefixes: Array.from({ length: count }, (_, at) => `${at}.`),
  });
  const limits: readonly (readonly [number, string, (size: number) => object])[] = [
    [
      DEMANDS_MAX,
      "DEMANDS_MAX",
      (length) => ({ requests: Array.from({ length }, () => ({ resources: [CPU] })) }),
    ],
    [
      DEMAND_NAME_CHARACTERS_MAX,
      "DEMAND_NAME_CHARACTERS_MAX",
      (size) => ({ requests: [{ name: "n".repeat(size) }] }),
    ],
    [
      DEMAND_NAMES_MAX,
      "DEMAND_NAMES_MAX",
      (size) => ({ requests: [{ networks: new Array(size).fill("n") }] }),
    ],
    [GANG_TASKS_MAX, "GANG_TASKS_MAX", (count) => ({ requests: [{ id: "g", gang: true, count }] })],
    [BUDGET_PREFIXES_MAX, "BUDGET_PREFIXES_MAX", (size) => ({ budgets: [budget(size)] })],
  ];
  for (const [max, name, bodyOf] of limits) {
    expect(await request(bodyOf(max))).toBe("accepted");
    expect(await request(bodyOf(max + 1))).toContain(`(${name})`);
  }
  expect(await request({ budgets: [budget(1, "n".repeat(STATEMENT_BYTES_MAX))] })).toContain(
    "(STATEMENT_BYTES_MAX)",
  );
  expect(await request({ budgets: [budget(1), budget(1)] })).toBe(
    "400 Two budgets have the same task id prefix",
  );
  expect(await request({ requests: [{ resources: [{ ...CPU, scalar: { value: -1 } }] }] })).toContain(
    "400 Request 0",
  );
  expect(await request({ requests: [{ resources: [CPU], constraints: {} }] })).toContain(
    "constraints are not valid",
  );
});

it("accepts regexes beyond the limits of offer constraints, up to TASK_REGEX_PROGRAM_SIZE_MAX", async () => {
  const { request } = await connect(["a"]);
  const ofSize = (size: number) => {
    // A program has two instructions besides those for its characters.
    const regex = "a{100}".repeat(60) + "b".repeat(size - 6_002);
    const constraint = { selector: { attribute_name: "rack" }, predicate: { text_matches: { regex } } };
    return {
      requests: [{ resources: [CPU], constraints: { groups: [{ attribute_constraints: [constraint] }] } }],
    };
  };
  expect(await request(ofSize(TASK_REGEX_PROGRAM_SIZE_MAX))).toBe("accepted");
  expect(await request(ofSize(TASK_REGEX_PROGRAM_SIZE_MAX + 1))).toContain("too complex");
});

it("reads the priority label, and refuses a task whose label is not an integer", async () => {
  const framework = await connect(["a"]);
  await launch(framework, " -7 ", "high", "1.5", "2147483648");
  for (const value of ["t1", "t2", "t3"]) {
    const message = expect.stringContaining("TEPUI_PRIORITY must be an integer");
    expect((await framework.stream.nextOf("UPDATE")).update.status).toMatchObject({
      task_id: { value },
      state: "TASK_ERROR",
      message,
    });
  }
  await framework.request({ requests: [{ resources: [CPU] }] });
  await framework.master.submit({ kind: "preempt" });
  expect((await framework.stream.nextOf("INVERSE_OFFERS")).inverse_offers.inverse_offers).toMatchObject([
    {
      preempted_task_ids: [{ value: "t0" }],
      resources: expect.arrayContaining([expect.objectContaining({ name: "cpus" })]),
    },
  ]);
});

it("names a gang's demand in its offer, and refuses queue fields that cannot work, also without preemption", async () => {
  const { port, master, stream, send, request } = await connect(["a"], false);
  const refusals = [
    [[{ gang: true }], "needs an 'id'"],
    [[{ id: "x" }, { id: "x" }], "the same id"],
    [[{ id: "x", colocate_by: "zone" }], "Only a gang"],
    [[{ id: "x", time_limit: { nanoseconds: 0 } }], "must be positive"],
  ] as const;
  for (const [requests, message] of refusals)
    expect(await request({ requests: requests.map((each) => ({ ...each, count: 1 })) })).toContain(message);
  await send({ type: "SUPPRESS" });
  new FakeAgent(port).register();
  await request({ requests: [{ id: "train", gang: true, count: 1, resources: [CPU] }] });
  await expect.poll(() => master.state().agents.size).toBe(1);
  await master.submit({ kind: "preempt" });
  await master.submit({ kind: "advance-preemptions" });
  expect((await stream.nextOf("OFFERS")).offers.offers).toMatchObject([{ demand_id: "train" }]);
});
