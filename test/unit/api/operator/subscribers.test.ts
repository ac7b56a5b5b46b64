// The operator event stream, and reads whose leadership cannot be confirmed.
import { describe, expect, it } from "vitest";
import { call, sendRequest, subscribe, subscribeOperator } from "../support/client.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";

describe("the operator event stream", () => {
  it("starts with the state, followed by agent and framework events", async () => {
    const { port, clock } = await startApi();
    const stream = await subscribeOperator(port);
    const first = await stream.next();
    expect(Object.keys(first.subscribed.get_state)).toEqual([
      "get_tasks",
      "get_executors",
      "get_frameworks",
      "get_agents",
    ]);
    expect((await stream.next()).type).toBe("HEARTBEAT");
    const agent = new FakeAgent(port);
    agent.register();
    const added = await stream.nextOf("AGENT_ADDED");
    expect(added.agent_added.agent.agent_info.hostname).toBe("127.0.0.1");
    const framework = await subscribe(port, { user: "root", name: "seen" });
    const seen = await stream.nextOf("FRAMEWORK_ADDED");
    expect(seen.framework_added.framework).toMatchObject({
      active: true,
      unregistered_time: { nanoseconds: 0 },
    });
    clock.advance(15_000);
    await stream.nextOf("HEARTBEAT");
    framework.close();
    await stream.nextOf("FRAMEWORK_REMOVED");
    agent.close();
    stream.close();
  });

  it("sends the same bytes to all subscribers of a format", async () => {
    const { port } = await startApi();
    const streams = await Promise.all([
      subscribeOperator(port),
      subscribeOperator(port),
      subscribeOperator(port, "", "application/x-protobuf"),
    ]);
    for (const stream of streams) {
      await stream.nextRecord();
      await stream.nextRecord();
    }
    const framework = await subscribe(port, { user: "root", name: "seen" });
    const [one, two, three] = await Promise.all(streams.map((stream) => stream.nextRecord()));
    expect(one?.equals(two ?? Buffer.alloc(0))).toBe(true);
    expect(three?.equals(one ?? Buffer.alloc(0))).toBe(false);
    for (const stream of streams) stream.close();
    framework.close();
  });

  it("disconnects the oldest subscriber at the limit", async () => {
    const { port } = await startApi({ operatorStreamsMax: 2 });
    const oldest = await subscribeOperator(port);
    await oldest.next();
    const second = await subscribeOperator(port);
    const third = await subscribeOperator(port);
    await third.next();
    expect(await oldest.untilEnd()).toBe("clean");
    expect(second.ended).toBeNull();
    second.close();
    third.close();
  });

  it("ends when the master loses leadership", async () => {
    const { master, port } = await startApi();
    const stream = await subscribeOperator(port);
    await stream.next();
    master.loseLeadership(OTHER);
    expect(await stream.untilEnd()).toBe("clean");
  });
});

describe("a read", () => {
  it.each(["GET_STATE", "GET_AGENTS", "GET_FRAMEWORKS", "GET_TASKS", "GET_MASTER", "GET_ROLES", "SUBSCRIBE"])(
    "with %s is not served by a master that cannot confirm its leadership",
    async (type) => {
      const { master, port } = await startApi();
      master.confirmRead = async () => {
        master.loseLeadership(OTHER);
        return false;
      };
      const response = await call(port, "/api/v1", { type });
      expect([response.status, response.headers.location]).toEqual([307, "//127.0.0.2:5050/api/v1"]);
    },
  );

  it("of /state requires confirmed leadership too, and supports jsonp", async () => {
    const { master, port } = await startApi({}, undefined, { allowJsonp: true });
    const wrapped = await sendRequest(port, { path: "/state?jsonp=cb" });
    expect(wrapped.headers["content-type"]).toBe("text/javascript");
    expect(wrapped.text.startsWith("cb({") && wrapped.text.endsWith(");")).toBe(true);
    master.confirmRead = async () => {
      master.loseLeadership(null);
      return false;
    };
    expect((await sendRequest(port, { path: "/state" })).status).toBe(503);
  });

  it("of agents lists Mesos' capabilities except resource providers", async () => {
    const { port } = await startApi();
    const agent = new FakeAgent(port);
    agent.register();
    await agent.nextOf("registered");
    const { get_agents } = JSON.parse((await call(port, "/api/v1", { type: "GET_AGENTS" })).text);
    const names = get_agents.agents[0].capabilities.map(({ type }: { type: string }) => type);
    expect(names.join(" ")).toBe(
      "MULTI_ROLE HIERARCHICAL_ROLE RESERVATION_REFINEMENT RESIZE_VOLUME AGENT_OPERATION_FEEDBACK AGENT_DRAINING " +
        "TASK_RESOURCE_LIMITS",
    );
    const state = JSON.parse((await sendRequest(port, { path: "/state" })).text);
    expect(state.slaves[0].capabilities).toEqual(names);
  });
});

describe("a rejection that depends on the state", () => {
  it.each([
    ["/api/v1", { type: "TEARDOWN", teardown: { framework_id: { value: "nobody" } } }],
    ["/api/v1/scheduler", { type: "REVIVE", framework_id: { value: "nobody" } }],
  ])("at %s is not sent by a master that cannot confirm its leadership", async (path, body) => {
    const { master, port } = await startApi();
    expect((await call(port, path, body)).status).toBe(400);
    master.confirmRead = async () => {
      master.loseLeadership(OTHER);
      return false;
    };
    const response = await call(port, path, body);
    expect([response.status, response.headers.location]).toEqual([307, `//127.0.0.2:5050${path}`]);
  });
});

it("closing the API ends every stream and connection", async () => {
  const { api, port } = await startApi();
  const framework = await subscribe(port, { user: "root", name: "x" });
  const watcher = await subscribeOperator(port);
  const agent = new FakeAgent(port);
  agent.register();
  await agent.nextOf("registered");
  await framework.next();
  await watcher.next();
  await api.close();
  await Promise.all([framework.untilEnd(), watcher.untilEnd(), agent.untilClosed()]);
  await expect(sendRequest(port, { path: "/health" })).rejects.toThrow();
});
