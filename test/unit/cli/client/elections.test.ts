// What the CLI repeats after an election, and what it does not.
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { electionTarget, operatorUpdate, sendToLeader } from "../../../../src/cli/client/masters.ts";
import { fetchNamespaces } from "../../../../src/cli/flags/namespace-scope.ts";

const MEMBERS = ["m1", "m2", "m3"].map((id) => ({ id, apiAddress: "" }));
const OK = '{"namespaces":[]}';
const FAILURES = {
  "a redirect": (response) => response.writeHead(307).end(),
  "no leader": (response) => response.writeHead(503, { "Tepui-Error-Code": "no-leader" }).end(),
  "an unknown outcome": (response) =>
    response.writeHead(503, { "Tepui-Error-Code": "outcome-unknown" }).end("unknown"),
  "a 503 without a code": (response) => response.writeHead(503).end("too old"),
  "a lost connection": (response) => response.destroy(),
} satisfies Record<string, (response: ServerResponse) => unknown>;

/** The first request fails, not counting those for the status. */
async function startMaster(failure: keyof typeof FAILURES, stallMs = 0) {
  const paths: string[] = [];
  const server = createServer(({ url = "" }, response) => {
    const status = JSON.stringify({ self: "m1", ready: true, leader: null, members: MEMBERS });
    if (url === "/tepui/v1/status") setTimeout(() => response.end(status), paths.length === 0 ? stallMs : 0);
    else if (url === "/tepui/v1/committed" && (stallMs === 0 || paths.length > 0)) response.end("{}");
    else if (paths.push(url) === 1) FAILURES[failure](response);
    else response.end(OK);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { paths, target: electionTarget([`127.0.0.1:${(server.address() as AddressInfo).port}`]) };
}

test.each([
  ["POST", "a redirect"],
  ["DELETE", "no leader"],
  ["PUT", "no leader"],
  ["GET", "a lost connection"],
] as const)("a %s is repeated after %s", async (method, failure) => {
  const { target, paths } = await startMaster(failure);
  expect([await sendToLeader(target, method, "/a"), paths]).toEqual([OK, ["/a", "/a"]]);
});

test.each([
  ["POST", "an unknown outcome", "HTTP 503 unknown"],
  ["DELETE", "an unknown outcome", "HTTP 503 unknown"],
  ["PUT", "an unknown outcome", "HTTP 503 unknown"],
  ["POST", "a lost connection", "socket hang up; the change may or may not take effect"],
  ["PUT", "a lost connection", "may or may not take effect"],
  ["POST", "a 503 without a code", "too old"],
  ["PUT", "a 503 without a code", "too old"],
] as const)("a %s is not repeated after %s", async (method, failure, message) => {
  const { target, paths } = await startMaster(failure);
  await expect(sendToLeader(target, method, "/a")).rejects.toThrow(message);
  expect(paths).toEqual(["/a"]);
});

test("an operator call that is not idempotent is repeated only if it had no effect", async () => {
  const update = async (failure: keyof typeof FAILURES) =>
    operatorUpdate({}, (await startMaster(failure)).target, { idempotent: false, checkWith: "list" });
  await expect(update("no leader")).resolves.toBeUndefined();
  await expect(update("an unknown outcome")).rejects.toThrow("check with `list`");
});

test("a master that has stalled must confirm its leadership before it gets a write", async () => {
  const { target, paths } = await startMaster("no leader", 160);
  await sendToLeader(target, "POST", "/a");
  expect(paths).toEqual(["/tepui/v1/committed", "/a"]);
});

test("an election does not skip the check of --namespace", async () => {
  expect(await fetchNamespaces((await startMaster("no leader")).target.masters)).toEqual([]);
});
