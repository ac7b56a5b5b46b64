// A member uses the Python clients that two generators make from openapi.json, on a cluster with the settings of `tepui setup`.
// Guards: nothing.
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { Environment } from "../../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../../machines/setup-cluster.ts";
import { cached } from "../../../support/cache.ts";
import { ensurePrograms } from "../../../support/programs.ts";

const DOCUMENT = join(import.meta.dirname, "../../../../docs/reference/openapi.json");
const PACKAGES = ["openapi-python-client==0.29.*", "urllib3", "python-dateutil"];
const GENERATOR = "org.openapitools:openapi-generator-cli:7.16.0";

let cluster: SetupCluster;
let env: Environment;
let programs: string;

vi.setConfig({ testTimeout: 300_000, hookTimeout: 400_000 });

const run = (script: string) => cluster.workstation.run(`PATH=${programs}/bin:$PATH; ${script}`, { env });
const python = (file: string) =>
  run(`PYTHONPATH=. timeout 90 python ${join(import.meta.dirname, file)} https://10.0.0.1:5059`);

async function install(to: string): Promise<void> {
  const exec = promisify(execFile);
  await exec("/usr/bin/python3", ["-m", "venv", to]);
  await exec(join(to, "bin/pip"), ["install", "--quiet", "--no-compile", ...PACKAGES]);
  await exec("mvn", ["--quiet", "dependency:copy", `-Dartifact=${GENERATOR}`, `-DoutputDirectory=${to}`], {
    cwd: to,
  });
}

beforeAll(async () => {
  await ensurePrograms(["python3", "mvn"]);
  programs = await cached("openapi", [PACKAGES, GENERATOR], install);
  cluster = await startSetupCluster({ masters: 1, agents: 1 });
  const create = "tepui namespace create lab --allow plain-processes --allow host-network --allow root=all";
  await cluster.workstation.run(create, { env: cluster.admin });
  env = await cluster.member("kim", "lab", "developer");
});

afterAll(() => cluster?.destroy());

test("openapi-python-client", async () => {
  const log = await run(`openapi-python-client generate --path ${DOCUMENT} --meta none 2>&1`);
  expect(log).not.toMatch(/Unable to|Could not find|Invalid/);
  expect(await python("with_python_client.py")).toBe("TASK_RUNNING True\n");
});

test("openapi-generator", async () => {
  const onlyCode = "--global-property apiTests=false,modelTests=false,apiDocs=false,modelDocs=false";
  const log = await run(
    `java -XX:TieredStopAtLevel=1 -jar ${programs}/*.jar generate -g python -i ${DOCUMENT} ${onlyCode} 2>&1`,
  );
  expect(log.match(/.* ERROR .*/g)).toBeNull();
  expect(await python("with_generator.py")).toBe("TASK_RUNNING True\n");
});
