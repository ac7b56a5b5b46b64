// Authorization on the agent: a framework can view and modify only its own objects.

import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parseAcls } from "../../../../src/access/acls.ts";
import { authenticateRequest } from "../../../../src/access/gate.ts";
import { createPrincipal, type Principal } from "../../../../src/access/principal.ts";
import { startAgentHttp } from "../../../../src/agents/http/server.ts";
import { worksWithoutMasters } from "../../../../src/agents/http/without-masters.ts";
import { formatAuthorization } from "../../../../src/contract/auth/authorization-header.ts";
import { TUNNEL_PATH } from "../../../../src/http/port-connection.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { call, sendRequest } from "../../api/support/client.ts";
import { FRAMEWORK, framework, Rig, runCommand, settings } from "../rig/rig.ts";

const EXECUTOR = { frameworkId: "f", executorId: "e", containerId: "its-own" };

/** Serves the agent with an authenticator that accepts a principal's name as its token. */
async function serve(rig: Rig, acls: object = {}) {
  const rules = parseAcls(acls);
  if (!rules.ok) throw new Error(rules.error);
  const workDirectory = await mkdtemp(join(tmpdir(), "tepui-agent-access-"));
  const identityStore = {
    digest: (text: string) => text,
    credentials: () => new Map(),
    findToken: () => null,
    isCertificateValid: () => true,
    verifyJwt: async (name: string): Promise<Principal> =>
      name.startsWith("executor")
        ? { name, executor: { ...EXECUTOR, containerId: name.split(":")[1] ?? EXECUTOR.containerId } }
        : createPrincipal(name, "framework"),
  };
  const agent = await rig.startAgent();
  const http = await startAgentHttp({
    agent,
    version: "0.1.0",
    logger: silentLogger,
    host: "127.0.0.1",
    port: 0,
    workDirectory,
    access: {
      requiresAuthentication: { readonly: true, readwrite: true, executor: true },
      admit: (credential, isAuthRequired) => authenticateRequest(identityStore, credential, isAuthRequired),
      acls: () => rules.value,
    },
  });
  onTestFinished(async () => {
    await http.close();
    await rm(workDirectory, { recursive: true });
  });
  return { agent, port: http.port, workDirectory };
}

function authHeaders(name: string): Readonly<Record<string, string>> {
  return { Authorization: formatAuthorization({ kind: "bearer", token: name }) };
}

test("restricts listings, sandboxes and containers to their own framework", async () => {
  const rig = new Rig();
  const { agent, port, workDirectory } = await serve(rig);
  await rig.run({ ...runCommand("t", "sleep 9"), framework: { ...framework, principal: "own" } });
  const sandbox = join(workDirectory, `slaves/s/frameworks/${FRAMEWORK}/executors/t/runs/r`);
  await mkdir(sandbox, { recursive: true });
  await writeFile(join(sandbox, "stdout"), "hello");

  const visible: Record<string, unknown> = {};
  for (const name of ["other", "own"]) {
    const tasks = JSON.parse(
      (await call(port, "/api/v1", { type: "GET_TASKS" }, authHeaders(name))).text,
    ).get_tasks;
    const state = JSON.parse((await sendRequest(port, { path: "/state", headers: authHeaders(name) })).text);
    const own = JSON.parse(
      (await sendRequest(port, { path: "/tepui/v1/agent/state", headers: authHeaders(name) })).text,
    );
    const path = `/files/download?path=${encodeURIComponent(join(sandbox, "stdout"))}`;
    const containers = JSON.parse(
      (await call(port, "/api/v1", { type: "GET_CONTAINERS" }, authHeaders("own"))).text,
    );
    const [{ container_id }] = containers.get_containers.containers;
    const kill = { type: "KILL_CONTAINER", kill_container: { container_id, signal: 15 } };
    visible[name] = {
      tasks: (tasks.launched_tasks ?? []).length + (tasks.queued_tasks ?? []).length,
      frameworks: state.frameworks.length,
      summary: own.tasks.length,
      file: (await sendRequest(port, { path, headers: authHeaders(name) })).status,
      kill: (await call(port, "/api/v1", kill, authHeaders(name))).status,
    };
  }
  expect(visible).toEqual({
    own: { tasks: 1, frameworks: 1, summary: 1, file: 200, kill: 200 },
    other: { tasks: 0, frameworks: 0, summary: 0, file: 403, kill: 403 },
  });
  expect([...agent.state.containers.values()].map(({ ending }) => ending?.by)).toEqual(["own"]);
});

