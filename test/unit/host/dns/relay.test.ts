// The agent's DNS relay on loopback, with Node's resolver as the client. Each container has an address in 127.0.0.0/8.

import { Resolver } from "node:dns/promises";
import { decode, encode } from "dns-packet";
import { expect, onTestFinished, test } from "vitest";
import { NetworkTable } from "../../../../src/agents/cluster-network/table.ts";
import { withSearchDomains } from "../../../../src/agents/networks/resolv-conf.ts";
import { searchDomains } from "../../../../src/contract/cluster-network.ts";
import type { NetworkInfo } from "../../../../src/contract/types.ts";
import { startDnsListener } from "../../../../src/dns/protocol/listener.ts";
import { serverFailureResponse } from "../../../../src/dns/protocol/responses.ts";
import { lookUpForClient, lookUpNetworkName } from "../../../../src/host/dns/network-names.ts";
import { relayResponder } from "../../../../src/host/dns/relay-responder.ts";

const CLIENTS = {
  shop: "127.0.0.2",
  eu: "127.0.0.3",
  root: "127.0.0.4",
  backend: "127.0.0.5",
  host: "127.0.0.6",
};
const SERVICES = {
  "db.svc": "198.18.0.1",
  "db.shop.svc": "198.18.0.2",
  "db.eu.shop.svc": "198.18.0.3",
  "cache.shop.svc": "198.18.0.4",
  "example.com.svc": "198.18.0.5",
  "leader.mesos.svc": "198.18.0.6",
  "web.marathon.l4lb.thisdcos.directory": "198.18.0.7",
};
const NXDOMAIN = 3;

function inScope(value: string): readonly NetworkInfo[] {
  return [{ name: "cluster", labels: { labels: [{ key: "tepui.scope", value }] } }];
}

function filledTable(): NetworkTable {
  const table = new NetworkTable();
  table.config = {
    range: "10.240.0.0/12",
    virtualRange: "198.18.0.0/15",
    subnet: "10.240.0.0/24",
    domain: "mesos",
  };
  for (const [name, address] of Object.entries(SERVICES))
    table.apply({ kind: "virtual-address", name, value: { address, backends: [], ports: [] } });
  const members = [
    ["10.240.1.2", ["db", "example.com"], true],
    ["10.240.1.3", ["db", "queue"], false],
  ] as const;
  for (const [address, aliases, isReady] of members)
    table.apply({ kind: "member", address, value: { networks: [{ name: "backend", aliases }], isReady } });
  table.setLocal(CLIENTS.shop, inScope("shop"));
  table.setLocal(CLIENTS.eu, inScope("eu.shop"));
  table.setLocal(CLIENTS.root, [{ name: "cluster" }]);
  table.setLocal(CLIENTS.backend, [{ name: "cluster" }, { name: "backend" }]);
  return table;
}

/** A name server that has one name, and records the queries that it receives. */
function upstream(label: string, known: string, data: string, asked: string[]) {
  return {
    async forward(message: Buffer): Promise<Buffer> {
      const query = decode(message);
      const name = query.questions?.[0]?.name ?? "";
      asked.push(label);
      if (name === known) return encode({ ...query, type: "response", answers: [{ type: "A", name, data }] });
      return encode({ ...query, type: "response", flags: NXDOMAIN });
    },
  };
}

