// What a bind mount of Docker's socket becomes, who may request it, and which rights its connections have.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { ServiceRule } from "../../../../../src/access/service-rules.ts";
import { SocketListener } from "../../../../../src/agents/runtimes/socket-listener.ts";
import { authorizeSocket } from "../../../../../src/frameworks/docker/socket/mounts.ts";
import { Rights } from "../../../../../src/frameworks/shared/auth/rights.ts";
import { createRejection } from "../../../../../src/frameworks/shared/definitions/rejection.ts";
import { limitOpenFiles } from "../../../../support/connections.ts";
import { AGENT_ADDRESS, testEngine } from "./engine.ts";

const BIND = { HostConfig: { Binds: ["/var/run/docker.sock:/var/run/docker.sock:ro"] } };
const MOUNT = { HostConfig: { Mounts: [{ Type: "bind", Source: "/run//docker.sock", Target: "/d.sock" }] } };

test("without the rule, one message names it", async () => {
  await expect(testEngine().create(BIND)).rejects.toThrow(/^The workload policy.*--allow docker-socket$/);
});

test("with the rule, the mount is the namespace's socket and does not tie the container to an agent", async () => {
  const { create } = testEngine({
    policy: { dockerSocket: true, hostMounts: ["/"] },
    address: AGENT_ADDRESS,
  });
  for (const [body, target] of [
    [BIND, "/var/run/docker.sock"],
    [MOUNT, "/d.sock"],
  ] as const) {
    const { onAgent, warnings, container } = await create(body);
    expect([onAgent.mounts, warnings]).toEqual([[{ kind: "docker-socket", target }], []]);
    expect(container.definition.agentIds).toBeUndefined();
  }
});

test("a namespace that allows only the host path keeps the agent's socket", async () => {
  const { onAgent } = await testEngine({ policy: { hostMounts: ["/var/run"] } }).create(BIND);
  expect(onAgent.mounts).toMatchObject([{ kind: "host", source: "/var/run/docker.sock" }]);
});

test("a user whom ACL rules restrict within the namespace gets no socket", async () => {
  const authorize = (denied: string, mayRunAsRoot = true) => {
    const rules: ServiceRule[] = [
      { isAllowed: false, paths: [denied] },
      { isAllowed: true, paths: ["/shop/%"] },
    ];
    const grant = { rules, denial: "no" };
    const runAs = async () => (mayRunAsRoot ? undefined : createRejection(403, "run_tasks root"));
    const rights = new Rights({ principal: "ann", view: grant, change: grant, runAs });
    return authorizeSocket({ namespace: "shop", principal: "ann", rights, isRedacted: false, address: null });
  };
  await authorize("/bank/%");
  await expect(authorize("/shop/prod/%")).rejects.toThrow("/shop/prod/%");
  await expect(authorize("/bank/%", false)).rejects.toThrow("run_tasks root");
});

async function listen() {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const listener = new SocketListener(server, "c1");
  onTestFinished(() => listener.close());
  const dial = async (): Promise<Socket> => {
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => undefined);
    await once(client, "connect");
    return client.resume();
  };
  return { listener, dial };
}

test("the agent gives a connection to the newest waiter, and ends both with the container", async () => {
  const { listener, dial } = await listen();
  const { signal } = new AbortController();
  const [older, newer] = [listener.accept(signal), listener.accept(signal)];
  const client = await dial();
  expect(await newer).toBeDefined();
  listener.close();
  await once(client, "close");
  expect(await older).toBeUndefined();
});

test("the agent holds the sockets' share of connections until the framework collects them", async () => {
  const share = limitOpenFiles() / 8;
  const { listener, dial } = await listen();
  const evicted = once(await dial(), "close");
  for (let count = 0; count < share; count++) await dial();
  await evicted;
  for (let count = 0; count < share; count++)
    expect(await listener.accept(new AbortController().signal)).toBeDefined();
});
