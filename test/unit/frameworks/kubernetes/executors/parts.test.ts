// The supervisor, the search for programs and the forwarder, with real processes, files and sockets.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { forward } from "../../../../../src/frameworks/kubernetes/executors/forward.ts";
import { OutputFile } from "../../../../../src/frameworks/kubernetes/executors/output-file.ts";
import { resolvePrograms } from "../../../../../src/frameworks/kubernetes/executors/programs.ts";
import {
  type ProgramExit,
  Supervisor,
} from "../../../../../src/frameworks/kubernetes/executors/supervisor.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";
import { temporaryDir } from "./support.ts";

const WAIT = { timeout: 20_000, interval: 5 };
const shell = (name: string, script: string) => ({ name, path: "/bin/sh", args: ["-c", script] });

function supervise() {
  const [directory, clock] = [temporaryDir(), new VirtualClock()];
  const supervisor = new Supervisor({ directory, clock, logger: silentLogger });
  return { directory, clock, supervisor };
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a program that exits is restarted with growing delays", async () => {
  const { clock, supervisor } = supervise();
  const exits: ProgramExit[] = [];
  supervisor.onExit((exit) => exits.push(exit));
  await supervisor.run(shell("a", "echo broken >&2; exit 3"));
  for (const [index, delayMs] of [250, 500].entries()) {
    await vi.waitFor(() => expect(exits).toHaveLength(index + 1), WAIT);
    await clock.advance(delayMs - 1);
    expect([supervisor.pidOf("a"), exits.length]).toEqual([undefined, index + 1]);
    await clock.advance(1);
  }
  await supervisor.stopAll();
  expect(exits[1]).toEqual({
    name: "a",
    reason: "exited with status 3",
    isSignaled: false,
    output: "broken",
    failures: 2,
  });
});

test("a program is replaced only if its definition changes, or on request", async () => {
  const { supervisor } = supervise();
  const pids = new Set<number | undefined>();
  const counts: number[] = [];
  for (const step of ["100", "100", "101", "restart"]) {
    await (step === "restart" ? supervisor.restart("a") : supervisor.run(shell("a", `exec sleep ${step}`)));
    counts.push(pids.add(supervisor.pidOf("a")).size);
  }
  await supervisor.stopAll();
  expect(counts).toEqual([1, 1, 2, 3]);
});

test("programs stop in reverse order, and one that ignores SIGTERM is killed", async () => {
  const { directory, clock, supervisor } = supervise();
  await supervisor.run(shell("first", "exec sleep 100"));
  await supervisor.run(shell("second", "trap '' TERM; echo ready; exec sleep 100"));
  await vi.waitFor(() => expect(existsSync(join(directory, "second.log"))).toBe(true), WAIT);
  const stopped = supervisor.stopAll();
  await clock.advance(4_999);
  expect(["first", "second"].map((name) => supervisor.pidOf(name))).not.toContain(undefined);
  await clock.advance(1);
  await stopped;
  expect(supervisor.pidOf("first")).toBeUndefined();
});

test("an output file keeps only its newest two parts", () => {
  const path = join(temporaryDir(), "a.log");
  const file = new OutputFile(path, 4);
  for (const text of ["aa", "bb", "cc", "dd", "ee"]) file.write(Buffer.from(text));
  file.close();
  expect([`${path}.1`, path].map((part) => readFileSync(part, "utf8"))).toEqual(["ccdd", "ee"]);
});

test("programs come from the directory before the agent's PATH, and all missing ones are named", async () => {
  const [directory, onPath] = [temporaryDir(), temporaryDir()];
  for (const path of [join(directory, "kubelet"), join(onPath, "kubelet"), join(onPath, "coredns")])
    writeFileSync(path, "", { mode: 0o755 });
  writeFileSync(join(directory, "containerd"), "", { mode: 0o644 });
  const sources = { directory, downloads: {} };
  const search = {
    sources,
    hostname: "a1",
    downloadDir: directory,
    environment: { TEPUI_AGENT_PATH: onPath },
  };
  expect(await resolvePrograms(["kubelet", "coredns"], search)).toEqual({
    kubelet: join(directory, "kubelet"),
    coredns: join(onPath, "coredns"),
  });
  await expect(resolvePrograms(["kubelet", "kube-proxy", "containerd"], search)).rejects.toThrow(
    "Agent a1 does not have kube-proxy, containerd",
  );
});

test("a download is kept only if its checksum matches", async () => {
  const uri = `http://${await listen(createHttpServer((_request, response) => response.end("program")))}/kubelet`;
  const downloadDir = temporaryDir();
  const download = (content: string) => {
    const sha256 = createHash("sha256").update(content).digest("hex").toUpperCase();
    const sources = { downloads: { kubelet: { uri, sha256 } } };
    return resolvePrograms(["kubelet"], { sources, hostname: "a1", downloadDir, environment: {} });
  };
  await expect(download("other")).rejects.toThrow(/Agent a1 cannot download kubelet .* SHA-256/);
  expect(readdirSync(downloadDir)).toEqual([]);
  expect(readFileSync((await download("program")).kubelet, "utf8")).toBe("program");
});

test("a forwarder skips a target that is down, and closes connections to a removed target", async () => {
  const greeter = (name: string) =>
    createServer((socket) =>
      socket
        .on("error", () => undefined)
        .resume()
        .write(name),
    );
  const stopped = greeter("");
  const [down, a, b] = [await listen(stopped), await listen(greeter("a")), await listen(greeter("b"))];
  const path = join(temporaryDir(), "socket");
  const forwarder = await forward({ path }, [down, a]);
  onTestFinished(() => forwarder.close());
  await once(stopped.close(), "close");
  const first = connect(path);
  expect(String(await once(first, "data"))).toBe("a");
  forwarder.setTargets([b]);
  await once(first, "close");
  expect(String(await once(connect(path), "data"))).toBe("b");
});
