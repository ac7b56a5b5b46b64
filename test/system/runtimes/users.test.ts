// A task of a bound user has that user's name, home directory and view of the file system.
// Guards: access.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, chown, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import { COMMAND_LOOKUP_TIMEOUT_MS } from "../../../src/agents/limits.ts";
import type { ContainerSpec, RuntimeName } from "../../../src/agents/runtime.ts";
import { type ContainerdDaemon, startContainerd } from "../../../src/agents/runtimes/containerd/daemon.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { makeRuntime } from "./make-runtime.ts";
import { createWorkspace, newContainerId, readOutput, realClock, startWatched } from "./support.ts";

/** The host has this user, and the image does not. */
const user = "daemon";
const [, , uid, gid, , hostHome = ""] = execFileSync("getent", ["passwd", user], { encoding: "utf8" }).split(
  ":",
);
const WHO = "echo $USER $LOGNAME $(id -un) $(id -gn) $HOME";
const workspace = await createWorkspace();
const { directory } = workspace;
const [image, home] = [join(directory, "image.tar"), join(directory, "home")];
const OWN_PROGRAM = { argv: ["uname"], environment: { PATH: `${home}/bin:/usr/bin:/bin` } };
let daemon: ContainerdDaemon;

beforeAll(async () => {
  await ensurePrograms(["containerd", "runc", "busybox"]);
  await chmod(directory, 0o755);
  await mkdir(join(home, "bin"), { recursive: true });
  await writeFile(join(home, "bin/uname"), "#!/bin/sh\necho own", { mode: 0o755 });
  await chown(home, Number(uid), Number(gid));
  await chmod(home, 0o700);
  await buildBusyboxArchive(image, { Env: ["PATH=/bin", "USER=builder"] });
  const umask = process.umask(0o027);
  daemon = await startContainerd({
    directory: join(directory, "daemon"),
    logger: silentLogger,
    clock: realClock,
  }).finally(() => process.umask(umask));
});

afterAll(async () => {
  await daemon.stop();
  await workspace.remove();
});

const planOf = (name: RuntimeName) => ({ name, directory: join(directory, name), address: daemon.address });
const shell = (script: string) => ["/bin/sh", "-c", script];

function boundSpec(changes: Partial<ContainerSpec>): Promise<ContainerSpec> {
  const namespace = { name: "lab", policy: { ...DEFAULT_WORKLOAD_POLICY, hostMounts: [hostHome] } };
  const policy = { namespace, boundUser: user, violation: null, hostPaths: [], clusterRanges: [] };
  return workspace.spec({ argv: shell(WHO), user, policy, ...changes });
}

async function start({ id, image }: ContainerSpec) {
  const watched = await startWatched(makeRuntime(planOf(image === undefined ? "process" : "containerd")));
  onTestFinished(() => watched.runtime.remove(id).finally(() => watched.runtime.stop()));
  return watched;
}

async function outputOf(spec: ContainerSpec): Promise<string> {
  const { runtime, exitOf } = await start(spec);
  await runtime.launch(spec);
  await exitOf(spec.id);
  return await readOutput(spec, "stdout");
}

test.each<[string, Partial<ContainerSpec>, string]>([
  ["a process", {}, hostHome],
  ["a process that sets HOME", { environment: { HOME: "/own" } }, "/own"],
  ["a container", { image }, "/mnt/mesos/sandbox"],
  ["a container that sets HOME", { image, environment: { HOME: "/own" } }, "/own"],
  [
    "a container that mounts the home",
    { image, mounts: [{ kind: "host", source: hostHome, target: "/me", readOnly: true, isMade: false }] },
    "/me",
  ],
])("%s, its checks and its exec sessions know their user", async (_title, changes, expectedHome) => {
  const expected = `${user} ${user} ${user} ${user} ${expectedHome}`;
  const spec = await boundSpec({ ...changes, argv: shell(`${WHO}; exec sleep 600`) });
  const { runtime, exitOf } = await start(spec);
  await runtime.launch(spec);
  await expect.poll(() => readOutput(spec, "stdout"), { timeout: 30_000 }).toBe(`${expected}\n`);
  const inside = (script: string) => ({
    ...spec,
    mounts: [],
    id: newContainerId(),
    inside: spec.id,
    argv: shell(script),
  });
  const [check, session] = [inside(`[ "$(${WHO})" = '${expected}' ]`), inside(WHO)];
  await runtime.launch(check);
  await runtime.launch({ ...session, io: { terminal: null } });
  expect(await text(assertDefined(runtime.streams?.(session.id), "streams").stdout)).toBe(`${expected}\n`);
  for (const { id } of [check, session]) {
    expect(await exitOf(id)).toMatchObject({ waitStatus: 0 });
    await runtime.remove(id);
  }
});

test("a program in a home that root cannot enter precedes the system's", async () => {
  const spec = await boundSpec(OWN_PROGRAM);
  // Without these capabilities, root has the access that root_squash leaves it.
  const squashed = ["--bounding-set=-dac_override,-dac_read_search", "--inh-caps=-all", process.execPath];
  const args = [
    join(import.meta.dirname, "agent-child.ts"),
    JSON.stringify(planOf("process")),
    JSON.stringify([spec]),
  ];
  // The sandbox is local, so root must still be able to write the output files.
  for (const name of ["stdout", "stderr"])
    execFileSync("install", ["-m", "666", "/dev/null", join(spec.sandbox, name)]);
  const agent = spawn("setpriv", [...squashed, ...args], { stdio: ["ignore", "pipe", "inherit"] });
  await Promise.race([once(agent.stdout, "data"), once(agent, "exit")]);
  agent.kill();
  const { runtime, exitOf } = await start(spec);
  expect(await runtime.recover(spec.id)).not.toBe("gone");
  await exitOf(spec.id);
  expect(await readOutput(spec, "stdout")).toBe("own\n");
});

test("a program that only root could reach is skipped", async () => {
  expect(await outputOf(await workspace.spec({ ...OWN_PROGRAM, user: "nobody" }))).toBe("Linux\n");
});

test("after a timeout of the search, the task finds its program itself", async () => {
  const spec = await boundSpec(OWN_PROGRAM);
  const original = setTimeout;
  let timeouts = 0;
  const spy = vi.spyOn(globalThis, "setTimeout").mockImplementation((callback, ms, ...args) => {
    if (callback.name === "onDeadline" && ms === COMMAND_LOOKUP_TIMEOUT_MS) {
      timeouts++;
      queueMicrotask(callback);
    }
    return original(callback, ms, ...args);
  });
  onTestFinished(() => spy.mockRestore());
  expect([await outputOf(spec), timeouts]).toEqual(["own\n", 1]);
});
