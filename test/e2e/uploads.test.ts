// A directory goes in with a submission, and `tepui cp` brings the results back, on agents without a container runtime.
// Guards: data.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { eventually, startTestCluster, type TestCluster } from "../support/cluster.ts";
import { tepui } from "../support/tepui.ts";

let cluster: TestCluster;
let env: Readonly<Record<string, string>>;

const local = (name: string) => join(cluster.dataDirectory, name);
const shell = (script: string) => execFileSync("sh", ["-ec", script], { cwd: local("."), encoding: "utf8" });
const stderrOf = async (...args: string[]) => (await tepui(args, { env })).stderr;

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await tepui(args, { env });
  expect(code, stdout + stderr).toBe(0);
  return stdout.trim();
}

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1, hasServices: true });
  env = { TEPUI_MASTER: (await cluster.ready()).api };
  await eventually(
    "the jobs to start",
    async () => (await fetch(`http://${cluster.services?.api}/v1/jobs`)).ok,
  );
});

afterAll(() => cluster.destroy());

test("each attempt gets the files of the submission, also after a restart of the agent", async () => {
  shell(`mkdir -p 'my project/data' 'my project/cache'; cd 'my project'
    printf '\\357\\273\\277cache\\r\\n' > .tepuiignore; echo first > data/input; ln -s data/input link
    echo 'echo $TEPUI_INDEX >> link; test $TEPUI_ATTEMPT = 2' > main; chmod +x main`);
  const id = await run(
    "job",
    "submit",
    "--upload",
    local("my project"),
    "--hold",
    "-n",
    "2",
    "--retries",
    "1",
    "--",
    "./main",
  );
  shell("rm -r 'my project'");
  for (const agent of cluster.agents) {
    await agent.stop("SIGKILL");
    agent.start();
  }
  await run("job", "release", id);
  await run("job", "wait", id);
  await run("cp", `${id}:.`, local("all"));
  expect(shell("ls all/0; cat all/*/data/input")).toBe(
    "data\nlink\nmain\nstderr\nstdout\nfirst\n0\nfirst\n1\n",
  );
  await run("cp", `submission_${id}.1.1:data/input`, local("failed-attempt"));
  expect(shell("cat failed-attempt")).toBe("first\n1\n");
  expect(await stderrOf("cp", "--task", "1", `${id}:../other`, local("."))).toContain("outside the sandbox");
  await run("job", "retry", "--all", "-d", id);
});

test("a directory that cannot arrive is refused before the submission", async () => {
  shell("mkdir large linked; truncate -s 1025M large/data; ln -s ../large linked/data");
  const submit = (name: string) => stderrOf("job", "submit", "--upload", local(name), "--", "true");
  expect(await submit("large")).toContain("more than 1024 MiB (UPLOAD_BYTES_MAX)");
  expect(await submit("linked")).toContain("the symlink ./data leads out of the directory");
});

test("the uploads of finished runs give way to new ones, oldest first, and can be pruned", async () => {
  const allowed = ["plain-processes", "root=all", "host-network"].flatMap((rule) => ["--allow", rule]);
  await run("namespace", "create", "lab", "--max", "images=3", ...allowed);
  const edited = (): string[] => {
    shell("mkdir -p edited; head -c 1000000 /dev/urandom > edited/data");
    return ["job", "submit", "--namespace", "lab", "--hold", "--upload", local("edited"), "--", "true"];
  };
  const ids = [await run(...edited()), await run(...edited()), await run(...edited())];
  expect(await stderrOf(...edited())).toMatch(/limit images.*unfinished runs need.*tepui job stop/s);
  for (const id of ids) await run("job", "stop", id);
  const latest = await run(...edited());
  expect(await stderrOf("job", "retry", "-d", ids[0] ?? "")).toContain("was pruned, or removed to make room");
  expect(await run("image", "prune", "--namespace", "lab")).toMatch(/^Deleted \w+\.$/);
  await run("job", "stop", latest);
  await run("job", "retry", "-d", latest);
  expect(await run("image", "prune", "--namespace", "lab")).toBe("No unused images.");
  shell("head -c 4000000 /dev/urandom > edited/large");
  expect(await stderrOf(...edited())).toMatch(/This upload alone takes 5 MB.*\.tepuiignore/s);
  shell("echo large > edited/.tepuiignore");
  await run(...edited());
});
