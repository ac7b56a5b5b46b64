// `npm run test:spark -- --kubernetes`: a Helm release, a Spark job and a Tepui service share two agents, and scaling the
// Deployment down gives its CPUs to Spark. It needs root. The machines have no route out.
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type KubernetesSite, startKubernetesSite } from "../kubernetes/cluster.ts";
import type { Environment } from "../machines/machine.ts";
import { eventually } from "../support/cluster.ts";

const TIMEOUT_MS = 300_000;
const POLL_MS = 100;
const AGENTS = 2;
/** Beside four pods of one CPU, the control plane, the nodes and the service, this leaves one whole CPU for Spark. */
const AGENT_CPUS = 3.5;

/** The README's example. */
const CREATE = "tepui kubernetes create dev";
const INSTALL = "helm install shop ./chart --set replicas=4 --wait";
const RUN_SERVICE = "tepui service run web --image nginx --cpus 0.1 -p 80";
const SUBMIT = "spark-submit --master mesos://$TEPUI_MASTER pi.py 10000";
const SCALE_DOWN = "kubectl scale deployment shop --replicas 1";

const print = (text: string) => process.stdout.write(`${text}\n`);

interface Summary {
  readonly frameworks: readonly {
    readonly name: string;
    readonly used_resources: { readonly cpus: number };
  }[];
}

/**
 * @param python a virtual environment whose pyspark has Tepui's driver
 * @param javaOptions for Spark's driver and executors
 */
export async function shareWithKubernetes(python: string, javaOptions: string): Promise<void> {
  const site = await startKubernetesSite({ agents: AGENTS, resources: `cpus:${AGENT_CPUS};mem:8192` });
  try {
    await runExample(site, await prepare(site, python, javaOptions));
  } finally {
    await site.destroy();
  }
}

/** Returns the environment of the user's shell. */
async function prepare(site: KubernetesSite, python: string, javaOptions: string): Promise<Environment> {
  const { workstation, servers } = site;
  // Spark's processes connect to each other by hostname.
  const machines = [workstation, ...servers];
  const hosts = machines.map(({ address, hostname }) => `${address} ${hostname}`).join("\n");
  for (const machine of machines)
    await machine.run(`sed -i /^127.0.1.1/d /etc/hosts; echo '${hosts}' >> /etc/hosts`);
  await workstation.run(`
    cp -r '${join(import.meta.dirname, "chart")}' '${python}'/lib/*/site-packages/pyspark/examples/src/main/python/pi.py .
    echo 'spark.executor.extraJavaOptions ${javaOptions}' > spark-defaults.conf
    cp '${python}'/lib/*/site-packages/pyspark/conf/spark-env.sh .`);
  return {
    ...site.admin,
    PATH: `${python}/bin:${(await workstation.run("echo $PATH")).trim()}`,
    PYSPARK_PYTHON: `${python}/bin/python3`,
    JDK_JAVA_OPTIONS: javaOptions,
    SPARK_CONF_DIR: workstation.home,
    TEPUI_PAUSE_IMAGE: "docker.io/library/pause",
  };
}

async function runExample(site: KubernetesSite, env: Environment): Promise<void> {
  const { workstation } = site;
  const show = async (line: string) => print(`$ ${line}\n${await workstation.run(line, { env })}`);
  for (const line of [CREATE, INSTALL, RUN_SERVICE]) await show(line);
  print(`$ ${SUBMIT} &`);
  const spark = workstation.start("spark", ["bash", "-c", SUBMIT], { env });
  const until = (description: string, probe: () => boolean | Promise<boolean>) =>
    eventually(
      description,
      () => sleep(POLL_MS).then(probe),
      TIMEOUT_MS,
      () => spark.log().slice(-4_000),
    );
  const workingExecutors = () => new Set(spark.log().match(/(?<=Finished task .*\(executor )\d+/g)).size;

  await until("Spark to finish a task", () => workingExecutors() === 1);
  await show("tepui ps");
  const before = await cpusByFramework(site);
  assert.ok(before.kubernetes > (AGENTS * AGENT_CPUS) / 2, `Kubernetes has ${before.kubernetes} CPUs`);
  assert.equal(before.spark, 1);

  const start = performance.now();
  const seconds = () => ((performance.now() - start) / 1_000).toFixed(1);
  await show(SCALE_DOWN);
  await until("Spark to take the CPUs", async () => (await cpusByFramework(site)).spark === before.spark + 3);
  print(`Spark had the three CPUs of the removed pods after ${seconds()} s.`);
  await until("a new executor to finish a task", () => workingExecutors() > 1);
  print(`A new executor finished its first task after ${seconds()} s.`);
  await show("tepui ps");
  const page = "kubectl exec deployment/shop -- wget -qO- web";
  assert.equal(await workstation.run(page, { env }), "Welcome to nginx\n", "the pod must reach the service");
}

async function cpusByFramework({ workstation, servers, admin }: KubernetesSite) {
  const curl = "curl -fsSL --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
  const text = await workstation.run(`${curl} https://${servers[0]?.address}:5050/state-summary`, {
    env: admin,
  });
  const { frameworks }: Summary = JSON.parse(text);
  const cpusOf = (name: string) => frameworks.find((each) => each.name === name)?.used_resources.cpus ?? 0;
  return { kubernetes: cpusOf("kubernetes-dev"), spark: cpusOf("PythonPi") };
}
