// Parsing and output of `tepui quota`, `weights` and `roles`, and retries across leader changes.
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { RejectedError } from "../../../../../src/cli/client/http.ts";
import { operatorQuery, operatorUpdate } from "../../../../../src/cli/client/masters.ts";
import { formatQuotaError, quotaTable } from "../../../../../src/cli/commands/cluster/quota.ts";
import { type RoleView, rolesTable } from "../../../../../src/cli/commands/cluster/roles.ts";
import { parseWeight } from "../../../../../src/cli/commands/cluster/weights.ts";
import { formatAmounts, parseAmounts } from "../../../../../src/cli/flags/resource-amounts.ts";

describe("amounts", () => {
  it("are parsed and formatted in resource syntax", () => {
    const amounts = parseAmounts("cpus:2.5;mem:1024");
    expect(amounts).toEqual({ cpus: 2.5, mem: 1_024 });
    expect([formatAmounts(amounts), formatAmounts({})]).toEqual(["cpus:2.5; mem:1024", "-"]);
  });

  it.each([
    ["", "of the form"],
    ["cpus", "'cpus' is not of the form name:value"],
    ["ports:[1-2]", "ports must be a number"],
    ["cpus(web):1", "cpus must not be reserved"],
  ])('rejects "%s" with a helpful message', (text, message) => {
    expect(() => parseAmounts(text)).toThrow(message);
  });
});

describe("weights", () => {
  it("are collected per role", () => {
    expect(parseWeight("eng/ads=0.125", parseWeight("web=2"))).toEqual([
      { role: "web", weight: 2 },
      { role: "eng/ads", weight: 0.125 },
    ]);
  });

  it.each(["web", "web=", "=2", "web=0", "web=-1", "web=1.0001", "web=x"])("rejects %s", (text) => {
    expect(() => parseWeight(text)).toThrow("is not of the form role=weight");
  });
});

describe("tables", () => {
  const role: RoleView = {
    name: "web",
    weight: 2,
    frameworks: ["f"],
    allocated: { cpus: 1 },
    offered: {},
    reserved: {},
    quota: { guarantee: {}, limit: {} },
  };

  it("the role table omits empty columns", () => {
    expect(rolesTable([role])).toEqual([
      "ROLE  WEIGHT  FRAMEWORKS  ALLOCATED",
      "web   2       1           cpus:1",
    ]);
    const limited = { ...role, name: "db", allocated: {}, quota: { guarantee: {}, limit: { mem: 64 } } };
    expect(rolesTable([role, limited]).at(-1)).toBe("db    2       1           -          mem:64");
  });

  it("the quota table shows the consumed resources", () => {
    const quota = { role: "web", guarantees: {}, limits: { cpus: 4 }, consumed: { cpus: 1, mem: 32 } };
    expect(quotaTable([quota])).toEqual([
      "ROLE  GUARANTEED  LIMIT   CONSUMED",
      "web   -           cpus:4  cpus:1; mem:32",
    ]);
  });
});

it("a rejection keeps the master's message but names the CLI's flags", () => {
  expect(formatQuotaError("Invalid QuotaConfig: it exceeds (use 'force' flag to bypass this check)")).toBe(
    "it exceeds (use --force to set it anyway)",
  );
});

describe("an operator call", () => {
  const servers: Server[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) {
      server.closeAllConnections();
      server.close();
    }
  });

  /** A fake leader that sends these responses in order. Null drops the connection. */
  async function startFakeLeader(...responses: (readonly [number, string] | null)[]) {
    const calls: string[] = [];
    const server = createServer((request, response) => {
      if (request.method === "GET") {
        response.end(JSON.stringify({ ready: true, leader: null, members: [] }));
        return;
      }
      request.on("data", (part: Buffer) => void calls.push(part.toString("utf8")));
      request.on("end", () => {
        const [status, text] = responses.shift() ?? [0, ""];
        if (status === 0) response.destroy();
        else response.writeHead(status).end(text);
      });
    });
    servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return { target: { masters: [address], deadlineMs: performance.now() + 30_000 }, calls };
  }

  const idempotent = { idempotent: true, checkWith: "look" };
  const nonIdempotent = { idempotent: false, checkWith: "tepui quota list" };

  it("is retried on the new leader if it is idempotent", async () => {
    const { target, calls } = await startFakeLeader([307, ""], [503, "lost"], null, [200, ""]);
    await operatorUpdate({ type: "X" }, target, idempotent);
    expect(calls).toEqual(Array.from({ length: 4 }, () => '{"type":"X"}'));
  });

  it("is not retried if it is not idempotent, and the error says how to check the outcome", async () => {
    const { target } = await startFakeLeader([307, ""], null);
    await expect(operatorUpdate({}, target, nonIdempotent)).rejects.toThrow("check with `tepui quota list`");
  });

  it("fails with the master's message if it is rejected", async () => {
    const { target } = await startFakeLeader([400, "no such role"]);
    await expect(operatorUpdate({}, target, idempotent)).rejects.toThrow(new RejectedError("no such role"));
  });

  it("is retried if it is read-only", async () => {
    const { target } = await startFakeLeader(null, [503, ""], [200, '{"a":1}']);
    expect(await operatorQuery({}, target)).toEqual({ a: 1 });
  });
});
