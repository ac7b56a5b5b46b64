// The debugger on a recorded log, and on slices exported from it.
// Guards: access.

import { execFile } from "node:child_process";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { completeLine, runDebugCommand } from "../../../../src/cli/commands/debug/dispatch.ts";
import {
  type DebugSession,
  type Reply,
  startDebugSession,
} from "../../../../src/cli/commands/debug/session.ts";
import { type OfflineHistory, openOfflineHistory } from "../../../../src/host/log-tools/offline-history.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { openLog } from "../../../../src/log/index.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { Cluster } from "../../state/support/cluster.ts";

const RECORDED = resolve("test/histories/v5");
const opened: OfflineHistory[] = [];
let dir: string;
let session: DebugSession;

async function open(source: string): Promise<DebugSession> {
  const history = await openOfflineHistory(source, {
    pause: () => Promise.resolve(),
    onProgress: () => undefined,
  });
  opened.push(history);
  return await startDebugSession(source, history, undefined);
}

const run = (line: string): Promise<Reply> => runDebugCommand(session, line);

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-debug-test-"));
  vi.stubEnv("XDG_CACHE_HOME", join(dir, "cache"));
  session = await open(RECORDED);
});

afterAll(async () => {
  for (const each of opened) await each.close();
  vi.unstubAllEnvs();
  await rm(dir, { recursive: true });
});

test("stepping forward and back returns to the same entry and state", async () => {
  const { last } = session.history.log;
  await run("goto 100");
  const digest = await run("print digest");
  await run("step 30");
  await run("back 30");
  expect(session.at).toBe(100);
  expect(await run("print digest")).toEqual(digest);
  await run("goto last");
  expect(session.at).toBe(last);
  expect((await run("step")).isNotFound).toBe(true);
});

test("breakpoints trigger in both directions, and commands can be abbreviated", async () => {
  await run("goto first");
  await run("break AgentRegistered");
  const forward = await run("c");
  expect(forward.lines.join("\n")).toMatch(/> AgentRegistered/);
  const { at } = session;
  await run("step");
  await run("rc");
  expect(session.at).toBe(at);
  await run("delete");
});

test("manual and automatic bisection find the same entry, and a mark can be changed", async () => {
  await run("bisect tasks > 0");
  const { at } = session;
  expect((await run("good last")).json).toMatchObject({ bad: null });
  expect((await run("bad last")).json).toMatchObject({ good: null });
  let reply = await run("good first");
  while ("good" in (reply.json as object))
    reply = await run((await run("print tasks > 0")).json === true ? "bad" : "good");
  expect(reply.lines).toContain("This is the first bad entry.");
  expect(session.at).toBe(at);
});

test("an exported slice reproduces the same states byte for byte", async () => {
  const file = join(dir, "slice.tepui");
  const { last } = session.history.log;
  await run("goto last");
  const digest = (await run("print digest")).json;
  await run(`export ${file} ${last - 20} ${last}`);
  const original = session;
  session = await open(file);
  expect((await run("print digest")).json).toBe(digest);
  expect(session.history.log).toMatchObject({ first: last - 21, last });
  expect((await run("list 5")).json).toEqual((await runDebugCommand(original, "list 5")).json);
  session = original;
  await expect(run(`export ${file}`)).rejects.toThrow("already exists");
});

test("unpacks a file again after an interrupted unpack", async () => {
  const file = join(dir, "cut-short.tepui");
  await run(`export ${file} 10 20`);
  const options = { pause: () => Promise.resolve(), onProgress: () => undefined };
  const { dataDirectory, close } = await openOfflineHistory(file, options);
  await close();
  await rename(join(dataDirectory, "log"), join(dataDirectory, "log.importing"));
  const again = await openOfflineHistory(file, options);
  expect(again.log.last).toBe(20);
  await again.close();
});

/** Writes the cluster's log to disk and opens a session on it. */
async function openSession(cluster: Cluster, name: string): Promise<DebugSession> {
  const { log } = await openLog({ disk: createNodeDisk(join(dir, name)), directory: "log" });
  const entries = cluster.entries().map((entry, i) => {
    return { index: asIndex(i + 1), term: asTerm(1), payload: encodeEntry(entry, FORMAT_VERSION) };
  });
  await log.append({ entries });
  await log.close();
  return await open(join(dir, name));
}

test("hides secret values in stores", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const put = [{ key: "password", value: "sealed-text", secret: true }] as const;
  cluster.do({ kind: "change-store", store: { owner: "", name: "web" }, expect: [], put, deleted: [] });
  const other = await openSession(cluster, "secrets");
  const lines = ["list", "diff first last", "show", "print events"];
  const output = JSON.stringify(await Promise.all(lines.map((line) => runDebugCommand(other, line))));
  expect(output).toContain("password (secret)");
  expect(output).toContain("+ store web: keys 1");
  expect(output).not.toContain("sealed-text");
});

test.each([
  ["contine", "did you mean continue?"],
  ["go 5", "is ambiguous: goto or good"],
  ["goto noon", "invalid position"],
  ["goto 99999999", "outside the log, which ends at entry"],
  ["show taks", "did you mean tasks?"],
  ["why nobody", "named 'nobody' at this point in time"],
  ["bisect tasks >", "expected expression after >"],
  ["step none", "must be a positive integer"],
])("rejects %s with a helpful message", async (line, message) => {
  const output = await run(line).then(
    ({ lines }) => lines.join("\n"),
    (error: Error) => error.message,
  );
  expect(output).toContain(message);
});

test("completes commands, names and columns", async () => {
  expect((await completeLine(session, "bi"))[0]).toEqual(["bisect "]);
  expect((await completeLine(session, "print tasks.runn"))[0]).toEqual(["tasks.running "]);
});

test("does not complete names that contain control characters", async () => {
  const cluster = new Cluster();
  for (const name of ["pi", "pi\u001b[2J"]) cluster.subscribe({ name });
  expect((await completeLine(await openSession(cluster, "names"), "why p"))[0]).toEqual(["pi "]);
});

test("rejects a path that is neither a data directory nor an exported log", async () => {
  const file = join(dir, "text");
  await writeFile(file, "no log");
  await expect(open(file)).rejects.toThrow("not an exported log");
  await expect(open(join(dir, "nothing"))).rejects.toThrow("no such file");
  await expect(open(dir)).rejects.toThrow("specify a master's data directory");
});

test("tepui debug runs one command with JSON output, or reads commands from a pipe", async () => {
  const command = fileURLToPath(new URL("../../../../bin/tepui.mjs", import.meta.url));
  const run = async (script: string): Promise<string> =>
    (await promisify(execFile)("sh", ["-c", script, command, RECORDED])).stdout;
  expect(JSON.parse(await run('"$0" debug "$1" print "events > 0" --json'))).toBe(true);
  expect(await run(`printf 'goto 100\nback\nstep\nprint leader\n' | "$0" debug "$1"`)).toMatch(
    /^Entry 100, /,
  );
  expect(await run('"$0" debug "$1" continue nothing-like-this || echo "code $?"')).toContain("code 1");
});
