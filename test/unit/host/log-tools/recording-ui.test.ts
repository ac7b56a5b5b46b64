// Who can read the server of `tepui debug --ui`, and what it refuses.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, test, vi } from "vitest";
import { request } from "../../../../src/cli/client/http.ts";
import { openRecording } from "../../../../src/cli/client/recording.ts";
import { serveRecording } from "../../../../src/host/recording-ui/server.ts";

let link: URL;

beforeAll(async () => {
  const cache = await mkdtemp(join(tmpdir(), "tepui-recording-"));
  vi.stubEnv("XDG_CACHE_HOME", cache);
  const history = await openRecording("test/histories/v12");
  const server = await serveRecording(history, 0);
  link = new URL(server.url);
  return async () => {
    server.close();
    await history.close();
    vi.unstubAllEnvs();
    await rm(cache, { recursive: true });
  };
});

function send(path: string, extra: Readonly<Record<string, string>> = {}, method = "GET") {
  const headers = { Authorization: `Bearer ${link.hash.split("=")[1]}`, ...extra };
  return request(`${link.origin}/tepui/v1/${path}`, { isPlain: true, headers, method });
}

test.each(["whoami", "status", "history/agents", "accounting", "pass/leader/tepui/v1/namespaces"])(
  "serves %s only with the token, and only to its own pages",
  async (path) => {
    const statusWith = async (headers = {}) => (await send(path, headers)).status;
    expect(await statusWith()).toBe(200);
    expect(await statusWith({ Authorization: "" })).toBe(401);
    expect(await statusWith({ Authorization: "Bearer wrong" })).toBe(401);
    expect(await statusWith({ Origin: "http://other.example" })).toBe(403);
    expect(await statusWith({ Host: "other.example", "Accept-Language": "en" })).toBe(403);
  },
);

test("refuses changes, and proxies nothing", async () => {
  expect(await send("pass/services/v2/apps/web", {}, "DELETE")).toMatchObject({
    status: 405,
    text: "This is a read-only recording.",
  });
  expect(await send("pass/leader/tasks")).toMatchObject({
    status: 404,
    text: expect.stringContaining("needs the running cluster"),
  });
});

test("stops time at the end of the log, and names its start", async () => {
  const { end, lastIndex } = JSON.parse((await send("whoami")).text).recording;
  expect(JSON.parse((await send("history/queue?at=2999-01-01")).text)).toMatchObject({
    now: end,
    index: lastIndex,
  });
  expect((await send("history/queue?at=1960-01-01")).text).toMatch(
    /start of the retained log \(entry 1, 1969-12-31T/,
  );
});
