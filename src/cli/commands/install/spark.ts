// `tepui spark`: replaces the native Mesos driver of an Apache Spark installation with Tepui's.
import { Command } from "commander";
import { findJavaDriver } from "../../../host/java-driver.ts";
import { describeLoopbackHostname } from "../../../host/net/host-ip.ts";
import { print, printNotice } from "../../output/terminal.ts";
import { findSpark, restoreSpark, setUpSpark } from "./spark-home.ts";

export function sparkCommand(): Command {
  const command = new Command("spark").description("set up Apache Spark 3 to run on Tepui");
  command
    .command("setup")
    .description("replace the Mesos driver of a Spark installation with Tepui's")
    .argument("[dir]", "Spark's directory; defaults to SPARK_HOME, then to python3's pyspark package")
    .option("--undo", "restore the Mesos driver")
    .action(setup);
  return command;
}

async function setup(dir: string | undefined, flags: { readonly undo?: boolean }): Promise<void> {
  const home = await findSpark(dir);
  if (flags.undo === true) {
    print(`Restored the Mesos driver in ${home}: ${await restoreSpark(home)}`);
    return;
  }
  const { jar, replaced } = await setUpSpark(home, await findJavaDriver("shaded-protobuf"));
  print([
    `Installed ${jar}${replaced === undefined ? "" : ` in place of ${replaced}`}. ${home} now runs on Tepui.`,
    `Try it: ${home}/bin/spark-submit --master mesos://127.0.0.1:5050 ${home}/examples/src/main/python/pi.py 10`,
  ]);
  const warning = await describeLoopbackHostname();
  if (warning !== undefined) printNotice(warning);
}
