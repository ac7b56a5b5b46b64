// Runs the real validators of Heat and cloud-init from a cached virtual environment. cloud-init is only unpacked, so
// it can never run at this machine's boot. Neither validator has a network.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { ensurePrograms } from "../../support/programs.ts";

const HEAT_VERSION = "27.0.1";
const CACHE = join(homedir(), ".cache", `tepui-test-heat-${HEAT_VERSION}`);
const PYTHON = join(CACHE, "venv/bin/python");
const INSTALL = `python3 -m venv venv
venv/bin/pip install --quiet --no-compile openstack-heat==${HEAT_VERSION} configobj oauthlib pyserial
apt-get download cloud-init || { apt-get update && apt-get download cloud-init; }
dpkg-deb --extract cloud-init_*.deb cloud-init`;

const run = promisify(execFile);

export interface HeatResource {
  readonly type: string;
  readonly deletionPolicy: string;
  readonly properties: Readonly<Record<string, unknown>>;
  readonly isReplacedByUserData?: boolean;
  readonly members?: readonly HeatResource[];
}

export async function installValidators(): Promise<void> {
  if (existsSync(join(CACHE, "complete"))) return;
  await ensurePrograms(["python3"]);
  await rm(CACHE, { recursive: true, force: true });
  await mkdir(CACHE, { recursive: true });
  await run("sh", ["-ec", INSTALL], { cwd: CACHE });
  await writeFile(join(CACHE, "complete"), "");
}

/** @throws Error if the file is invalid */
export async function validateUserData(file: string): Promise<string> {
  const env = { ...process.env, PYTHONPATH: join(CACHE, "cloud-init/usr/lib/python3/dist-packages") };
  const command = [PYTHON, join(CACHE, "cloud-init/usr/bin/cloud-init"), "schema", "--config-file", file];
  return (await run("unshare", ["--net", ...command], { env })).stdout;
}

/** @returns the resources by name @throws Error if the template is invalid */
export async function validateTemplate(
  file: string,
  parameters: object,
): Promise<Record<string, HeatResource>> {
  const command = [PYTHON, join(import.meta.dirname, "validate-heat.py"), file, JSON.stringify(parameters)];
  return JSON.parse((await run("unshare", ["--net", ...command])).stdout);
}
