// The CLI waits for a slow history query, whatever its timeout for finding a leader.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { ResponseCache } from "../../../src/api/endpoints/ui/response-cache.ts";
import { withHistory } from "../../../src/cli/client/history.ts";
import { HISTORY_LOADING } from "../../../src/contract/calls/election-errors.ts";

test("prints the leader's progress until it has the result", async () => {
  const progress = ["at entry 200", "at entry 400"];
  const cache = new ResponseCache({
    asOf: () => 0,
    follow: () => () => undefined,
    query: async () => ({ status: 503, body: progress.shift() ?? "", errorCode: HISTORY_LOADING }),
  });
  const server = createServer(async ({ url }, response) => {
    if (url === "/tepui/v1/status") return void response.end('{"ready":true,"members":[]}');
    if (progress.length === 0) return void response.end('{"index":20}');
    const { status, headers, body } = await cache.get({ path: "tasks", query: {} }, undefined);
    return void response.writeHead(status, [...headers]).end(body);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const master = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  expect(await withHistory({ master, timeout: 0 }, ({ get }) => get("tasks"))).toEqual({ index: 20 });
  expect(stderr.mock.calls.join()).toMatch(/at entry 200.*at entry 400/s);
});
