// The jars in a Spark distribution before and after `tepui spark setup`.
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { restoreSpark, setUpSpark } from "../../../../src/cli/commands/install/spark-home.ts";

let home: string;
let driver: string;

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "tepui-spark-"));
  await mkdir(join(home, "jars"));
  driver = join(home, "tepui-mesos-0.2.0-shaded-protobuf.jar");
  await writeFile(driver, "ours");
});
afterEach(() => rm(home, { recursive: true, force: true }));

async function withJars(...names: readonly string[]): Promise<void> {
  for (const name of names) await writeFile(join(home, "jars", name), "theirs");
}

async function jars(): Promise<readonly string[]> {
  return (await readdir(join(home, "jars"))).sort();
}

test("replaces Mesos' jar with the driver, and restores it on undo", async () => {
  const before = [
    "mesos-1.4.3-shaded-protobuf.jar",
    "spark-core_2.12-3.5.1.jar",
    "spark-mesos_2.12-3.5.1.jar",
  ];
  await withJars(...before);
  for (const replaced of ["mesos-1.4.3-shaded-protobuf.jar", undefined])
    expect((await setUpSpark(home, driver)).replaced).toBe(replaced);
  expect(await jars()).toEqual([
    "mesos-1.4.3-shaded-protobuf.jar.unused",
    ...before.slice(1),
    "tepui-mesos-0.2.0-shaded-protobuf.jar",
  ]);
  expect(await restoreSpark(home)).toBe("mesos-1.4.3-shaded-protobuf.jar");
  expect(await jars()).toEqual(before);
});

test("replaces an older driver with a newer one", async () => {
  await withJars("spark-core_2.12-3.5.1.jar", "tepui-mesos-0.1.0-shaded-protobuf.jar");
  await setUpSpark(home, driver);
  expect(await jars()).toEqual(["spark-core_2.12-3.5.1.jar", "tepui-mesos-0.2.0-shaded-protobuf.jar"]);
  expect(await readFile(join(home, "jars", "tepui-mesos-0.2.0-shaded-protobuf.jar"), "utf8")).toBe("ours");
});

test("leaves an unsupported directory unchanged and reports why", async () => {
  await expect(setUpSpark(home, driver)).rejects.toThrow("is not a Spark installation");
  await withJars("spark-core_2.13-4.0.0.jar");
  await expect(setUpSpark(home, driver)).rejects.toThrow("use Spark 3.5");
  await expect(restoreSpark(home)).rejects.toThrow("was not set up");
  expect(await jars()).toEqual(["spark-core_2.13-4.0.0.jar"]);
});
