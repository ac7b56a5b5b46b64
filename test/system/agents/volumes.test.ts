// Tests persistent volumes on root, PATH and MOUNT disks. Data must survive tasks, an agent restart and a leader
// failover until the volume is destroyed.
// Guards: data.
import { execFile } from "node:child_process";
import { access, chmod, mkdir, mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  hasEnded,
  type Offer,
  type OfferOperation,
  type TaskInfo,
  type TaskStatus,
  taskInfo,
} from "../../../src/frameworks/sdk/index.ts";
import { chooseRuntime, type PreparedRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { eventually, fetchFromLeader, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { sandboxFile } from "../../support/sandboxes.ts";

type Resource = NonNullable<TaskInfo["resources"]>[number];
type Source = NonNullable<NonNullable<Resource["disk"]>["source"]>;

const run = promisify(execFile);
const ROLE = "eng/db";
const VOLUME_MB = 32;
/** The size of the root disk and of the PATH disk. */
const DISK_MB = 5 * VOLUME_MB;
const NOBODY = 65534;

describe.each(["process", "containerd"] as const)("persistent volumes with the %s runtime", (kind) => {
  let directory: string;
  let runtime: PreparedRuntime;
  let cluster: TestCluster;
  let scheduler: ManualScheduler;
  let sources: Readonly<Record<"own" | "path" | "whole", Source | undefined>>;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "tepui-volumes-"));
    // Tasks of other users must be able to reach their volumes.
    await chmod(directory, 0o755);
    const whole = join(directory, "whole");
    await mkdir(whole);
    await run("mount", ["-t", "tmpfs", "-o", "size=16m", "tmpfs", whole]);
    sources = {
      own: undefined,
      path: { type: "PATH", path: { root: join(directory, "fast") } },
      whole: { type: "MOUNT", mount: { root: whole } },
    };
    runtime = await chooseRuntime(kind, directory);
    const dataDirectory = join(directory, "cluster");
    await mkdir(dataDirectory);
    cluster = await startTestCluster({
      masters: 3,
      hasStableLeader: true,
      agents: 1,
      dataDirectory,
      agentFlags: [...runtime.agentFlags, "--resources", JSON.stringify(agentResources())],
    });
    await cluster.ready();
    scheduler = new ManualScheduler(cluster, { name: `volumes ${kind}`, roles: [ROLE] });
    await scheduler.start();
  });

  afterAll(async () => {
    await scheduler?.stop();
    await cluster?.destroy();
    await runtime?.close();
    await run("umount", [join(directory, "whole")]);
    await rm(directory, { recursive: true, force: true });
  });

  function agentResources(): readonly Resource[] {
    const disk = (source: Source | undefined): Resource => ({
      ...scalar("disk", DISK_MB),
      ...(source === undefined ? {} : { disk: { source } }),
    });
    const whole = { ...disk(sources.whole), ...scalar("disk", VOLUME_MB) };
    return [scalar("cpus", 2), scalar("mem", 512), disk(sources.own), disk(sources.path), whole];
  }

  const reserved = (source: Source | undefined): Resource => ({
    ...scalar("disk", VOLUME_MB),
    reservations: [{ type: "DYNAMIC", role: ROLE }],
    ...(source === undefined ? {} : { disk: { source } }),
  });

  function volume(id: string, source?: Source, path = id, mode: "RW" | "RO" = "RW"): Resource {
    const use = { persistence: { id }, volume: { container_path: path, mode } };
    return { ...reserved(source), disk: { ...use, ...(source === undefined ? {} : { source }) } };
  }

  function task(offer: Offer, id: string, command: string, volumes: readonly Resource[], user?: string) {
    const image = runtime.image === null ? {} : { image: runtime.image };
    const request = { id, command, cpus: 0.1, mem: 32, ...image, ...(user === undefined ? {} : { user }) };
    const info = taskInfo(id, request, offer);
    return { ...info, resources: [...(info.resources ?? []), ...volumes] };
  }

  /** Waits for an offer of the whole agent, applies the `before` operations, runs the task and returns its stdout. */
  async function runTask(
    id: string,
    command: string,
    volumes: readonly Resource[],
    { before = [], user }: { readonly before?: readonly OfferOperation[]; readonly user?: string } = {},
  ): Promise<string> {
    for (let attempt = 0; ; attempt++) {
      const taskId = `${id}-${attempt}`;
      const offer = await scheduler.takeWhole(`an offer for ${taskId}`, isWhole);
      const launch = { task_infos: [task(offer, taskId, command, volumes, user)] };
      await scheduler.framework.accept([offer], [...before, { type: "LAUNCH", launch }], 0);
      const end = await eventually(`${taskId} to terminate`, () => terminalStatus(taskId));
      // The offer was being rescinded.
      if (end.reason === "REASON_INVALID_OFFERS") continue;
      expect(end).toMatchObject({ state: "TASK_FINISHED" });
      return readFile(await sandboxFile(cluster, taskId, "stdout"), "utf8");
    }
  }

  const terminalStatus = (id: string): TaskStatus | undefined => scheduler.statuses.get(id)?.find(hasEnded);

  const reserveAndCreate = (volumes: readonly Resource[]): readonly OfferOperation[] => [
    { type: "RESERVE", reserve: { resources: volumes.map(({ disk }) => reserved(disk?.source)) } },
    { type: "CREATE", create: { volumes } },
  ];

  async function destroy(volumes: readonly Resource[]): Promise<void> {
    const leader = await cluster.leader();
    const agentId = await agentIdOf(leader.api);
    const call = { type: "DESTROY_VOLUMES", destroy_volumes: { agent_id: { value: agentId }, volumes } };
    const response = await fetchFromLeader(`http://${leader.api}/api/v1`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify(call),
    });
    expect([response.status, await response.text()]).toEqual([202, ""]);
  }

  const dirOf = (id: string, source?: Source): string => {
    if (source?.mount?.root !== undefined) return source.mount.root;
    const root = source?.path?.root ?? join(cluster.dataDirectory, "a1");
    return join(root, "volumes/roles/eng db", id);
  };

  test("keep their data across tasks, an agent restart and a failover until they are destroyed", async () => {
    const volumes = [
      volume("own", sources.own),
      volume("path", sources.path),
      volume("whole", sources.whole),
    ];
    const write = "for v in own path whole; do echo data of $v > $v/file || exit 1; done";
    await runTask("writes", write, volumes, { before: reserveAndCreate(volumes) });

    const agent = assertDefined(cluster.agents[0], "the cluster has an agent");
    await agent.stop("SIGKILL");
    agent.start();
    await cluster.ready();
    expect(await runTask("reads", "cat */file", volumes)).toBe("data of own\ndata of path\ndata of whole\n");

    const leader = await cluster.leader();
    await leader.stop("SIGKILL");
    leader.start();
    await cluster.ready();
    expect(await runTask("reads-again", "cat own/file", [volume("own", sources.own)])).toBe("data of own\n");

    await destroy(volumes);
    for (const id of ["own", "path"] as const) {
      await eventually(`volume ${id} to be deleted`, async () => !(await exists(dirOf(id, sources[id]))));
    }
    await eventually(
      "the disk to be empty",
      async () => (await readdir(dirOf("whole", sources.whole))).length === 0,
    );
    const again = [volume("own", sources.own)];
    const create: OfferOperation = { type: "CREATE", create: { volumes: again } };
    expect(await runTask("finds-nothing", "ls own", again, { before: [create] })).toBe("");
    await destroy(again);
    expect(scheduler.errors.map(String).filter((text) => !text.includes("connection"))).toEqual([]);
  });

  test("are owned by the task's user", async () => {
    const volumes = [volume("theirs", sources.path)];
    const before = reserveAndCreate(volumes);
    await runTask("as-nobody", "echo data > theirs/file", volumes, { before, user: "nobody" });
    const dir = await stat(dirOf("theirs", sources.path));
    expect([dir.uid, (await stat(join(dirOf("theirs", sources.path), "file"))).uid]).toEqual([
      NOBODY,
      NOBODY,
    ]);
    await destroy(volumes);
  });

  test("can be mounted at another path, and read-only in a container", async () => {
    const volumes = [volume("v", sources.path)];
    const before = reserveAndCreate(volumes);
    await runTask("first", "echo data > v/file", volumes, { before });
    const readOnly = [volume("v", sources.path, "deep/er", "RO")];
    const tries = "cat deep/er/file; if echo more >> deep/er/file; then echo written; else echo refused; fi";
    const outcome = kind === "process" ? "written" : "refused";
    expect(await runTask("second", tries, readOnly)).toBe(`data\n${outcome}\n`);
    await destroy(volumes);
  });

  test("are deleted when the agent restarts if they were destroyed while it was down", async () => {
    const volumes = [volume("late", sources.path)];
    await runTask("before", "echo data > late/file", volumes, {
      before: reserveAndCreate(volumes),
    });
    const agent = assertDefined(cluster.agents[0], "the cluster has an agent");
    await agent.stop("SIGKILL");
    await destroy(volumes);
    expect(await readFile(join(dirOf("late", sources.path), "file"), "utf8")).toBe("data\n");
    agent.start();
    await eventually("the volume to be deleted", async () => !(await exists(dirOf("late", sources.path))));
  });
});

function scalar(name: string, value: number): Resource {
  return { name, type: "SCALAR", scalar: { value } };
}

/** Returns whether the offer has all of the agent's disk, including what earlier tasks used. */
function isWhole(offer: Offer): boolean {
  const parts = (offer.resources ?? []).filter(({ name }) => name === "disk");
  return parts.reduce((sum, { scalar: amount }) => sum + (amount?.value ?? 0), 0) >= 2 * DISK_MB + VOLUME_MB;
}

async function agentIdOf(api: string): Promise<string> {
  const state = (await (await fetchFromLeader(`http://${api}/state`)).json()) as { slaves: { id: string }[] };
  return assertDefined(state.slaves[0], "the cluster has an agent").id;
}

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
