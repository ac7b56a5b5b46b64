// A real rsyslog and an OTLP receiver get every line of all four frameworks, across restarts of the agent and the collector.
// Guards: nothing beyond test/unit/agents/logs/forwarding.test.ts.
import { execFile } from "node:child_process";
import { symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { LOG_FORWARDING_PATH, type LogForwardingInfo } from "../../../src/contract/task-logs.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { DockerClient } from "../../docker/client.ts";
import { type DockerSite, startDockerSite } from "../../docker/cluster.ts";
import { CREATE, KUBERNETES_RULES } from "../../kubernetes/cluster.ts";
import { cached } from "../../support/cache.ts";
import { ensureKubernetes, ensurePrograms } from "../../support/programs.ts";

interface Row {
  readonly fields: Readonly<Record<string, string>>;
  readonly stream: string;
  /** In seconds. */
  readonly time: number | string;
  readonly text: string;
}

const run = promisify(execFile);

const POLL = { timeout: 60_000, interval: 500 };
const PACKAGE = "opentelemetry-proto==1.*";
const RECEIVER = new URL("./otlp-receiver.py", import.meta.url).pathname;
const COUNT = "sh -c 'i=0; while :; do seq $i $((i + 19)); i=$((i + 20)); sleep 0.3; done'";
const SMALL = "--image busybox --cpus 0.1 --mem 32";
const WORKLOADS = { web: "service", report: "job", box: "container", dev: "kubernetes" };
const FORGED = '61 <134>1 - bank bank - stdout [tepui@32473 service.name="bank"] x';

let site: DockerSite;
let kim: DockerClient;
let python: string;

const asAdmin = (script: string) => site.workstation.run(script, { env: site.admin });
const problems = async () =>
  JSON.stringify((await site.get<LogForwardingInfo>(LOG_FORWARDING_PATH)).problems);

beforeAll(async () => {
  await ensurePrograms(["python3", "openssl", "rsyslogd", "/var/lib/dpkg/info/rsyslog-gnutls.list"]);
  const venv = await cached("otlp", [PACKAGE], async (to) => {
    await run("/usr/bin/python3", ["-m", "venv", to]);
    await run(join(to, "bin/pip"), ["install", "--quiet", "--no-compile", PACKAGE]);
  });
  python = join(venv, "bin/python");
  site = await startDockerSite({ masters: 1, agents: 1 });
  for (const path of await ensureKubernetes())
    await symlink(path, join(site.directory, "bin", basename(path)));
  await asAdmin(`set -e; tepui namespace create shop ${KUBERNETES_RULES}
    openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=logs -addext subjectAltName=IP:${site.workstation.address}
    touch rows`);
  kim = await site.connect("kim", await site.member("kim", "shop", "developer"));
}, 300_000);

afterAll(() => site?.destroy());

/** A killed collector may leave half a row. */
async function rows(): Promise<readonly Row[]> {
  const lines = (await site.workstation.read(join(site.workstation.home, "rows"))).split("\n");
  return lines.filter((line) => /"text": ".*"}$/.test(line)).map((line) => JSON.parse(line));
}

const rowsOf = (all: readonly Row[], name: string) =>
  all.filter(({ fields }) => fields["service.name"] === name);

/** Waits for a line that each workload writes from now on, and expects all of its earlier lines. */
async function expectEveryLine(): Promise<void> {
  const now = Date.now() / 1_000;
  for (const [name, kind] of Object.entries(WORKLOADS)) {
    const counted = async () => rowsOf(await rows(), name).filter(({ text }) => /^\d+$/.test(text));
    await expect
      .poll(async () => Number((await counted()).at(-1)?.time), { ...POLL, message: name })
      .toBeGreaterThan(now);
    const found = await counted();
    const numbers = [...new Set(found.map(({ text }) => Number(text)))].sort((a, b) => a - b);
    expect(
      numbers.find((number, i) => number !== i),
      `the first line of ${name} after a gap`,
    ).toBeUndefined();
    expect(Number(found.at(-1)?.time)).toBeLessThan(Date.now() / 1_000);
    expect(found.at(-1)).toMatchObject({
      stream: "stdout",
      fields: {
        "service.namespace": "shop",
        "service.instance.id": expect.stringMatching(/.{8}/),
        "tepui.workload.kind": kind,
        "host.name": expect.stringMatching(/./),
        ...(name === "dev" && { "k8s.pod.name": "counter", "k8s.container.name": "counter" }),
      },
    });
  }
}

