// `npm run test:spark`: what docs/guides/spark.md tells its readers to type, typed into one shell beside a real cluster, with the leader
// killed while the first program runs. Not among the other tests, for pip fetches and builds over 300 MB.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chooseRuntime } from "../../src/host/prepare-runtime.ts";
import { startTestCluster, type TestCluster } from "../support/cluster.ts";

const root = join(import.meta.dirname, "..", "..");
/** Kept for the next time. */
const PYTHON = join(root, "node_modules", ".cache", "tepui-spark");
/** For a program in cluster mode its driver and its executor start one after the other. Seconds. */
const PATIENCE_S = 900;
/** Of the ports that belong to a test's cluster, one that it does not take. */
const DISPATCHER_PORT_OFFSET = 90;
/** These programs are over before a JVM has gained anything by compiling much. */
const SHORT_LIVED = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC";
const PI = /Pi is roughly 3\.1/;
const DONE = "== done\n";

/** The commands of the page in their order, as they are for this cluster. @param image the path of an archive */
async function commandsFor(cluster: TestCluster, image: string): Promise<readonly string[]> {
  const [first = "", second = ""] = cluster.apis;
  const dispatcher = cluster.port + DISPATCHER_PORT_OFFSET;
  const page = await readFile(join(root, "docs/guides/spark.md"), "utf8");
  return [...page.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, lines = ""]) =>
    lines
      .replaceAll("127.0.0.1:5050", first)
      .replaceAll("127.0.0.1:5060", second)
      .replaceAll("127.0.0.1:7077", `127.0.0.1:${dispatcher}`)
      .replaceAll("--port 7077", `--port ${dispatcher} --webui-port ${dispatcher + 1}`)
      .replaceAll("/tmp/pyspark.tar", join(cluster.dataDirectory, "pyspark.tar"))
      .replaceAll("registry:5000/spark", image),
  );
}

/** Types one block after the other. @returns what each has shown, which is shown here too */
async function type(
  blocks: readonly string[],
  cwd: string,
  onText: (all: string) => void,
): Promise<readonly string[]> {
  const script = blocks.map((lines) => `${lines}\nprintf '${DONE.trimEnd()}\\n'\n`).join("");
  const child = spawn("bash", ["-euc", script], {
    cwd,
    env: { ...process.env, JDK_JAVA_OPTIONS: SHORT_LIVED, PATH: `${PYTHON}/bin:${process.env.PATH ?? ""}` },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let all = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      process.stdout.write(text);
      all += text;
      onText(all);
    });
  const ending = await once(child, "close");
  assert.deepEqual(ending, [0, null], "the last command above failed");
  return all.split(DONE);
}

/** Beside what the page has: the command itself, what ends with the shell, and a wait. */
const preparation = `
tepui() { '${join(root, "bin/tepui.mjs")}' "$@"; }
trap 'kill $(jobs -p)' EXIT
eventually() { for i in $(seq ${PATIENCE_S}); do if "$@" 2> /dev/null; then return 0; fi; sleep 1; done; return 1; }
[ -d '${PYTHON}' ] || python3 -m venv '${PYTHON}'
hash -r # the shell remembers the python3 that made it`;

async function followPage(cluster: TestCluster, directory: string): Promise<void> {
  const leader = await cluster.ready();
  const image = join(directory, "spark.tar");
  const [
    setup = "",
    client = "",
    dynamic = "",
    archive = "",
    container = "",
    dispatcher = "",
    submission = "",
  ] = await commandsFor(cluster, image);
  const listens = `eventually bash -c ': < /dev/tcp/127.0.0.1/${cluster.port + DISPATCHER_PORT_OFFSET}'`;
  const output = `eventually grep -rqs --include=stdout '${PI.source}' ${cluster.dataDirectory}/a1 ${cluster.dataDirectory}/a2`;
  const nowhere = `
spark-submit --master $MASTER --conf spark.mesos.executor.home=/nowhere $SPARK_HOME/examples/src/main/python/pi.py > ${directory}/why 2>&1 &
eventually grep '^tepui:.*/nowhere/./bin/spark-class.*not found' ${directory}/why`;

  let killing: Promise<unknown> | undefined;
  const shown = await type(
    [
      `${preparation}\n${setup}`,
      client,
      dynamic,
      archive,
      `bash ${join(import.meta.dirname, "image.sh")} ${image} $SPARK_HOME\n${container}`,
      // On a busy machine the answer may come too late for spark-submit, which waits for 10 seconds: the program runs all the same.
      `${dispatcher}\n${listens}\n${submission.trimEnd()} || true\n${output}`,
      nowhere,
    ],
    directory,
    (all) => {
      if (all.includes("Finished task 1.0")) killing ??= leader.end("SIGKILL").then(() => leader.start());
    },
  );
  assert.ok(killing, "the leader was to be killed while the first program ran");
  await killing;
  assert.match(shown[1] ?? "", PI);
  assert.match(shown[2] ?? "", /^import: \d+$/m, "the words are counted");
  assert.match(shown[3] ?? "", PI);
  assert.match(shown[4] ?? "", PI);
}

const directory = await mkdtemp(join(tmpdir(), "tepui-spark-"));
const runtime = await chooseRuntime("containerd", directory);
const cluster = await startTestCluster({
  masters: 3,
  agents: 2,
  cpus: 4,
  mem: 4096,
  agentFlags: runtime.agentFlags,
});
try {
  await followPage(cluster, directory);
  process.stdout.write("All commands of docs/guides/spark.md did what they should.\n");
} finally {
  await cluster.destroy();
  await runtime.close();
  await rm(directory, { recursive: true, force: true });
}
