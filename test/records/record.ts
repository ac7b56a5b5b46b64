// Saves the records that a release writes, as test/records/COMMIT.jsonl. It needs root, like the Docker tests.
// Usage: node test/records/record.ts COMMIT
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseStored, type StoredText, splitKey } from "../../src/frameworks/runtime/records/codec.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { createClient, installDockerCli } from "../docker/client.ts";
import { UP_SOCKET } from "../docker/up.ts";
import { createSite } from "../machines/site.ts";
import { eventually } from "../support/cluster.ts";
import { commandOf, unpackVersion } from "../support/old-version.ts";

const STORES = ["marathon", "jobs", "docker", "kubernetes", "kubernetes-dev"];
const PEM = /-----BEGIN [^"]*?-----END [A-Z ]+-----/g;

/** One record is kept for each combination of fields and types. */
function shapeOf({ key, value }: StoredText): string {
  const types = JSON.stringify(parseStored(value), (_, each) =>
    typeof each === "object" ? each : typeof each,
  );
  return `${splitKey(key)[0]} ${types}`;
}

function linesOf(store: string, watched: string): readonly string[] {
  const entries = watched
    .split("\n")
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line))
    .flatMap(({ entries, put }): readonly StoredText[] => entries ?? put ?? []);
  const distinct = new Map(
    entries.map((each) => [each.key.startsWith("config/") ? each.key : shapeOf(each), each]),
  );
  return [...distinct.values()].map(({ key, value }) =>
    JSON.stringify({
      store,
      key,
      value: key === "pki" ? value.replace(/:"[^"]*"/g, ':"removed"') : value.replace(PEM, "removed"),
    }),
  );
}

const release = assertDefined(process.argv[2], "a commit");
const sources = await unpackVersion(release, await mkdtemp(join(tmpdir(), "tepui-records-")));
const site = await createSite("records", 1, commandOf(sources));
try {
  await installDockerCli(site);
  const machine = assertDefined(site.servers[0], "the machine");
  const hasDocker = existsSync(join(sources, "src/frameworks/docker"));
  const flags = hasDocker ? ["--docker", "--docker-socket", new URL(UP_SOCKET).pathname] : [];
  const up = machine.start("up", ["tepui", "up", "--masters", "1", "--agents", "1", ...flags]);
  const api = `127.0.0.1:${hasDocker ? 5059 : 8080}`;
  await eventually("the jobs API", () => machine.run(`curl -sf ${api}/v1/jobs`), 60_000, up.log);
  const watches = STORES.map((store) => ({
    store,
    curl: machine.start(store, ["curl", "-sN", `127.0.0.1:5050/tepui/v1/stores/${store}?watch`]),
  }));
  const client = await createClient(machine, "user", "127.0.0.1", { DOCKER_HOST: UP_SOCKET, API: api });
  const { stdout, stderr } = await client.shell(
    await readFile(join(import.meta.dirname, "workloads.sh"), "utf8"),
  );
  process.stdout.write(stdout + stderr);
  const lines = watches.flatMap(({ store, curl }) => linesOf(store, curl.log()));
  await writeFile(join(import.meta.dirname, `${release}.jsonl`), `${lines.join("\n")}\n`);
} finally {
  await site.destroy();
  await rm(sources, { recursive: true });
}
