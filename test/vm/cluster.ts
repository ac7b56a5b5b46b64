// The VM's cluster, as an operator sees it. Requests use curl, because every `tepui` command takes long under emulation.
import { setTimeout as sleep } from "node:timers/promises";
import type { Guest } from "./guest.ts";
import { FILES_DIR, VM_ADDRESS } from "./image.ts";

export const MASTER = `https://${VM_ADDRESS}:5050`;
export const AGENT = `https://${VM_ADDRESS}:5051`;
export const SERVICES = `https://${VM_ADDRESS}:5059`;
export const IMAGE = `${FILES_DIR}/busybox.tar`;
export const ADMIN_DIR = `${FILES_DIR}/admin`;
export const CURL = `curl --silent --show-error --max-time 100 --cacert ${ADMIN_DIR}/ca.pem`;
export const TEPUI = `TEPUI_CA=${ADMIN_DIR}/ca.pem TEPUI_CERT=${ADMIN_DIR}/tls.pem TEPUI_KEY=${ADMIN_DIR}/tls.key TEPUI_MASTER=${VM_ADDRESS} tepui`;

/** On the host's clock. A VM on a busy host may get only a tenth of a core. */
const TIMEOUT_MS = 60 * 60_000;
const POLL_MS = 5_000;

/** Polls seldom, because each probe takes CPU time from the VM. A probe that throws is retried. */
export async function waitFor<Value>(
  description: string,
  probe: () => Promise<Value | undefined | false>,
  timeoutMs = TIMEOUT_MS,
): Promise<Value> {
  const deadline = Date.now() + timeoutMs;
  for (let cause: unknown; ; await sleep(POLL_MS)) {
    const value = await probe().catch((error: unknown) => {
      cause = error;
    });
    if (value !== undefined && value !== false) return value;
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${description}`, { cause });
  }
}

/** Sends a request with the admin's certificate and returns the parsed response. */
export async function request(guest: Guest, method: string, url: string, body?: object) {
  const data = body === undefined ? "" : "--json @-";
  const certificate = `--cert ${ADMIN_DIR}/tls.pem --key ${ADMIN_DIR}/tls.key`;
  const command = `${CURL} ${certificate} --fail-with-body --request ${method} ${data} '${url}'`;
  const text = await guest.run(command, Buffer.from(JSON.stringify(body) ?? ""));
  return text === "" ? undefined : JSON.parse(text);
}

export async function deployApp(guest: Guest, id: string, definition: object): Promise<void> {
  await request(guest, "POST", `${SERVICES}/v2/apps`, { id, cpus: 0.05, mem: 64, ...definition });
}

export const inContainer = { container: { type: "DOCKER", docker: { image: IMAGE } } };

/**
 * Tasks wait in `sleep NUMBER`. The number identifies the task, and killing the `sleep` starts the task's next stage.
 * @returns the process ID of the `sleep`
 */
export function sleeperPid(guest: Guest, number: number): Promise<string> {
  return waitFor(`sleep ${number}`, () => guest.run(`pgrep --exact --full 'sleep ${number}'`));
}

/** The absolute path of a process's cgroup. */
export function cgroupOf(guest: Guest, pid: string): Promise<string> {
  return guest.run(`sed 's,^0::,/sys/fs/cgroup,' /proc/${pid}/cgroup`);
}

export function unitProperty(guest: Guest, unit: string, name: string): Promise<string> {
  return guest.run(`systemctl show --value --property=${name} ${unit}`);
}

/** Waits until the master has an active agent, and returns it. */
export function activeAgent(guest: Guest) {
  return waitFor("an active agent", async () => {
    const { slaves } = await request(guest, "GET", `${MASTER}/slaves`);
    return slaves.find((agent: { active: boolean }) => agent.active);
  });
}
