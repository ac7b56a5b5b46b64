// Measures the move of a volume with one large file, beside plain rsync. See docs/reference/performance.md.
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { VolumeInfo } from "../../src/contract/named-volumes.ts";
import { eventually, startTestCluster } from "../../test/support/cluster.ts";
import { ensurePrograms } from "../../test/support/programs.ts";
import { tepui } from "../../test/support/tepui.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { cost, reference } from "../suite/table.ts";

const options = parseOptions("Moves a volume between two local agents, and copies it with plain rsync.", {
  megabytes: [2_048, "the size of the volume's file"],
});
const DOWNTIME_SECONDS_TARGET = 5;

await ensurePrograms(["rsync"]);
const cluster = await startTestCluster({ masters: 1, agents: 2, hasServices: true });
const sh = (script: string) => promisify(execFile)("sh", ["-ec", script], { cwd: cluster.dataDirectory });

async function cli(...args: string[]): Promise<string> {
  const env = { TEPUI_MASTER: cluster.apis.join() };
  const { code, stdout, stderr } = await tepui(args, { env });
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

async function dataDirectory(): Promise<string> {
  const [volume]: readonly VolumeInfo[] = JSON.parse(await cli("volume", "ls", "--json"));
  return join(cluster.dataDirectory, (await sh(`ls -d */${volume?.path}`)).stdout.trim());
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

async function downtimeSeconds(data: string): Promise<number> {
  const read = async (name: string) => Number(await readFile(join(data, name), "utf8"));
  await eventually("the task to start again", async () => (await read("started")) > (await read("stopped")));
  return ((await read("started")) - (await read("stopped"))) / 1_000;
}

try {
  await cluster.ready();
  await eventually("the services to start", () => cli("service", "ls"));
  const command = `exec ${process.execPath} ${join(import.meta.dirname, "writer.ts")}`;
  await cli("service", "run", "writer", "--mem", "256", "-v", "data:data", "--", command);
  const source = await dataDirectory();
  await sh(`head -c ${options.megabytes}M /dev/urandom > file; mv file ${source}; sync -f .; sleep 2`);
  const plainCopy = await seconds(() => sh(`rsync -a ${source}/ plain; sync -f .`));
  const move = await seconds(() => cli("volume", "move", "data"));
  const target = await dataDirectory();
  const downtime = cost(await downtimeSeconds(target), "s");
  const plainUpdate = await seconds(() =>
    sh(`rsync -a --inplace --no-whole-file ${target}/ plain; sync -f .`),
  );
  report({
    id: "volumes",
    columns: [`A file of ${options.megabytes} MB`, "rsync", "tepui volume move"],
    rows: [
      ["copy, and then 1% changed", reference(plainCopy + plainUpdate, "s"), cost(move, "s")],
      ["downtime for that 1%", reference(plainUpdate, "s"), downtime],
    ],
    targets: [{ name: "downtime of a volume's move", figure: downtime, bound: DOWNTIME_SECONDS_TARGET }],
  });
} finally {
  await cluster.destroy();
}
