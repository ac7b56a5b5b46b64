// examples/databases/kafka.yaml, with Kafka's jars from Maven Central.
// Guards: nothing beyond test/common/services/members.test.ts.
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import type { StandIn } from "../../images/stand-in.ts";
import { cached } from "../../support/cache.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { type Run, testDatabase } from "./scenario.ts";

const VERSION = "4.4.0";
const IMAGE = `apache/kafka:${VERSION}` as const;
const ARTIFACTS = [
  ["org.apache.kafka", "kafka_2.13", VERSION],
  ["org.apache.kafka", "kafka-tools", VERSION],
  ["org.slf4j", "slf4j-simple", "1.7.36"],
];
const SERVER = "--bootstrap-server kafka:9092";
const PARTITIONS = [0, 1, 2];
const MAIN_CLASSES = {
  "server-start": "kafka.Kafka",
  storage: "kafka.tools.StorageTool",
  topics: "org.apache.kafka.tools.TopicCommand",
  "reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
  "verifiable-producer": "org.apache.kafka.tools.VerifiableProducer",
  "console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
  "get-offsets": "org.apache.kafka.tools.GetOffsetShell",
};
/** These flags halve the CPU time of a start. */
const JAVA =
  "/opt/java/bin/java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=warn $KAFKA_HEAP_OPTS -cp '/opt/kafka/libs/*'";

async function downloadJars(to: string): Promise<void> {
  const dependencies = ARTIFACTS.map(
    ([group, id, version]) =>
      `<dependency><groupId>${group}</groupId><artifactId>${id}</artifactId><version>${version}</version></dependency>`,
  );
  const project =
    "<modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>kafka</artifactId><version>1</version>";
  await writeFile(
    join(to, "pom.xml"),
    `<project>${project}<dependencies>${dependencies.join("")}</dependencies></project>`,
  );
  await promisify(execFile)("mvn", ["--quiet", "dependency:copy-dependencies", "-DoutputDirectory=libs"], {
    cwd: to,
  });
}

async function image(): Promise<StandIn> {
  await ensurePrograms(["mvn", "javac"]);
  const jars = await cached("kafka", ARTIFACTS, downloadJars);
  const scripts = Object.entries(MAIN_CLASSES).map(([name, main]) => [
    `kafka-${name}.sh`,
    `#!/bin/sh\nexec ${JAVA} ${main} "$@"`,
  ]);
  return {
    image: IMAGE,
    programs: Object.fromEntries(scripts),
    build: `cp -r ${jars}/libs opt/kafka/
      jlink --add-modules java.se,jdk.unsupported,jdk.management,jdk.crypto.ec --strip-java-debug-attributes --output opt/java
      cp --parents --dereference $(ldd opt/java/lib/server/libjvm.so opt/java/bin/java opt/java/lib/libzip.so | grep -o ' /lib[^ ]*\\|/lib64[^ ]*') .
      install -d -o 1000 -g 0 var/lib/kafka/data`,
  };
}

/** The tools are not on the image's PATH. */
const exec = (run: Run, task: string, script: string) =>
  run.exec(task, `PATH=/opt/kafka/bin:$PATH; ${script}`);

async function reassign(run: Run, replicas: readonly number[]): Promise<void> {
  const plan = {
    version: 1,
    partitions: PARTITIONS.map((partition) => ({ topic: "writes", partition, replicas })),
  };
  const tool = `kafka-reassign-partitions.sh ${SERVER} --reassignment-json-file /tmp/plan.json`;
  await exec(
    run,
    "writer",
    `echo '${JSON.stringify(plan)}' > /tmp/plan.json; ${tool} --execute; while ${tool} --verify | grep 'in progress'; do sleep 1; done`,
  );
}

testDatabase({
  name: "kafka",
  images: async () => [await image()],
  writer: {
    image: IMAGE,
    mem: 768,
    script: `while :; do /opt/kafka/bin/kafka-verifiable-producer.sh ${SERVER} --topic writes --acks -1 --throughput 5 --value-prefix $(date +%s); done`,
  },
  acknowledged: /"producer_send_success".*"value":"([\d.]+)"/g,
  async afterBootstrap(run) {
    await exec(
      run,
      "kafka-1",
      `kafka-topics.sh ${SERVER} --create --topic writes --partitions ${PARTITIONS.length}`,
    );
  },
  async read(run) {
    // The writer goes on, so each partition is read up to its present end.
    const consume = `kafka-console-consumer.sh ${SERVER} --topic writes --offset earliest --timeout-ms 20000`;
    const script = `kafka-get-offsets.sh ${SERVER} --topic writes > /tmp/ends; test $(wc -l < /tmp/ends) = ${PARTITIONS.length}
      while IFS=: read _ partition end; do [ $end = 0 ] || ${consume} --partition $partition --max-messages $end; done < /tmp/ends`;
    return (await exec(run, "writer", script)).split("\n");
  },
  afterScaleUp: (run) => reassign(run, [4, 5, 1]),
  beforeScaleDown: (run) => reassign(run, [1, 2, 3]),
  async expectMembers(run) {
    const topic = await exec(run, "writer", `kafka-topics.sh ${SERVER} --describe --topic writes`);
    expect(topic.match(/Isr: \d,\d,\d\b/g)).toHaveLength(PARTITIONS.length);
  },
});
