// Compares the upload of a bind mount with rsync, from a workstation to a secured cluster. Needs root. See
// docs/reference/performance.md.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assertDefined } from "../../src/kernel/assert.ts";
import { startDockerCluster } from "../../test/docker/cluster.ts";
import { eventually } from "../../test/support/cluster.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { cost, reference } from "../suite/table.ts";

const options = parseOptions("Uploads small files through the proxy and with rsync, in turn. Needs root.", {
  files: [10_000, "the number of files"],
  rounds: [5, "the uploads of each kind"],
});
const FILES_PER_DIRECTORY = 100;
const TARGET = 2;

function createTree(root: string, files: number): void {
  for (let number = 0; number < files; number++) {
    const directory = join(root, `${Math.floor(number / FILES_PER_DIRECTORY)}`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `${number}.txt`), `${root} ${number}`.padEnd(1_000));
  }
}

const cleanup = createCleanup();
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => void cleanup.run().then(() => process.exit(1)));
try {
  const cluster = await startDockerCluster({ masters: 1, agents: 1 });
  cleanup.add(() => cluster.destroy());
  const { client } = cluster;
  const server = assertDefined(cluster.servers[0], "the agent's machine");
  const [home, received] = [client.env.HOME ?? "", join(server.home, "received")];
  mkdirSync(received);
  await server.write(
    "/etc/rsyncd.conf",
    `address = ${server.address}\nreverse lookup = no\n[in]\npath = ${received}\nread only = no\nuid = 0\ngid = 0\n`,
  );
  server.start("rsyncd", ["rsync", "--daemon", "--no-detach"]);
  await eventually("rsync to listen", () => client.run(`rsync ${server.address}::`));
  await client.run("docker run --rm busybox true");

  /** The shell measures, so that entering the machine does not count. */
  async function milliseconds(script: string): Promise<number> {
    const times = await client.run(
      `cd; sync -f .; sleep 1; start=$EPOCHREALTIME; ${script}; echo $start $EPOCHREALTIME`,
    );
    const [start = 0, end = 0] = times.split(" ").map(Number);
    return (end - start) * 1_000;
  }
  const run = (name: string, last: number) =>
    milliseconds(
      `docker run --rm -v $PWD/${name}:/in:ro busybox test -f /in/${Math.floor(last / FILES_PER_DIRECTORY)}/${last}.txt`,
    );

  const samples = { rsync: [] as number[], one: [] as number[], many: [] as number[] };
  // The first round warms both sides up.
  for (let round = 0; round <= options.rounds; round++) {
    createTree(join(home, `one-${round}`), 1);
    createTree(join(home, `many-${round}`), options.files);
    samples.rsync.push(
      await milliseconds(`rsync --archive many-${round} ${server.address}::in; sync -f ${received}`),
    );
    samples.one.push(await run(`one-${round}`, 0));
    samples.many.push(await run(`many-${round}`, options.files - 1));
  }
  console.error(samples);
  const [rsync = 0, one = 0, many = 0] = Object.values(samples).map((each) => median(each.slice(1)));
  const name = `the first upload of ${options.files.toLocaleString("en")} files`;
  report({
    id: "bind-mounts",
    columns: ["Measurement", "rsync", "Tepui"],
    rows: [
      [name, reference(rsync, "ms"), cost(many - one, "ms")],
      ["the whole docker run", "", cost(many, "ms")],
    ],
    targets: [{ name, figure: cost((many - one) / rsync, "× rsync"), bound: TARGET }],
  });
} finally {
  await cleanup.run();
}
