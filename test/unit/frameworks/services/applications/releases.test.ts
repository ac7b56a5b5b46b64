// A release in the services core: interrupted writes, jobs that refuse or fail, clocks, and the digests that its jobs get.

import { expect, test } from "vitest";
import { DIGEST_STATUS_LABEL } from "../../../../../src/contract/image-labels.ts";
import { releasedJobs } from "../../../../../src/frameworks/jobs/api/released-jobs.ts";
import type { ReleasePlan } from "../../../../../src/frameworks/services/core/applications/model.ts";
import { keyOf, type StateEntry } from "../../../../../src/frameworks/services/core/state/entries.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { NO_NAMESPACES } from "../../../../../src/frameworks/shared/definitions/namespaces.ts";
import type { ReleasedJobs } from "../../../../../src/frameworks/shared/definitions/released-jobs.ts";
import { assert } from "../../../../../src/kernel/assert.ts";
import { JobsWorld } from "../../jobs/world.ts";
import { SECOND } from "../core/scenario.ts";
import { World } from "../core/world.ts";
import { app } from "../placement/samples.ts";

const IDS = ["/web", "/worker"];

function releaseWorld() {
  const jobs = { version: "", digests: {}, refusal: undefined as string | undefined, isDown: false };
  const apply: ReleasedJobs["apply"] = async ({ jobs: [job] }, digests) => {
    if (jobs.isDown) throw new Error("the store is full");
    if (jobs.refusal === undefined) Object.assign(jobs, { version: "", ...job?.definition, digests });
    return jobs.refusal;
  };
  const find = (id: string) => (jobs.version === "" ? undefined : { id, definition: {}, volumes: [] });
  const port = { apply, find, volumesExcept: () => [] } as Partial<ReleasedJobs>;
  const world = new World({
    releases: {
      jobs: () => port as ReleasedJobs,
      hasVolume: async () => false,
      removeVolume: async () => {},
    },
  });
  const latest = () => world.services.state().applications?.get("/site")?.at(-1);
  const start = (version: string, plan: Partial<ReleasePlan> = {}, fields: Partial<AppDefinition> = {}) => {
    const specs = IDS.map((id) => [id, app({ id, instances: 1, env: { V: version }, ...fields })]);
    const release: ReleasePlan = {
      application: "/site",
      kind: "apply",
      follows: latest()?.number ?? 0,
      followsOutcome: latest()?.outcome,
      named: IDS,
      kept: [],
      jobs: [{ id: "report", definition: { version }, volumes: [] }],
      removedJobs: [],
      ...plan,
    };
    return world.deploy(Object.fromEntries(specs), { release, isScoped: true, force: true });
  };
  const release = async (...request: Parameters<typeof start>) => {
    const started = await world.runUntilSettled(start(...request));
    await world.clock.advance(60 * SECOND);
    return started;
  };
  const versions = () => {
    const { specs } = world.services.state().desired;
    const ofServices = IDS.map((id) => (specs.get(id)?.definition as AppDefinition | undefined)?.env?.V);
    return [...ofServices, jobs.version].join(" ");
  };
  return { world, jobs, latest, start, release, versions };
}

test.each([false, true])(
  "whichever entry is written last, the parts end with one version (superseding: %s)",
  async (isSecond) => {
    const endings = new Set<string>();
    for (let count = 0, total = 1; count <= total; count++) {
      const { world, latest, start, release, versions } = releaseWorld();
      await release("old");
      if (isSecond) await world.runUntilSettled(start("between"));
      const before = new Map(world.store);
      const written: StateEntry[] = [];
      const remove = world.store.delete.bind(world.store);
      world.store.delete = (key) => {
        const entry = world.store.get(key);
        if (entry !== undefined) written.push({ ...entry, value: undefined });
        return remove(key);
      };
      const set = world.store.set.bind(world.store);
      world.store.set = (key, entry) => {
        written.push(entry);
        return set(key, entry);
      };
      await world.runUntilSettled(start("new"));
      world.kill();
      total = written.length;
      world.store.clear();
      for (const entry of [...before.values(), ...written.slice(0, count)]) set(keyOf(entry), entry);
      world.start();
      await world.clock.advance(120 * SECOND);
      endings.add(`${versions()} ${latest()?.outcome}`);
    }
    expect([...endings]).toEqual([
      isSecond ? "between between between finished" : "old old old finished",
      "old old old failed",
      "new new new finished",
    ]);
  },
);

test("the services return if the jobs refuse their part", async () => {
  const { jobs, latest, release, versions } = releaseWorld();
  await release("old");
  jobs.refusal = "job not found: parent";
  await release("new");
  expect(latest()).toMatchObject({ outcome: "failed", reason: "job not found: parent" });
  expect(versions()).toBe("old old old");
});

test("a release says why its jobs wait, admits no other meanwhile, and continues after a failover", async () => {
  const { world, jobs, latest, release, versions } = releaseWorld();
  jobs.isDown = true;
  await release("first");
  expect(latest()).toMatchObject({ isServed: true, reason: "the store is full" });
  expect(await release("second")).toMatchObject({ error: { reason: expect.stringContaining("its jobs") } });
  world.kill();
  jobs.isDown = false;
  world.start();
  await world.clock.advance(5 * SECOND);
  expect([versions(), latest()?.outcome, latest()?.reason]).toEqual([
    "first first first",
    "finished",
    undefined,
  ]);
});

test("a step of the wall clock expires nothing", async () => {
  const { world, latest, release, versions } = releaseWorld();
  await release("preview", { expiresAfterSeconds: 600 });
  world.wallOffsetMs = 86_400 * SECOND;
  await world.change({ "/other": app({ id: "/other" }) });
  await world.clock.advance(500 * SECOND);
  expect(versions()).toBe("preview preview preview");
  await world.clock.advance(100 * SECOND);
  expect([versions().trim(), latest()]).toEqual(["", undefined]);
});

test("a job with the image of a service runs that service's digest", async () => {
  const { world, jobs, release } = releaseWorld();
  world.behave = ({ task_id }) => {
    const labels = { labels: [{ key: DIGEST_STATUS_LABEL, value: "sha256:1" }] };
    world.clock.after(10, () => world.cluster.setTaskState(task_id.value, "TASK_RUNNING", { labels }));
    return [];
  };
  await release("v1", {}, { container: { type: "DOCKER", docker: { image: "shop" }, volumes: [] } });
  const other = new JobsWorld();
  assert(other.jobs !== undefined, "the jobs have started");
  const port = releasedJobs(other.jobs);
  const parsed = port.parse({ id: "report", run: { docker: { image: "shop" } } }, NO_NAMESPACES);
  assert(parsed.ok, "the job is valid");
  void port.apply({ jobs: [parsed.value], removed: [] }, jobs.digests, undefined);
  void other.jobs.start("report");
  await other.advance(1);
  expect([...other.runs.values()]).toMatchObject([{ imageDigest: "sha256:1" }]);
});
