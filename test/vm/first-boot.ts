// Checks the cluster that cloud-init created, and deploys the two services that the other checks expect.
import assert from "node:assert/strict";
import {
  AGENT,
  activeAgent,
  CURL,
  deployApp,
  IMAGE,
  MASTER,
  request,
  SERVICES,
  sleeperPid,
  TEPUI,
  unitProperty,
  waitFor,
} from "./cluster.ts";
import type { Guest } from "./guest.ts";
import { VM_ADDRESS } from "./image.ts";

export const INSTANCE = { uuid: "7d3b1a52-4c1e-4f0a-9d57-2b6f0c8e91a4", availability_zone: "zone-b" };
export const WORKER_SLEEPER = 200_001;
const WEB_PORT = 31_080;

export async function checkCloudInit(guest: Guest): Promise<string> {
  await waitFor("cloud-init to finish", () => guest.run("ls /var/lib/cloud/instance/boot-finished"));
  const { v1: result } = JSON.parse(await guest.run("cat /run/cloud-init/result.json"));
  assert.deepEqual(result.errors, []);
  assert.match(result.datasource, /ConfigDrive/);
  assert.equal(await guest.run("stat --file-system --format=%T /sys/fs/cgroup"), "cgroup2fs");
  return guest.run("echo $(uname -r), $(systemctl --version | head -1), $(runc --version | head -1)");
}

export async function checkAgentJoined(guest: Guest): Promise<void> {
  const agent = await activeAgent(guest);
  assert.equal(agent.domain.fault_domain.zone.name, INSTANCE.availability_zone);
  assert.ok(Object.values(agent.attributes).includes(INSTANCE.uuid), JSON.stringify(agent.attributes));
}

export function servicesReady(guest: Guest): Promise<unknown> {
  return waitFor("the services", () => request(guest, "GET", `${SERVICES}/v2/apps`));
}

export async function checkSecured(guest: Guest): Promise<string> {
  await servicesReady(guest);
  for (const url of [`${MASTER}/state`, `${AGENT}/state`, `${SERVICES}/v2/apps`])
    assert.equal(await guest.run(`${CURL} --output /dev/null --write-out '%{http_code}' ${url}`), "401", url);
  const exposures: string[] = [];
  for (const unit of ["tepui-master", "tepui-services"]) {
    const pid = await unitProperty(guest, unit, "MainPID");
    assert.equal(await guest.run(`ps -o user:20= -p ${pid}`), unit);
    const report = await guest.run(`systemd-analyze security ${unit} | tail -1`);
    const exposure = Number(/: (\d+\.\d)/.exec(report)?.[1]);
    assert.ok(exposure < 4, report);
    exposures.push(`${unit} ${exposure}`);
  }
  const { stderr } = await guest.shell("runuser -u tepui-services cat /etc/tepui/ca.key");
  assert.match(stderr, /Permission denied/);
  return `exposure: ${exposures.join(", ")}`;
}

/** Docker and ufw set this policy, so the services run under it. */
export async function deployServices(guest: Guest): Promise<void> {
  await guest.run("iptables --policy FORWARD DROP");
  await deployApp(guest, "web", {
    cmd: "echo hello > index.html; exec httpd -f -p 80",
    container: {
      type: "DOCKER",
      docker: { image: IMAGE },
      portMappings: [{ containerPort: 80, hostPort: WEB_PORT }],
    },
    networks: [{ mode: "container/bridge" }],
  });
  await deployApp(guest, "worker", { cmd: `exec sleep ${WORKER_SLEEPER}` });
  await servicesRunning(guest);
}

/** Waits until the container responds on its published port and the process runs. @returns their process IDs */
export async function servicesRunning(guest: Guest): Promise<readonly string[]> {
  const page = `curl --silent --fail --max-time 30 http://${VM_ADDRESS}:${WEB_PORT}/`;
  assert.equal(await waitFor("the web service", () => guest.run(page)), "hello");
  const web = await guest.run("pgrep --oldest --exact --full 'httpd -f -p 80'");
  return [web, await sleeperPid(guest, WORKER_SLEEPER)];
}

export async function checkDoctor(guest: Guest): Promise<void> {
  process.stdout.write(`${await guest.run(`${TEPUI} doctor`)}\n`);
}