test("ignores fields that do not belong to the call's type, for both authorization and execution", async () => {
  const rig = new Rig();
  const { agent, port } = await serve(rig);
  await rig.run({ ...runCommand("t", "sleep 9"), framework: { ...framework, principal: "own" } });
  const [container] = agent.state.containers.values();
  const foreign = { container_id: { value: container?.containerId } };
  const own = { container_id: { value: EXECUTOR.containerId } };
  const mixed = [
    { type: "KILL_CONTAINER", kill_container: foreign, wait_container: own },
    { type: "KILL_NESTED_CONTAINER", kill_nested_container: own, kill_container: foreign },
  ];
  const statuses = [];
  for (const each of mixed)
    statuses.push((await call(port, "/api/v1", each, authHeaders("executor"))).status);
  expect(statuses).toEqual([403, 404]);
  expect([...agent.state.containers.values()].map(({ ending }) => ending)).toEqual([null]);
});

test("requires permission for the user that a launched container runs as", async () => {
  const rig = new Rig();
  const { agent, port } = await serve(rig, {
    launch_nested_containers_as_user: [{ principals: "NONE", users: ["root"] }],
    launch_nested_container_sessions_as_user: [{ principals: "NONE", users: ["root"] }],
  });
  await rig.run({
    ...runCommand("t", "sleep 9"),
    framework: { ...framework, principal: "own", user: "web" },
  });
  const [container] = agent.state.containers.values();
  const container_id = { value: "n", parent: { value: container?.containerId } };
  const asRoot = { container_id, command: { value: "id", user: "root" } };
  for (const type of ["LAUNCH_CONTAINER", "LAUNCH_NESTED_CONTAINER", "LAUNCH_NESTED_CONTAINER_SESSION"]) {
    const reply = await call(port, "/api/v1", { type, [type.toLowerCase()]: asRoot }, authHeaders("own"));
    expect([type, reply.status, reply.text]).toEqual([type, 403, expect.stringContaining("on 'root'")]);
  }
});

test("does not let an executor's token launch containers as another user", async () => {
  const rig = new Rig();
  const { agent, port } = await serve(rig);
  await rig.run({ ...runCommand("t", "sleep 9"), framework: { ...framework, user: "web" } });
  const [container] = agent.state.containers.values();
  const launch = async (name: string, user?: string) => {
    const container_id = { value: name, parent: { value: container?.containerId } };
    const command = { value: "id", ...(user === undefined ? {} : { user }) };
    const request = { type: "LAUNCH_NESTED_CONTAINER", launch_nested_container: { container_id, command } };
    return (await call(port, "/api/v1", request, authHeaders(`executor:${container?.containerId}`))).status;
  };
  expect([await launch("a", "root"), await launch("b", "web"), await launch("c")]).toEqual([403, 200, 200]);
});

test("shows a role's reservations only to principals that may view the role", async () => {
  const disk = { name: "disk", type: "SCALAR", scalar: { value: 1 } } as const;
  const resources = ["eng", "bank"].map((role) => ({
    ...disk,
    reservations: [{ type: "STATIC", role } as const],
  }));
  const rig = new Rig({ settings: { info: { ...settings.info, resources } } });
  const { port } = await serve(rig, {
    view_roles: [{ principals: "NONE", roles: ["bank"] }],
    view_flags: [{ principals: "ANY", flags: "ANY" }],
    view_frameworks: [{ principals: "ANY", users: "ANY" }],
    view_executors: [{ principals: "ANY", users: "ANY" }],
    view_tasks: [{ principals: "ANY", users: "ANY" }],
    view_containers: [{ principals: "ANY", users: "ANY" }],
  });
  const { text } = await sendRequest(port, { path: "/state", headers: authHeaders("own") });
  expect([text.includes('"eng"'), text.includes('"bank"')]).toEqual([true, false]);
});

test("only a framework's tunnel to its own container works without masters", async () => {
  const rig = new Rig();
  const agent = await rig.startAgent();
  await rig.run({ ...runCommand("t", "sleep 9"), framework: { ...framework, principal: "own" } });
  const request = { url: `/?container=${[...agent.state.containers.keys()][0]}` } as never;
  const works = (path: string, name: string, role: string) =>
    worksWithoutMasters(agent.state, path, request, createPrincipal(name, role));
  expect(works(TUNNEL_PATH, "own", "framework")).toBe(true);
  expect(works(TUNNEL_PATH, "own", "member")).toBe(false);
  expect(works(TUNNEL_PATH, "other", "admin")).toBe(false);
  expect(works("/api/v1", "own", "framework")).toBe(false);
});
