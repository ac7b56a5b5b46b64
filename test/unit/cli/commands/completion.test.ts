// Shell completion: the candidates for a command line.
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findCandidates } from "../../../../src/cli/commands/completion/candidates.ts";
import { COMMANDS } from "../../../../src/cli/commands/registry.ts";

const RESPONSES: Readonly<Record<string, object>> = {
  "/tepui/v1/status": { leader: null, members: [{ id: "m1", apiAddress: "x:1", kind: "voter" }] },
  "/tasks": {
    tasks: [
      { id: "web.1", state: "TASK_RUNNING" },
      { id: "old", state: "TASK_FAILED" },
    ],
  },
};

let master: Server;
let address: string;

beforeAll(async () => {
  master = createServer((request, response) => {
    const body = RESPONSES[new URL(request.url ?? "", "http://x").pathname];
    response.writeHead(body === undefined ? 404 : 200).end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => void master.listen(0, "127.0.0.1", resolve));
  address = `127.0.0.1:${(master.address() as AddressInfo).port}`;
});

afterAll(() => new Promise((resolve) => void master.close(resolve)));

const complete = async (...args: string[]): Promise<readonly string[]> =>
  (await findCandidates(COMMANDS, args)).map(({ word }) => word);

test("completes commands, subcommands, flags and flag values", async () => {
  expect(await complete("serv")).toEqual(["service", "services"]);
  expect(await complete("agents", "dr")).toEqual(["drain"]);
  expect(await complete("agent", "dr")).toEqual(["drain"]);
  expect(await complete("agent", "--hostn")).toContain("--hostname");
  expect(await complete("volumes", "list", "--sh")).toEqual(["--shared"]);
  expect(await complete("ps", "--wa")).toEqual(["--watch"]);
  expect(await complete("up", "--example", "")).toEqual(["pi", "none"]);
  expect(await complete("exec", "web", "--", "")).toEqual([]);
  expect(await complete("nothing", "")).toEqual([]);
});

test("completes names from the running cluster", async () => {
  const master = ["--master", address];
  expect(await complete("logs", ...master, "")).toEqual(["web.1", "old"]);
  expect(await complete("stop", ...master, "")).toEqual(["web.1"]);
  expect(await complete("members", "transfer", ...master, "")).toEqual(["m1"]);
  expect(await complete("logs", "--master", "127.0.0.1:1", "")).toEqual([]);
});
