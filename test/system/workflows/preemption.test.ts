// Preemption between jobs, services and `tepui run` on one agent with four CPUs.
// Guards: nothing.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";

let cluster: TestCluster;

beforeAll(async () => {
  const masterFlags = ["--preemption", "--preemption-notice", "0.1"];
  cluster = await startTestCluster({ masters: 1, agents: 1, cpus: 4, hasServices: true, masterFlags });
  await cluster.ready();
});

afterAll(() => cluster?.destroy());

/** Runs `tepui` with the words of `line`, and `script` as the task's command. */
function call(line: string, script?: string) {
  const services = /^(job|service) /.test(line) ? ["--services", cluster.services?.api ?? ""] : [];
  const command = script === undefined ? [] : ["--", script];
  return tepui([...line.split(" "), "--master", cluster.apis[0] ?? "", ...services, ...command]);
}

async function succeed(line: string, script?: string): Promise<string> {
  const { code, stdout, stderr } = await call(line, script);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function runningTasksOfService(): Promise<readonly string[]> {
  const { tasks } = JSON.parse(await succeed("service show web/front --json")) as {
    tasks: { id: string; state: string }[];
  };
  // A preempted task stays in the list until its replacement is launched.
  return tasks.filter(({ state }) => state === "TASK_RUNNING").map(({ id }) => id);
}

test("a guaranteed service preempts a job, and a higher priority takes only what the service can spare", async () => {
  const [starts, go] = [join(cluster.dataDirectory, "starts"), join(cluster.dataDirectory, "go")];
  const started = async (name: string) =>
    (await readFile(starts, "utf8")).split("\n").filter((line) => line === name).length;
  await succeed("quota set web --guarantee cpus:3");
  await eventually("the services to respond", async () => (await call("job ls")).code === 0);
  const batch = `echo job >> ${starts}; until [ -e ${go} ]; do sleep 0.1; done`;
  await succeed("job run --name fill --role batch --instances 4 --cpus 1 --retries 0 -d", batch);
  await eventually("the job to borrow the guarantee", async () => (await started("job")) === 4);

  const serve = `echo web >> ${starts}; exec sleep 600`;
  await succeed("service run --name web/front --role web -n 3 --cpus 1 --min-healthy 50%", serve);
  expect(await succeed("job show fill")).toMatch(/ 3 preemptions/);

  // Two tasks wait, but the service can spare one instance. So they run in turn, each in the room of that instance.
  const urgent = `mkdir ${go}.lock && sleep 0.5 && rmdir ${go}.lock`;
  const before = await runningTasksOfService();
  await succeed("job run --name urgent --role web --priority 1 --instances 2 --cpus 1 --retries 0", urgent);
  expect((await runningTasksOfService()).filter((id) => before.includes(id))).toHaveLength(2);

  await writeFile(go, "");
  await eventually("the job to succeed", async () => / succeeded /.test(await succeed("job runs fill")));

  await eventually("the service to recover", async () => (await started("web")) > 3);
  const victim = call("run --role batch --cpus 1", `echo run >> ${starts}; exec sleep 600`);
  await eventually("the task to take the last CPU", async () => (await started("run")) === 1);
  await succeed("run --name first --role batch --cpus 1 --priority 1", "true");
  expect(await victim).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/TASK_KILLED: Preempted for first/),
  });
});
