// Shell completion: the candidates for a command line.
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { COMMANDS } from "../../../src/cli/commands.ts";
import { candidatesFor } from "../../../src/cli/completion-words.ts";

const ANSWERS: Readonly<Record<string, object>> = {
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
    const answer = ANSWERS[new URL(request.url ?? "", "http://x").pathname];
    response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer));
  });
  await new Promise<void>((resolve) => void master.listen(0, "127.0.0.1", resolve));
  address = `127.0.0.1:${(master.address() as AddressInfo).port}`;
});

afterAll(() => new Promise((resolve) => void master.close(resolve)));

const after = async (...words: string[]): Promise<readonly string[]> =>
  (await candidatesFor(COMMANDS, words)).map(({ word }) => word);

test("completes commands, subcommands, flags and flag values", async () => {
  expect(await after("serv")).toEqual(["service", "services"]);
  expect(await after("agents", "dr")).toEqual(["drain"]);
  expect(await after("ps", "--wa")).toEqual(["--watch"]);
  expect(await after("up", "--example", "")).toEqual(["pi", "none"]);
  expect(await after("exec", "web", "--", "")).toEqual([]);
  expect(await after("nothing", "")).toEqual([]);
});

test("completes names from the running cluster", async () => {
  const master = ["--master", address];
  expect(await after("logs", ...master, "")).toEqual(["web.1", "old"]);
  expect(await after("stop", ...master, "")).toEqual(["web.1"]);
  expect(await after("members", "transfer", ...master, "")).toEqual(["m1"]);
  expect(await after("logs", "--master", "127.0.0.1:1", "")).toEqual([]);
});
