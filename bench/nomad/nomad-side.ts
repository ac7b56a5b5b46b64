// Three Nomad servers, and a client with the raw_exec driver.
import { spawn } from "node:child_process";
import { openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assertDefined } from "../../src/kernel/assert.ts";
import { measureMachine } from "../arrays/machine.ts";
import { getJson, NOBODY, SERVERS, type Side, TASK_COMMAND, waitUntil } from "./side.ts";

const HOST = "127.0.0.1";
const API = `http://${HOST}:${portsOf(0).http}/v1`;
/** By default, a client queries the metadata services of four clouds, and looks for Consul and Vault. */
const DISABLED_FINGERPRINTERS = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault";
const TASK_RESOURCES = { CPU: 10, MemoryMB: 32 };
/**
 * Without cgroups, each task's executor reads the whole process table to sample its usage. At the default of one second,
 * the tasks that already run would slow the start of the others.
 */
const USAGE_INTERVAL = "1h";

interface JobSummary {
  readonly Summary: { readonly tasks?: { readonly Running: number } };
}

export async function startNomad(program: string, directory: string): Promise<Side> {
  const servers = Array.from({ length: SERVERS }, (_, i) => portsOf(i));
  const server = `server {
    enabled = true
    bootstrap_expect = ${SERVERS}
    server_join {
      retry_join = ${JSON.stringify(servers.map(({ serf }) => `${HOST}:${serf}`))}
      retry_interval = "1s"
    }
  }`;
  const pids = servers.map((_, i) => startAgent(program, directory, i, server));
  await waitUntil("Nomad's leader", async () => Boolean(await getJson(`${API}/status/leader`)));
  return {
    pids,
    async runTasks(count) {
      startAgent(program, directory, SERVERS, clientConfig(count));
      await waitUntil("Nomad's client", async () => {
        const nodes = await getJson<readonly { readonly Status: string }[]>(`${API}/nodes`);
        return nodes?.[0]?.Status === "ready";
      });
      return await measureMachine(() => runJob(count));
    },
  };
}

function portsOf(i: number): { readonly http: number; readonly rpc: number; readonly serf: number } {
  return { http: 4646 + 10 * i, rpc: 4647 + 10 * i, serf: 4648 + 10 * i };
}

function startAgent(program: string, directory: string, i: number, role: string): number {
  const base = join(directory, `nomad-${i}`);
  const ports = Object.entries(portsOf(i));
  const config = `name = "n${i}"
  data_dir = "${base}/data"
  bind_addr = "${HOST}"
  ports { ${ports.map(([name, port]) => `${name} = ${port}`).join("\n")} }
  advertise { ${ports.map(([name, port]) => `${name} = "${HOST}:${port}"`).join("\n")} }
  disable_update_check = true
  consul {
    auto_advertise = false
    server_auto_join = false
    client_auto_join = false
  }
  vault { enabled = false }
  ${role}`;
  writeFileSync(`${base}.hcl`, config, { mode: 0o644 });
  const log = openSync(`${base}.log`, "w");
  const child = spawn(program, ["agent", "-config", `${base}.hcl`], {
    uid: NOBODY,
    gid: NOBODY,
    cwd: directory,
    env: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", HOME: directory, TMPDIR: directory },
    stdio: ["ignore", log, log],
  });
  child.on("exit", () => {
    throw new Error(`Nomad exited:\n${readFileSync(`${base}.log`, "utf8")}`);
  });
  return assertDefined(child.pid, "Nomad is running");
}

function clientConfig(tasks: number): string {
  return `client {
    enabled = true
    servers = ["${HOST}:${portsOf(0).rpc}"]
    network_interface = "lo"
    cpu_total_compute = ${2 * tasks * TASK_RESOURCES.CPU}
    memory_total_mb = ${2 * tasks * TASK_RESOURCES.MemoryMB}
    gc_max_allocs = ${2 * tasks}
    options = {
      "fingerprint.denylist" = "${DISABLED_FINGERPRINTERS}"
      "driver.allowlist" = "raw_exec"
    }
  }
  telemetry { collection_interval = "${USAGE_INTERVAL}" }
  plugin "raw_exec" {
    config { enabled = true }
  }`;
}

async function runJob(count: number): Promise<void> {
  const task = {
    Name: "sleep",
    Driver: "raw_exec",
    Config: { command: "/bin/sh", args: ["-c", TASK_COMMAND] },
    Resources: TASK_RESOURCES,
    LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
  };
  const group = { Name: "tasks", Count: count, EphemeralDisk: { SizeMB: 10 }, Tasks: [task] };
  const body = JSON.stringify({ Job: { ID: "bench", Type: "batch", TaskGroups: [group] } });
  const response = await fetch(`${API}/jobs`, { method: "POST", body });
  if (!response.ok) throw new Error(`Nomad rejected the job: ${await response.text()}`);
  await waitUntil("Nomad's tasks", async () => {
    const counts = (await getJson<JobSummary>(`${API}/job/bench/summary`))?.Summary.tasks;
    return (counts?.Running ?? 0) >= count;
  });
}