async function relayFor(client: keyof typeof CLIENTS) {
  const asked: string[] = [];
  const masters = upstream("masters", "leader.mesos", "10.0.0.1", asked);
  const others = upstream("host", "example.com", "192.0.2.1", asked);
  const respond = relayResponder(
    { lookUp: (query) => lookUpForClient(filledTable(), query), domain: () => "mesos", masters, others },
    "127.0.0.1",
  );
  const listener = await startDnsListener(["127.0.0.1"], 0, respond, (_, reason) => expect.fail(reason));
  onTestFinished(() => listener.close());
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${listener.addresses[0]?.port}`]);
  resolver.setLocalAddress(CLIENTS[client]);
  return { resolver, asked };
}

test.each([
  ["shop", "db", "198.18.0.2", []],
  ["shop", "DB.Shop", "198.18.0.2", []],
  ["shop", "db.eu", "198.18.0.3", []],
  ["shop", "db.shop.svc.mesos", "198.18.0.2", []],
  ["shop", "web.marathon.l4lb.thisdcos.directory", "198.18.0.7", []],
  ["eu", "db", "198.18.0.3", []],
  ["eu", "cache", "198.18.0.4", []],
  ["root", "db", "198.18.0.1", []],
  ["root", "cache", "ENOTFOUND", ["host"]],
  ["root", "db.shop", "198.18.0.2", ["host"]],
  // Search domains do not involve the masters.
  ["shop", "example.com.shop.svc.mesos", "ENOTFOUND", []],
  // Services cannot take over other names.
  ["shop", "example.com", "192.0.2.1", ["host"]],
  ["shop", "leader.mesos", "10.0.0.1", ["masters"]],
  // Aliases.
  ["backend", "db", "10.240.1.2", []],
  ["backend", "db.svc.mesos", "10.240.1.2", []],
  ["backend", "queue", "10.240.1.3", []],
  ["backend", "example.com", "10.240.1.2", []],
  ["shop", "queue", "ENOTFOUND", ["host"]],
  // A client outside the network has no short names.
  ["host", "db", "ENOTFOUND", ["host"]],
  ["host", "db.shop.svc.mesos", "198.18.0.2", []],
  ["host", "new.svc.mesos", "ENOTFOUND", ["masters"]],
] as const)("client %s resolves %s to %s and asks %j", async (client, name, expected, upstreams) => {
  const { resolver, asked } = await relayFor(client);
  const result = await resolver.resolve4(name).then(String, (error: NodeJS.ErrnoException) => error.code);
  expect([result, asked]).toEqual([expected, upstreams]);
});

test("a query waits for a master that has just started", async () => {
  const ready = upstream("masters", "leader.mesos", "10.0.0.1", []);
  const query = encode({ type: "query", questions: [{ type: "A", name: "leader.mesos" }] });
  const early = [null, serverFailureResponse(query)];
  const masters = {
    forward: async () => (early.length > 0 ? (early.shift() ?? null) : ready.forward(query)),
  };
  const lookUp = () => ({ found: null, isInternal: false });
  const respond = relayResponder({ lookUp, domain: () => "mesos", masters, others: ready }, "127.0.0.1");
  const response = await respond(query, "udp", CLIENTS.host);
  expect(response && decode(response).answers).toMatchObject([{ data: "10.0.0.1" }]);
});

test("a service has no IPv6 address, but its name exists", async () => {
  const { resolver } = await relayFor("shop");
  await expect(resolver.resolve6("db")).rejects.toMatchObject({ code: "ENODATA" });
});

test("a container's search domains precede the host's", () => {
  const file = withSearchDomains(
    "domain corp.example\nnameserver 10.0.0.1\n",
    searchDomains({ scope: "eu.shop" }, "mesos"),
  );
  expect(file).toBe("nameserver 10.0.0.1\nsearch eu.shop.svc.mesos shop.svc.mesos svc.mesos corp.example\n");
});

test("a namespace's names resolve for its containers, on shared networks and on the host, and nowhere else", () => {
  const table = filledTable();
  const scope = (namespace: string, sharedNetworks: string[] = []) => ({
    namespace,
    sharedNetworks,
    isConfined: true,
  });
  const value = { address: "198.18.1.1", backends: ["10.240.1.9"], ports: [], namespace: "bank" };
  for (const name of ["vault.bank.svc", "bank/web.marathon.l4lb.thisdcos.directory"])
    table.apply({ kind: "virtual-address", name, value });
  const networks = ["bank/cluster", "common"].map((name) => ({
    name,
    aliases: name === "common" ? [] : ["safe"],
  }));
  table.apply({ kind: "member", address: "10.240.1.9", value: { networks, isReady: true } });
  table.setLocal("10.240.0.2", [{ name: "cluster" }], scope("bank"));
  table.setLocal("10.240.0.3", [...inScope("bank"), { name: "bank/cluster" }], scope("shop"));
  table.setLocal("10.240.0.4", [{ name: "common" }], scope("shop", ["common"]));
  table.setLocal("10.240.0.5", inScope("bank"));
  const clients = ["10.240.0.2", "10.240.0.3", "10.240.0.4", "10.240.0.5", "10.209.0.2", CLIENTS.host];
  const resolvers = (name: string, address = value.address) =>
    clients.filter((client) => lookUpNetworkName(table, name, client)?.addresses.includes(address));
  expect(resolvers("vault.bank.svc.mesos")).toEqual(["10.240.0.2", "10.240.0.4", CLIENTS.host]);
  expect(resolvers("vault")).toEqual(["10.240.0.2"]);
  expect(resolvers("safe", "10.240.1.9")).toEqual(["10.240.0.2"]);
  expect(resolvers("web.marathon.l4lb.thisdcos.directory")).toEqual(["10.240.0.2"]);
});

test("the short names of a copy do not fall back to the group above it", () => {
  const table = filledTable();
  const resolve = (name: string, labels: Readonly<Record<string, string>>) => {
    const network = {
      name: "cluster",
      labels: { labels: Object.entries(labels).map(([key, value]) => ({ key, value })) },
    };
    table.setLocal(CLIENTS.shop, [network]);
    return lookUpForClient(table, { name, client: CLIENTS.shop }).found?.addresses;
  };
  const copy = { "tepui.scope": "pr-7.shop", "tepui.top-scope": "pr-7.shop" };
  expect(resolve("db", { "tepui.scope": "pr-7.shop" })).toEqual(["198.18.0.2"]);
  expect(resolve("db", copy)).toBeUndefined();
  expect(resolve("db.shop.svc.mesos", copy)).toEqual(["198.18.0.2"]);
  expect(searchDomains({ scope: "eu.pr-7.shop", topScope: "pr-7.shop" }, "mesos")).toEqual([
    "eu.pr-7.shop.svc.mesos",
    "pr-7.shop.svc.mesos",
  ]);
});