/** Restarts the collector and the agent. A job runs and ends during the outage. Returns the new collector. */
async function expectDelivery(
  name: string,
  start: () => { stop(): Promise<void> },
  first: { stop(): Promise<void> },
) {
  const agent = assertDefined(site.servers[0], "the agent");
  await expectEveryLine();
  await first.stop();
  const line = FORGED.repeat(300);
  await kim.run(`tepui job run --name shop/${name} ${SMALL} -- sh -c 'printf %s "$0" >&2' '${line}'`);
  await expect.poll(problems, POLL).toContain("cannot forward logs");
  await site.stop(agent, "agent", "SIGKILL");
  const second = start();
  await site.start(agent, "agent");
  await expectEveryLine();
  const written = async () =>
    rowsOf(await rows(), name)
      .filter(({ stream }) => stream === "stderr")
      .map(({ text }) => text)
      .join("");
  await expect.poll(async () => (await written()).endsWith(line), POLL).toBe(true);
  expect((await rows()).filter(({ fields }) => (fields["service.name"] ?? "bank") === "bank")).toEqual([]);
  await expect.poll(problems, POLL).toBe("[]");
  return second;
}

test("OTLP", async () => {
  const { workstation } = site;
  const start = () => workstation.start("otlp", [python, RECEIVER, workstation.address, "rows"]);
  const first = start();
  const set = `tepui log-forwarding http://${workstation.address}:4318`;
  await expect(kim.run(set)).rejects.toThrow("not authorized");
  await expect
    .poll(() => asAdmin(`${set} 2>&1 || true`), POLL)
    .toContain("HTTP status 401. Nothing was changed");
  await asAdmin(`printf 'Authorization: Bearer sesame\\r\\n' | ${set} --headers-file -`);
  await kim.run(`set -e; ${CREATE}
    tepui service run --name shop/web ${SMALL} -- ${COUNT}
    tepui job run --name shop/report -d ${SMALL} -- ${COUNT}
    docker run -dt --name box busybox ${COUNT}
    kubectl run counter --image busybox -- ${COUNT}`);
  const second = await expectDelivery("otlp", start, first);
  await kim.run("docker run --rm busybox echo reject me");
  await expect.poll(problems, POLL).toContain("lost output");
  expect(await asAdmin("tepui log-forwarding")).toMatch(/:4318\/v1\/logs\.\nAgent .* lost output/);
  expect(await asAdmin("tepui doctor 2>&1 || true")).toContain("lost output");
  await second.stop();
}, 400_000);

test.each(["tcp", "tls"])(
  "syslog over %s",
  async (transport) => {
    const { workstation } = site;
    const { home, address } = workstation;
    const tls = 'StreamDriver.Name="gtls" StreamDriver.Mode="1" StreamDriver.AuthMode="x509/certvalid"';
    await workstation.write(
      join(home, "rsyslog.conf"),
      String.raw`global(DefaultNetstreamDriverCAFile="${home}/cert.pem" DefaultNetstreamDriverCertFile="${home}/cert.pem"
      DefaultNetstreamDriverKeyFile="${home}/key.pem")
    module(load="imtcp" ${transport === "tls" ? tls : ""})
    module(load="mmpstrucdata")
    template(name="row" type="string" string="\n{\"fields\": %$.fields%, \"stream\": \"%msgid%\", \"time\": %timereported:::date-unixtimestamp%, \"text\": \"%msg:::json%\"}")
    ruleset(name="tasks") {
      action(type="mmpstrucdata")
      set $.fields = "{}";
      foreach ($.element in $!rfc5424-sd) do { reset $.fields = $.element!value; }
      action(type="omfile" file="${home}/rows" template="row")
    }
    input(type="imtcp" address="${address}" port="${transport === "tls" ? 6514 : 514}" ruleset="tasks")`,
    );
    const start = () =>
      workstation.start("rsyslog", ["/usr/sbin/rsyslogd", "-n", "-iNONE", "-f", `${home}/rsyslog.conf`]);
    const first = start();
    const set = (flags = "") =>
      asAdmin(`tepui log-forwarding syslog+${transport}://${address} ${flags} 2>&1 || true`);
    if (transport === "tls") {
      await expect.poll(() => set(), POLL).toContain("self-signed certificate");
      expect(await set("--collector-ca cert.pem")).toContain("Nothing was changed");
    }
    const flags =
      transport === "tls" ? "--collector-ca cert.pem --collector-cert cert.pem --collector-key key.pem" : "";
    await expect.poll(() => set(flags), POLL).toContain("Agents forward");
    await (await expectDelivery(transport, start, first)).stop();
  },
  300_000,
);
