import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openAgentAccess } from "../../../../src/host/auth/agent-access.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

test("an executor token is valid after an agent restart, and not on other agents", async () => {
  const dirs = await Promise.all([0, 1].map(() => mkdtemp(join(tmpdir(), "tepui-token-key-"))));
  onTestFinished(async () => {
    for (const dir of dirs) await rm(dir, { recursive: true });
  });
  const requiresAuthentication = { readonly: true, readwrite: true, executor: true };
  const masters = { addresses: [], leader: () => null, agentId: () => null, trust: () => null };
  const open = (dir = "") =>
    openAgentAccess({ paths: {}, requiresAuthentication }, masters, dir, silentLogger);
  const container = { frameworkId: "f", executorId: "e", containerId: "c" };
  const token = await (await open(dirs[0])).tokenOf(container as never);

  const presented = { kind: "bearer", token } as const;
  const again = await (await open(dirs[0])).access?.admit(presented, true);
  expect(again).toMatchObject({ isAccepted: true, principal: { executor: container } });
  // It falls back to the masters, and none are configured.
  await expect((await open(dirs[1])).access?.admit(presented, true)).rejects.toThrow("no masters");
  expect((await stat(join(dirs[0] ?? "", "executor-token-key"))).mode & 0o077).toBe(0);
});

test("a busy master does not make authentication fail, and the leader is asked first, or last for a scrape", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-agent-asks-"));
  const responses = [
    [429, "Too many calls"],
    [200, '{"name":"kim","role":"viewer"}'],
    [401, "These credentials are not known here"],
  ] as const;
  const servers = responses.map(([status, text]) =>
    createServer((_request, response) => response.writeHead(status).end(text)),
  );
  for (const server of servers) await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(async () => {
    for (const server of servers) server.close();
    await rm(dir, { recursive: true });
  });
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  const requiresAuthentication = { readonly: true, readwrite: true, executor: true };
  const open = (masters: readonly string[], leader: string | null = null) =>
    openAgentAccess(
      { paths: {}, requiresAuthentication },
      { addresses: masters, leader: () => leader, agentId: () => null, trust: () => null },
      dir,
      silentLogger,
    );
  const presented = { kind: "basic", principal: "kim", secret: "kim" } as const;
  expect(await (await open(addresses)).access?.admit(presented, true)).toMatchObject({
    principal: { name: "kim" },
  });
  await expect((await open(addresses.slice(0, 1))).access?.admit(presented, true)).rejects.toThrow("429");
  const [, leader = "", follower = ""] = addresses;
  const found = await (await open([follower, leader], leader)).access?.admit(presented, true);
  expect(found).toMatchObject({ principal: { name: "kim" } });
  const scrape = async (other = "") =>
    (await open([leader, other], leader)).access?.admit(presented, true, undefined, true);
  expect(await scrape(follower)).toMatchObject({ isAccepted: false });
  expect(await scrape(addresses[0])).toMatchObject({ isAccepted: true });
});

test.each([
  [200, '{"name":null}', true],
  [200, '{"name":"kim","role":"member"}', true],
  [200, '{"name":"kim","role":"viewer"}', false],
  [401, "The agent's own credential is unknown", "unknown"],
])(
  "a master's response %i %s about the holder of a session means revoked: %s",
  async (status, text, expected) => {
    const dir = await mkdtemp(join(tmpdir(), "tepui-agent-holder-"));
    const server = createServer((_request, response) => response.writeHead(status).end(text));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(async () => {
      server.close();
      await rm(dir, { recursive: true });
    });
    const addresses = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
    const { access } = await openAgentAccess(
      { paths: {}, requiresAuthentication: { readonly: true, readwrite: true, executor: true } },
      { addresses, leader: () => null, agentId: () => null, trust: () => null },
      dir,
      silentLogger,
    );
    const verdict = access?.isRevoked?.({ name: "kim", role: "viewer", holder: "{}" });
    expect(await verdict?.catch(() => "unknown")).toBe(expected);
  },
);

/** An agent whose masters respond as given. */
async function agentWith(...handlers: RequestListener[]) {
  const dir = await mkdtemp(join(tmpdir(), "tepui-agent-asks-"));
  const servers = handlers.map((handler) => createServer(handler));
  for (const server of servers) await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(async () => {
    for (const server of servers) server.close().closeAllConnections();
    await rm(dir, { recursive: true });
  });
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  const { access } = await openAgentAccess(
    { paths: {}, requiresAuthentication: { readonly: true, readwrite: true, executor: true } },
    { addresses, leader: () => null, agentId: () => null, trust: () => null },
    dir,
    silentLogger,
  );
  return (role: string, worksWithoutMasters = false) =>
    access?.admit(
      { kind: "certificate", id: "c1", name: "kim", role, expiresAt: 0 },
      true,
      () => worksWithoutMasters,
    );
}

const outdated: RequestListener = (_request, response) => response.writeHead(503).end();

test("an agent that has missed the revocation of a certificate learns of it from a current master", async () => {
  const admit = await agentWith(outdated, ({ url }, response) =>
    response.end(JSON.stringify({ name: url?.includes("certificate=c1") ? null : "kim" })),
  );
  expect(await admit("admin")).toMatchObject({ isAccepted: false });
});

test("without a current master, a certificate is accepted only for what must work without masters", async () => {
  const admit = await agentWith(outdated);
  for (const role of ["admin", "framework"]) {
    await expect(admit(role)).rejects.toThrow("503");
    expect(await admit(role, true)).toMatchObject({ principal: { role } });
  }
});

test("a confined principal of the agent's own file stays confined in a cluster without namespaces", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-agent-confined-"));
  const server = createServer((_request, response) => response.end('{"name":"kim","role":"member"}'));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const credentials = join(dir, "credentials");
  await writeFile(credentials, "kim secret\n", { mode: 0o600 });
  const addresses = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const { access, stop } = await openAgentAccess(
    { paths: { credentials }, requiresAuthentication: { readonly: true, readwrite: true, executor: true } },
    { addresses, leader: () => null, agentId: () => null, trust: () => null },
    dir,
    silentLogger,
  );
  onTestFinished(async () => {
    stop();
    server.close();
    await rm(dir, { recursive: true });
  });
  const admission = await access?.admit({ kind: "basic", principal: "kim", secret: "secret" }, true);
  expect(admission).toMatchObject({ principal: { name: "kim", role: "member" } });
});
