// Tests the fetcher with a web server and a real agent: download, extraction, errors, and an agent crash during a
// fetch.
// Guards: access.
import { once } from "node:events";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { startTepui, tepui } from "../../support/tepui.ts";
import { tarOf } from "../../unit/agents/fetcher/archives.ts";

const TOOL = "#!/bin/sh\necho the tool runs\n";

let server: Server;
let base: string;
let cluster: TestCluster;

beforeAll(async () => {
  const tool = gzipSync(tarOf([{ path: "bin/tool", text: TOOL, mode: 0o755 }]));
  server = createServer((request, response) => {
    if (request.url === "/tool.tgz") response.end(tool);
    else if (request.url !== "/slow") response.writeHead(404).end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  base = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  cluster = await startTestCluster({ masters: 1 });
  await cluster.ready();
});

afterAll(async () => {
  await cluster.destroy();
  server.closeAllConnections();
  server.close();
});

const runArgs = (uris: readonly string[], command: string) => [
  "run",
  "--master",
  assertDefined(cluster.apis[0], "a master"),
  ...uris.flatMap((uri) => ["--uri", uri]),
  "--",
  command,
];

/** Waits for the next request for /slow, to which the test must respond. */
async function slowRequest(): Promise<ServerResponse> {
  for (;;) {
    const [request, response] = await once(server, "request");
    if (request.url === "/slow") return response;
  }
}

test("fetches and extracts files, and omits the password from a download error", async () => {
  const [found, lost] = await Promise.all([
    tepui(runArgs([`http://${base}/tool.tgz`, "/etc/hostname"], "bin/tool && test -s hostname")),
    tepui(runArgs([`http://me:secret@${base}/lost`], "true")),
  ]);
  expect(found).toMatchObject({ code: 0, stdout: "the tool runs\n" });
  expect(lost.code).toBe(1);
  expect(lost.stderr).toContain(
    `'http://${base}/lost': Error downloading resource, received HTTP return code 404`,
  );
  expect(lost.stderr).not.toContain("secret");
});

test("retries a fetch after an agent crash, and aborts it when the task is killed", async () => {
  const agent = assertDefined(cluster.agents[0], "an agent");
  const first = slowRequest();
  const run = startTepui(runArgs([`http://${base}/slow`], "cat slow"));
  await first;
  await agent.stop("SIGKILL");
  const second = slowRequest();
  agent.start();
  (await second).end("it came\n");
  expect(await run.ended).toMatchObject({ code: 0, stdout: "it came\n" });

  const third = slowRequest();
  const killed = startTepui(runArgs([`http://${base}/slow`], "cat slow"));
  await third;
  killed.child.kill("SIGINT");
  const { code, stderr } = await killed.ended;
  expect(stderr).toContain("TASK_KILLED");
  expect(code).toBe(130);
});
