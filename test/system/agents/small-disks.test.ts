// Finished work gives way on real file systems that are short of inodes or space. The tests wait for its minimum age.
// Guards: data.
import { mkdir, mkdtemp, readdir, rm, statfs, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type TestContext, test } from "vitest";
import { LOW_DISK_SANDBOX_AGE_MS_MIN } from "../../../src/agents/limits.ts";
import { run } from "../../netns/commands.ts";
import { eventually, startTestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

const POLL = { timeout: 90_000, interval: 2_000 };
const TIMEOUT = { timeout: 240_000 };
const MB = 2 ** 20;

async function clusterOn(mountOptions: string, { onTestFinished, expect }: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "tepui-small-"));
  const dataDirectory = join(directory, "cluster");
  const disk = join(dataDirectory, "a1");
  await mkdir(disk, { recursive: true });
  await run("mount", ["-t", "tmpfs", "-o", mountOptions, "tmpfs", disk]);
  onTestFinished(() => run("umount", ["-l", disk]).then(() => rm(directory, { recursive: true })));
  const agentFlags = ["--enforce-container-disk-quota", "--container-disk-watch-interval", "1"];
  const cluster = await startTestCluster({
    masters: 1,
    agents: 1,
    hasServices: true,
    agentFlags,
    dataDirectory,
  });
  onTestFinished(async () => void (await cluster.stop({ keepTasks: false })));
  const env = { TEPUI_MASTER: (await cluster.ready()).api };
  await eventually("the jobs", async () => (await fetch(`http://${cluster.services?.api}/v1/jobs`)).ok);
  const outputOf = (...args: string[]) => tepui(args, { env }).then(({ stdout, stderr }) => stdout + stderr);
  const succeed = async (...args: string[]) => {
    const { code, stdout, stderr } = await tepui(args, { env });
    expect(code, stdout + stderr).toBe(0);
    return stdout.trim();
  };
  const problems = async () => (await fetch(`http://${env.TEPUI_MASTER}/tepui/v1/history/problems`)).text();
  return { directory, disk, outputOf, succeed, problems };
}

test("an agent that runs out of inodes says so and recovers", TIMEOUT, async (context) => {
  const { expect } = context;
  const { disk, outputOf, succeed, problems } = await clusterOn("size=2g,nr_inodes=3000", context);
  const script = "sleep 2; seq 4000 | xargs touch 2>/dev/null; sleep 600";
  expect(await outputOf("job", "run", "build", "--", "sh", "-c", script)).toContain(
    "Evicted: the agent's disk has run out of inodes",
  );
  await expect.poll(problems, POLL).toContain("its disk has run out of inodes");
  expect(await outputOf("doctor", "cluster")).toMatch(/2\.0 of 2\.0 GiB free, and only \d+ of 3000 inodes/);
  await expect.poll(() => statfs(disk).then(({ ffree }) => ffree), POLL).toBeGreaterThan(2_500);
  await succeed("job", "run", "build", "--", "sh", "-c", "seq 1000 | xargs touch");
  await expect.poll(problems, POLL).not.toMatch(/disk-low|disk-full|cannot-launch/);
});

test("the oldest upload of a finished run makes room for a new one", TIMEOUT, async (context) => {
  const { directory, disk, outputOf, succeed } = await clusterOn("size=200m", context);
  const project = join(directory, "project");
  await mkdir(project);
  const submit = ["job", "submit", "--hold", "--upload", project, "--", "true"];
  const edit = (version: number) => writeFile(join(project, "data"), Buffer.alloc(42 * MB, version));
  for (const version of [1, 2])
    await succeed("job", "stop", await edit(version).then(() => succeed(...submit)));
  await edit(3);
  context.expect(await outputOf(...submit)).toContain("Free space with tepui image prune");
  await sleep(LOW_DISK_SANDBOX_AGE_MS_MIN);
  await succeed("job", "stop", await succeed(...submit));
  await succeed("image", "prune");
  await context.expect.poll(() => readdir(join(disk, "uploads")), POLL).toEqual([]);
  await succeed(...submit);
});
