// Installs and removes the Tepui driver jar in a Spark installation.
import { execFile } from "node:child_process";
import { copyFile, readdir, rename, rm } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { promisify } from "node:util";

const OURS = /^tepui-mesos-.+\.jar$/;
const OF_MESOS = /^mesos-.+\.jar$/;
/** Suffix that disables a jar: Spark loads every `.jar` in its jars directory. */
const SET_ASIDE = ".unused";

export interface SparkSetup {
  readonly jar: string;
  /** The Mesos jar that was disabled. Undefined if an earlier setup already disabled it. */
  readonly replaced?: string;
}

/** @throws Error if no Spark installation is found */
export async function findSpark(given: string | undefined): Promise<string> {
  const home = given ?? (process.env.SPARK_HOME || (await pysparkHome()));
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
  const { folder, names } = await jarsOf(home);
  const replaced = names.find((name) => OF_MESOS.test(name));
  const before = names.filter((name) => OURS.test(name));
  if (replaced === undefined && before.length === 0)
    throw new Error(`${home} was built without Mesos support, which Spark removed in 4.0: use Spark 3.5`);
  const jar = basename(driver);
  // Renames the copy into place before removing the old jar, so that Spark always finds a complete driver.
  const partial = join(folder, `${jar}.partial`);
  await copyFile(driver, partial);
  await rename(partial, join(folder, jar));
  for (const old of before.filter((name) => name !== jar)) await rm(join(folder, old));
  if (replaced === undefined) return { jar };
  await rename(join(folder, replaced), join(folder, replaced + SET_ASIDE));
  return { jar, replaced };
}

/** @returns the name of the restored Mesos jar */
export async function restoreSpark(home: string): Promise<string> {
  const { folder, names } = await jarsOf(home);
  const aside = names.find(
    (name) => name.endsWith(SET_ASIDE) && OF_MESOS.test(name.slice(0, -SET_ASIDE.length)),
  );
  if (aside === undefined) throw new Error(`${home} was not set up by "tepui spark setup"`);
  const back = aside.slice(0, -SET_ASIDE.length);
  await rename(join(folder, aside), join(folder, back));
  for (const ours of names.filter((name) => OURS.test(name))) await rm(join(folder, ours));
  return back;
}

async function jarsOf(home: string): Promise<{ readonly folder: string; readonly names: readonly string[] }> {
  const folder = join(home, "jars");
  const names = await readdir(folder).catch(() => undefined);
  if (names?.some((name) => name.startsWith("spark-core_")) !== true)
    throw new Error(`${home} is not a Spark installation: jars/spark-core_….jar is missing`);
  return { folder, names };
}
