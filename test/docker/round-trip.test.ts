// Programs that pass files through the bind mounts of short runs. A real dockerd must give the same results.
// Guards: nothing beyond test/unit/frameworks/docker/uploads/round-trip.test.ts.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Site } from "../machines/site.ts";
import { eventually } from "../support/cluster.ts";
import { ensurePrograms } from "../support/programs.ts";
import { fc } from "../support/seeded.ts";
import { IS_THOROUGH } from "../support/thorough.ts";
import { pushImages, type Recipe } from "../system/application/images.ts";
import type { DockerClient } from "./client.ts";
import { type DockerCluster, startDockerSite, withDeveloper } from "./cluster.ts";
import { ensureCwltool } from "./programs.ts";
import { type ReferenceSite, startReference } from "./reference.ts";
import { REFUSED, rounds, SHOW_TREE, treeAt } from "./tree-changes.ts";

const TOOLS: Recipe = {
  name: "library/tools",
  tag: "latest",
  build: "add $(command -v git make)",
  config: { Env: ["PATH=/usr/local/bin:/bin"] },
};
const PRELUDE = `export COMPOSE_PROGRESS=quiet; umask 022
git config --global user.name a; git config --global user.email a@example.com
tools() { docker run --rm -v "$PWD:/w" -w /w tools "$@"; }`;

let reference: ReferenceSite;
let cluster: DockerCluster;
let cwltool: string;

beforeAll(async () => {
  await ensurePrograms(["make"]);
  cwltool = await ensureCwltool();
  cluster = await withDeveloper(await startDockerSite({ masters: 1 }), "shop", "kim");
});
beforeAll(async () => {
  reference = await startReference();
  const registryOf = ({ directory }: Site) => join(directory, "registry");
  await pushImages(registryOf(cluster), [TOOLS]);
  await cluster.workstation.run(`cp -r ${registryOf(cluster)}/data ${registryOf(reference)}`);
  await onBoth((client) => client.run("docker pull tools"));
});
afterAll(() => Promise.all([reference?.destroy(), cluster?.destroy()]));

function onBoth<Result>(work: (client: DockerClient) => Promise<Result>): Promise<Result[]> {
  return Promise.all([reference, cluster].map(({ client }) => work(client)));
}

async function expectOnBoth(script: string, lines: readonly string[]): Promise<void> {
  const outputs = await onBoth((client) => client.run(`${PRELUDE}\n${script}`));
  expect(outputs.map((output) => output.trimEnd().split("\n"))).toEqual([lines, lines]);
}

test("generated changes give the same tree, or a refusal that names the path", async () => {
  let count = 0;
  const property = fc.property(rounds, fc.constantFrom(...REFUSED), async (steps, refused) => {
    const directoryOf = ({ env }: DockerClient) => join(env.HOME ?? "", `tree${count}`);
    // A checkout keeps its volume between runs.
    const setup = ++count % 2 === 0 ? "touch a; git init -q; git add a; echo .git > .tepuiignore" : "";
    await onBoth((client) =>
      client.run(`umask 022; mkdir ${directoryOf(client)}; cd ${directoryOf(client)}; ${setup}`),
    );
    for (const [at, { local, container }] of steps.entries()) {
      const isLast = at === steps.length - 1;
      const [expected, actual] = await onBoth(async (client) => {
        const directory = directoryOf(client);
        mkdirSync(`${directory}.scripts`, { recursive: true });
        writeFileSync(`${directory}.scripts/local`, local);
        const show = SHOW_TREE.replaceAll("-exec", "! -path './.git*' -exec");
        writeFileSync(`${directory}.scripts/container`, [show, container, isLast ? refused : ""].join("\n"));
        const { code, stdout, stderr } = await client.shell(`cd ${directory}; sh -e $PWD.scripts/local &&
          docker run --rm -v $PWD:/w -v $PWD.scripts/container:/script:ro -w /w tools sh -e /script`);
        const tree = Object.entries(treeAt(directory)).filter(([path]) => !/^\.\/\.git|refused/.test(path));
        return { code, stderr, seen: stdout.split("\n").sort(), tree: Object.fromEntries(tree) };
      });
      expect(expected).toMatchObject({ code: 0, stderr: "" });
      const refusal = { code: 125, stderr: expect.stringMatching(/stays in the volume.*\/refused/) };
      expect(actual).toEqual({ ...expected, ...(isLast && refusal) });
    }
  });
  await fc.assert(property, { numRuns: IS_THOROUGH ? 20 : 6, endOnFailure: true });
});

test("a reproducible build that reads git stamps each version", async () => {
  await expectOnBoth(
    `git init -q; echo dist > .gitignore
    for tag in v1 v2 v3; do
      echo $tag > main; git add .; git commit -qm $tag; git tag $tag
      tools sh -c 'mkdir -p dist; git describe --tags --dirty > dist/version; touch -d @1 dist/version' 2>&1; cat dist/version
    done
    tools git tag built; git tag --points-at HEAD; git status --short`,
    ["v1", "v2", "v3", "built", "v3"],
  );
});

