// Measures a backup of a volume in which nothing has changed, beside plain restic. See docs/reference/performance.md.
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { VolumeInfo } from "../../src/contract/named-volumes.ts";
import { eventually, startTestCluster } from "../../test/support/cluster.ts";
import { ensurePrograms } from "../../test/support/programs.ts";
import { tepui } from "../../test/support/tepui.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { cost, reference } from "../suite/table.ts";

const options = parseOptions("Backs up an unchanged volume with Tepui and with plain restic.", {
  files: [10_000, "files in the volume"],
  kilobytes: [100, "the size of each"],
  rounds: [5, "backups after the first"],
});

await ensurePrograms(["restic"]);
const directory = await mkdtemp(join(tmpdir(), "tepui-bench-backups-"));
const run = async (program: string, ...args: string[]) =>
  (await promisify(execFile)(program, args, { cwd: directory })).stdout;
const restic = (...args: string[]) =>
  run("restic", "-r", "plain", "-p", "password", "--cache-dir=cache", ...args);
const password = join(directory, "password");
await writeFile(password, randomBytes(32).toString("hex"), { mode: 0o600 });
const cluster = await startTestCluster({
  masters: 1,
  agents: 1,
  masterFlags: ["--store-key", password],
  hasServices: true,
});

async function cli(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await tepui(args, { env: { TEPUI_MASTER: cluster.apis.join() } });
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

async function createData(): Promise<string> {
  await eventually("the services to start", () => cli("service", "ls"));
  await cli("job", "run", "--name", "first-use", "-v", "data:data", "--", "true");
  const [volume]: readonly VolumeInfo[] = JSON.parse(await cli("volume", "ls", "--json"));
  const data = join(cluster.dataDirectory, "a1", volume?.path ?? "");
  for (let file = 0; file < options.files; file++) {
    await mkdir(join(data, `${file % 100}`), { recursive: true });
    await writeFile(join(data, `${file % 100}/${file}`), randomBytes(options.kilobytes * 1_024));
  }
  return data;
}

/** Returns the medians of the seconds and of the kilobytes that the repository grew by. */
async function measure(
  repository: string,
  backUp: () => Promise<unknown>,
): Promise<readonly [number, number]> {
  const kilobytes = async () => Number.parseInt(await run("du", "-sb", repository), 10) / 1_024;
  const [seconds, growth]: [number[], number[]] = [[], []];
  await backUp();
  for (let round = 0; round < options.rounds; round++) {
    const [before, startMs] = [await kilobytes(), performance.now()];
    await backUp();
    seconds.push((performance.now() - startMs) / 1_000);
    growth.push((await kilobytes()) - before);
  }
  return [median(seconds), median(growth)];
}

try {
  await cluster.ready();
  const data = await createData();
  await restic("init");
  await cli("volume", "repository", join(directory, "tepui"), "--repository-password-file", password);
  const plain = await measure("plain", () => restic("backup", data));
  const ours = await measure("tepui", () => cli("volume", "backup", "data"));
  report({
    id: "backups",
    columns: ["Backup of an unchanged volume", "restic", "tepui volume backup"],
    rows: [
      ["time", reference(plain[0], "s"), cost(ours[0], "s")],
      ["growth of the repository", reference(plain[1], "KB"), cost(ours[1], "KB")],
    ],
  });
} finally {
  await cluster.destroy();
  await rm(directory, { recursive: true, force: true });
}
