// `npm run test:spark` runs the commands of docs/guides/spark.md in one shell against a real cluster, and kills the leader
// during the first program. It is separate from the other tests because pip downloads and builds over 300 MB.
// With `--kubernetes` it runs kubernetes.ts instead.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { chooseRuntime } from "../../src/host/containers/prepare-runtime.ts";
import { startTestCluster, type TestCluster } from "../support/cluster.ts";
import { ensurePrograms } from "../support/programs.ts";
import { shareWithKubernetes } from "./kubernetes.ts";

const root = join(import.meta.dirname, "..", "..");
/** The virtual environment, cached between runs. */
const PYTHON = join(root, "node_modules", ".cache", "tepui-spark");
/** Spark 3.5, the last release with Mesos support, needs Debian 12's Java and Python, and not the latest ones. */
const JAVA_HOME = "/usr/lib/jvm/java-17-openjdk-amd64";
const BASE_PYTHON = "/usr/bin/python3";
/** In seconds. Long, because in cluster mode the driver and the executor start sequentially. */
const TIMEOUT_S = 900;
/** An unused port in the test cluster's range. */
const DISPATCHER_PORT_OFFSET = 90;
/** The programs are too short-lived to benefit from full JIT compilation. */
const SHORT_LIVED = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC";
const PI = /Pi is roughly 3\.1/;
const DONE = "== done\n";

/**
 * Returns the document's shell blocks, adapted to this cluster.
 * @param image the path of an image archive
 */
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

/** Runs the blocks in order, echoes their output, and returns the output of each. */
async function runBlocks(
  blocks: readonly string[],
  cwd: string,
  onText: (all: string) => void,
): Promise<readonly string[]> {
  const script = blocks.map((lines) => `${lines}\nprintf '${DONE.trimEnd()}\\n'\n`).join("");
  const child = spawn("bash", ["-euc", script], {
    cwd,
    env: {
      ...process.env,
      JDK_JAVA_OPTIONS: SHORT_LIVED,
      PATH: `${PYTHON}/bin:${process.env.PATH ?? ""}`,
      // Spark's web UIs would otherwise listen on all interfaces.
      SPARK_LOCAL_IP: "127.0.0.1",
    },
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

/** Setup outside the document's blocks: the `tepui` command, cleanup of background jobs, a retry helper and the jar. */
const preparation = `
tepui() { '${join(root, "bin/tepui.mjs")}' "$@"; }
trap 'jobs -p | xargs -r kill' EXIT
eventually() { for i in $(seq ${TIMEOUT_S}); do if "$@" 2> /dev/null; then return 0; fi; sleep 1; done; return 1; }
ls '${root}'/clients/java/target/*-shaded-protobuf.jar > /dev/null 2>&1 || npm --prefix '${root}' run build:java
[ -d '${PYTHON}' ] || ${BASE_PYTHON} -m venv '${PYTHON}'`;

/** Writes the settings that the guide names for machines with a newer Java and Python. */
const selectVersions = `
conf=$(python3 -c 'import pyspark; print(pyspark.__path__[0])')/conf
mkdir -p "$conf"
echo 'JAVA_HOME=${JAVA_HOME}; PYSPARK_PYTHON=${BASE_PYTHON}' > "$conf/spark-env.sh"`;

async function runGuide(cluster: TestCluster, directory: string): Promise<void> {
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
  const outputs = await runBlocks(
    [
      `${preparation}\n${setup}\n${selectVersions}`,
      client,
      dynamic,
      archive,
      `PATH=${JAVA_HOME}/bin:$PATH bash ${join(import.meta.dirname, "image.sh")} ${image} $SPARK_HOME\n${container}`,
      // On a busy machine spark-submit may hit its 10-second timeout, but the program still runs.
      `${dispatcher}\n${listens}\n${submission.trimEnd()} || true\n${output}`,
      nowhere,
    ],
    directory,
    (all) => {
      if (all.includes("Finished task 1.0")) killing ??= leader.stop("SIGKILL").then(() => leader.start());
    },
  );
  assert.ok(killing, "the leader was not killed during the first program");
  await killing;
  assert.match(outputs[1] ?? "", PI);
  assert.match(outputs[2] ?? "", /^import: \d+$/m, "the word count is missing");
  assert.match(outputs[3] ?? "", PI);
  assert.match(outputs[4] ?? "", PI);
}

async function testGuide(): Promise<void> {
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
    await runGuide(cluster, directory);
    process.stdout.write("All commands in docs/guides/spark.md passed.\n");
  } finally {
    await cluster.destroy();
    await runtime.close();
    await rm(directory, { recursive: true, force: true });
  }
}

const { values } = parseArgs({ options: { kubernetes: { type: "boolean" } } });
await ensurePrograms(["python3", `${JAVA_HOME}/bin/java`]);
if (values.kubernetes === true) {
  await runBlocks(
    [`${preparation}\npip install 'pyspark==3.5.*'\ntepui spark setup\n${selectVersions}`],
    root,
    () => undefined,
  );
  await shareWithKubernetes(PYTHON, SHORT_LIVED);
} else await testGuide();