test("make repeats only what is out of date, inside and outside the container", async () => {
  await expectOnBoth(
    `printf '%s\\n' 'all: stamp modules; @:' 'stamp: input; @echo stamp; touch stamp' \\
      'modules: input; @echo modules; mkdir -p modules; touch modules' > Makefile
    printf '%s\\n' 'done: input; @echo outer; docker run --rm -v "$$PWD:/w" tools touch /w/done' > outer.mk
    for round in 1 2; do
      touch input; tools make; tools make; make stamp modules --question; make -f outer.mk; make -f outer.mk --question
      git init -q; git add input
    done`,
    ["stamp", "modules", "outer", "stamp", "modules", "outer"],
  );
});

test("cwltool runs a workflow whose step links its input", async () => {
  const step = (source: string, command: string) => ({
    in: { input: source },
    out: ["output"],
    run: {
      class: "CommandLineTool",
      requirements: { DockerRequirement: { dockerPull: "tools" } },
      baseCommand: ["sh", "-c", command],
      inputs: { input: { type: "File", inputBinding: {} } },
      outputs: { output: { type: "File", outputBinding: { glob: "result" } } },
    },
  });
  const workflow = {
    cwlVersion: "v1.2",
    class: "Workflow",
    inputs: { input: "File" },
    outputs: { output: { type: "File", outputSource: "count/output" } },
    steps: {
      sort: step("input", "ln -s $0 linked; sort -r linked > result"),
      count: step("sort/output", "ln -s $0 linked; head -1 linked > result"),
    },
  };
  await expectOnBoth(
    `echo '${JSON.stringify(workflow)}' > flow.cwl
    for last in 3 200000; do seq $last > numbers; ${cwltool} --quiet flow.cwl --input numbers > /dev/null; cat result; done`,
    ["3", "99999"],
  );
});

test("compose run, start --attach and the SDKs make the same round trip", async () => {
  const append = "cat /out/in >> /out/log";
  const python = (code: string) =>
    `$PYTHON -c 'import docker, os; c = docker.from_env().containers.run("tools", ["sh", "-c", "${append}"], volumes=[os.getcwd() + "/out:/out"], ${code}'`;
  const commands = [
    "docker compose run --rm job",
    `docker start --attach $(docker create -v $PWD/out:/out tools sh -c '${append}')`,
    `docker run -d --name job$n -v $PWD/out:/out tools sh -c '${append}' > /dev/null; [ $(docker wait job$n) = 0 ]`,
    python("remove=True)"),
    python('detach=True); assert c.wait()["StatusCode"] == 0; c.remove()'),
    `$NODE -e 'new (require("dockerode"))().run("tools", ["sh", "-c", "${append}"], process.stdout, { HostConfig: { Binds: [process.cwd() + "/out:/out"], AutoRemove: true } })'`,
  ];
  const project = `services: { job: { image: tools, network_mode: none, command: [sh, -c, "${append}"], volumes: ["./out:/out"] } }`;
  const twice = (command: string, at: number) =>
    `mkdir -p ~/client${at}/out; cd ~/client${at}; echo '${project}' > compose.yaml
    for n in 1 2; do echo $n > out/in; ${command}; done; echo ${at} $(cat out/log)`;
  await expectOnBoth(
    [
      `export DOCKER_HOST=$(docker context inspect -f '{{.Endpoints.docker.Host}}')`,
      ...commands.map(twice),
    ].join("\n"),
    commands.map((_, at) => `${at} 1 2`),
  );
});

test("a checkout's volume survives a crash of every daemon between two runs", async () => {
  const build = (text: string) =>
    cluster.client.run(`${PRELUDE}; mkdir -p ~/kept; cd ~/kept; touch main; git init -q; git add main
      tools sh -c 'cat built; echo ${text} > built; touch -d @1 built'; cat built`);
  expect(await build("1")).toBe("1\n");
  const daemons = [
    ...cluster.servers.map((machine) => [machine, "agent"] as const),
    ...cluster.masters.map((machine) => [machine, "services"] as const),
  ];
  for (const [machine, daemon] of daemons) {
    await cluster.stop(machine, daemon, "SIGKILL");
    await cluster.start(machine, daemon);
  }
  await eventually(
    "the cluster to recover",
    () => cluster.client.run(`${PRELUDE}; cd ~/kept; tools true; echo ok`),
    60_000,
  );
  expect(await build("2")).toBe("1\n2\n");
});

test("a run that installs 52,000 files is followed by one that sees them", async ({ skip }) => {
  skip(!IS_THOROUGH);
  const output = await cluster.client.run(`${PRELUDE}; echo {} > package.json
    tools sh -c 'for p in $(seq 520); do mkdir -p node_modules/$p; for f in $(seq 100); do echo $f > node_modules/$p/$f; done; done'
    find node_modules -type f | wc -l; tools sh -c 'find node_modules -type f | wc -l'`);
  expect(output).toBe("52000\n52000\n");
}, 300_000);
