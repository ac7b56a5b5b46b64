// Agents of two CPU architectures. Both run on this machine's CPU: the agent a2 only believes that it has another.
// Guards: nothing.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Images } from "../../../src/frameworks/sdk/index.ts";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { eventually, getJson } from "../../support/cluster.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { GO_ARCH, LOGIN, startRegistry, type TestRegistry } from "../../support/registry.ts";
import { tepui } from "../../support/tepui.ts";
import { type ImageCluster, startImageCluster } from "./image-cluster.ts";

let dir: string;
let registry: TestRegistry;
let site: ImageCluster;

async function cli(line: string): Promise<string> {
  const { code, stdout, stderr } = await tepui(line.split(" "), {
    env: { TEPUI_MASTER: site.cluster.apis.join() },
  });
  if (!line.startsWith("why")) expect(code, stdout + stderr).toBe(0);
  return stdout;
}

/** The distinct pairs of an agent and a state. */
async function tasksOf(workload: string): Promise<readonly string[]> {
  const { tasks } = (await getJson(`http://${site.cluster.apis[0]}/tasks`)) as {
    tasks: Record<string, string>[];
  };
  const pairs = tasks
    .filter(({ id }) => id?.includes(workload))
    .map(({ slave_id, state }) => `${site.agents.find(({ id }) => id === slave_id)?.name} ${state}`);
  return [...new Set(pairs)].sort();
}

beforeAll(async () => {
  await ensurePrograms(["docker-registry"]);
  dir = await mkdtemp(join(tmpdir(), "tepui-architectures-"));
  await buildBusyboxArchive(join(dir, "busybox.tar"));
  registry = await startRegistry(join(dir, "registry"));
  site = await startImageCluster(dir, registry.address, {
    hasServices: true,
    architectures: [process.arch, "other"],
  });
  const auth = btoa(`${LOGIN.user}:${LOGIN.password}`);
  await writeFile(join(dir, "docker.json"), JSON.stringify({ auths: { [registry.address]: { auth } } }));
});

afterAll(async () => {
  await site?.destroy();
  await registry?.stop();
  await rm(dir, { recursive: true, force: true });
});

test("a cluster image runs only on its architecture, and why says so", async () => {
  await registry.push(join(dir, "busybox.tar"), "library/both", "1");
  const images = new Images({ masters: site.cluster.apis });
  for (const architecture of ["other", GO_ARCH]) {
    await images.pull("both:1", { architecture });
    expect((await images.inspect("both:1")).config.architecture).toBe(architecture);
  }
  images.close();
  await cli("job run stored --image both:1 -n 2 --cpus 3 -- true");
  expect(await tasksOf("stored")).toEqual(["a1 TASK_FINISHED"]);
  const container = { type: "DOCKER", docker: { image: "both:1" } };
  const app = {
    id: "/pinned",
    cmd: "sleep 600",
    cpus: 0.1,
    container,
    constraints: [["hostname", "IS", "a2"]],
  };
  await writeFile(join(dir, "app.json"), JSON.stringify(app));
  await cli(`service apply -d ${dir}/app.json`);
  await expect.poll(() => cli("why pinned --json"), { timeout: 20_000 }).toMatch(/"kind": ?"architecture"/);
  expect(await tasksOf("pinned")).toEqual([]);
});

test("a job uses no retry when an agent finds that a registry's index lacks its platform", async () => {
  await registry.push(join(dir, "busybox.tar"), "library/one", "1", [], [GO_ARCH]);
  await cli("job run indexed --image one:1 -n 2 --cpus 3 --retries 0 -- sleep 1");
  expect(await tasksOf("indexed")).toEqual(["a1 TASK_FINISHED", "a2 TASK_DROPPED"]);
});

test("a service waits for its architecture after an agent has refused a single manifest", async () => {
  await registry.push(join(dir, "busybox.tar"), "library/single", "1", ["A=1"], [GO_ARCH]);
  await cli(`service run single -d --image single:1-${GO_ARCH} --instances 2 --cpus 3 -- sleep 600`);
  await eventually(
    "both launches",
    async () => (await tasksOf("single")).join() === "a1 TASK_RUNNING,a2 TASK_DROPPED",
  );
  await expect
    .poll(() => cli("why single"), { timeout: 20_000 })
    .toContain("a2 is unable to run the image single:1");
});

test("the pinned service runs on its agent if that has an emulator", async () => {
  const agent = site.agents[1] ?? expect.unreachable();
  const magic = `7f454c460201010000000000000000000200${GO_ARCH === "amd64" ? "3e00" : "b700"}`;
  await mkdir(agent.emulators);
  await writeFile(join(agent.emulators, "status"), "enabled\n");
  await writeFile(
    join(agent.emulators, "qemu"),
    `enabled\ninterpreter /usr/bin/qemu\nflags: POF\noffset 0\nmagic ${magic}\n`,
  );
  await agent.stop("SIGTERM");
  agent.restart();
  await expect.poll(() => tasksOf("pinned"), { timeout: 30_000 }).toEqual(["a2 TASK_RUNNING"]);
  // Its earlier refusal no longer applies.
  await expect.poll(() => tasksOf("single"), { timeout: 30_000 }).toContain("a2 TASK_RUNNING");
});
