// The services and jobs of the years world.
import { STEADY_MACHINE } from "./machines.ts";

const SIZE = { cpus: 0.1, mem: 32 };

/** It has a virtual address and a host name of its own. */
export function webService(path: string, config: string): object {
  const name = path.slice(1).replace("/", "-");
  return {
    ...SIZE,
    env: { CONFIG: config },
    labels: {
      TEPUI_SHUTDOWN_DELAY_SECONDS: "0",
      [`traefik.http.routers.${name}.rule`]: `Host(\`${name}.example.com\`)`,
    },
    networks: [{ mode: "container", name: "cluster" }],
    container: {
      docker: { image: "web" },
      portMappings: [{ containerPort: 80, labels: { VIP_0: `${path}:80` } }],
    },
    healthChecks: [{ protocol: "MESOS_HTTP", path: "/", delaySeconds: 0, intervalSeconds: 10 }],
  };
}

export function database(hostname: string, volume: object): object {
  return {
    ...SIZE,
    constraints: [["hostname", "IS", hostname]],
    container: { type: "MESOS", docker: { image: "db" }, volumes: [{ mode: "RW", ...volume }] },
  };
}

export function runOf(cmd: string): object {
  return { ...SIZE, disk: 0, cmd, docker: { image: "batch" } };
}

/** It is due when a simulated day starts, and no loss of a machine can fail it. */
export function nightlyJob(id: string): object {
  const placement = { constraints: [{ attribute: "hostname", operator: "IS", value: STEADY_MACHINE }] };
  return { id, run: { ...runOf("true"), placement }, schedules: [{ id: "nightly", cron: "0 0 * * *" }] };
}
