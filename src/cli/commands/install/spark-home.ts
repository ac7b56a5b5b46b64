// Installs and removes the Tepui driver jar in a Spark installation.
import { execFile } from "node:child_process";
import { chmod, readdir, readFile, rename, rm } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { promisify } from "node:util";
import { replaceFile } from "../../../files/replace.ts";

const TEPUI_JAR = /^tepui-mesos-.+\.jar$/;
const MESOS_JAR = /^mesos-.+\.jar$/;
/** Suffix that disables a jar: Spark loads every `.jar` in its jars directory. */
const DISABLED_SUFFIX = ".unused";

export interface SparkSetup {
  readonly jar: string;
  /** The Mesos jar that was disabled. Undefined if an earlier setup already disabled it. */
  readonly replaced?: string;
}

/** @throws Error if no Spark installation is found */
export async function findSpark(explicitHome: string | undefined): Promise<string> {
  const home = explicitHome ?? (process.env.SPARK_HOME || (await pysparkHome()));
  if (home === undefined)
    throw new Error("Spark not found: pass its directory, or install it with: pip install pyspark==3.5.*");
  return resolve(home);
}

async function pysparkHome(): Promise<string | undefined> {
  const program = "import os, pyspark; print(os.path.dirname(pyspark.__file__))";
  const found = await promisify(execFile)("python3", ["-c", program]).catch(() => undefined);
  return found?.stdout.trim();
}

/** Idempotent, and also upgrades an installed driver. @param driver path of the jar to install */
export async function setUpSpark(home: string, driver: string): Promise<SparkSetup> {
  const { dir, names } = await listJars(home);
  const replaced = names.find((name) => MESOS_JAR.test(name));
  const installed = names.filter((name) => TEPUI_JAR.test(name));
  if (replaced === undefined && installed.length === 0)
    throw new Error(`${home} was built without Mesos support, which Spark removed in 4.0: use Spark 3.5`);
  const jar = basename(driver);
  // Renames the copy into place before removing the old jar, so that Spark always finds a complete driver.
  await replaceFile(join(dir, jar), await readFile(driver));
  // Every user of Spark reads it, whatever the umask is.
  await chmod(join(dir, jar), 0o644);
  for (const old of installed.filter((name) => name !== jar)) await rm(join(dir, old));
  if (replaced === undefined) return { jar };
  await rename(join(dir, replaced), join(dir, replaced + DISABLED_SUFFIX));
  return { jar, replaced };
}

/** @returns the name of the restored Mesos jar */
export async function restoreSpark(home: string): Promise<string> {
  const { dir, names } = await listJars(home);
  const disabled = names.find(
    (name) => name.endsWith(DISABLED_SUFFIX) && MESOS_JAR.test(name.slice(0, -DISABLED_SUFFIX.length)),
  );
  if (disabled === undefined) throw new Error(`${home} was not set up by "tepui spark setup"`);
  const restored = disabled.slice(0, -DISABLED_SUFFIX.length);
  await rename(join(dir, disabled), join(dir, restored));
  for (const jar of names.filter((name) => TEPUI_JAR.test(name))) await rm(join(dir, jar));
  return restored;
}

async function listJars(home: string): Promise<{ readonly dir: string; readonly names: readonly string[] }> {
  const dir = join(home, "jars");
  const names = await readdir(dir).catch(() => undefined);
  if (names?.some((name) => name.startsWith("spark-core_")) !== true)
    throw new Error(`${home} is not a Spark installation: jars/spark-core_….jar is missing`);
  return { dir, names };
}
