// Fills a cluster with services, jobs, secrets and volumes.
import type { FleetCounts } from "../fleet/agents.ts";
import type { ServicesProcess } from "../services/process.ts";
import { until } from "../services/workload.ts";

export const INSTANCES = 2;
export const DRAINED_AGENT = "bench-0";
/** An agent has room for fewer than 1,000 volumes, so every tenth is on another one. */
const OTHER_AGENT = "bench-1";
const REQUESTS_AT_ONCE = 50;

export interface Site {
  /** `host:port` of the leader. */
  readonly master: string;
  readonly services: ServicesProcess;
  readonly counts: FleetCounts;
}

export async function post({ master }: Site, path: string, body: object): Promise<void> {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(`http://${master}${path}`, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${path}: ${response.status} ${text}`);
}

/** Adds the objects of each kind with the numbers from `from` up to `to`, and waits until the services run. */
export async function addObjects(site: Site, from: number, to: number): Promise<void> {
  const { services, counts } = site;
  const numbers = Array.from({ length: to - from }, (_, at) => from + at);
  const queue = numbers.values();
  const addNext = async (): Promise<void> => {
    for (const number of queue) {
      const agent = number % 10 === 9 ? OTHER_AGENT : DRAINED_AGENT;
      await post(site, "/tepui/v1/volumes", { name: `volume-${number}`, size: 10, agent });
      await services.call("PUT", `/v2/secrets/secret-${number}`, { value: "value" });
      await services.call("POST", "/v1/jobs", {
        id: `job-${number}`,
        run: { cmd: "work", cpus: 0.1, mem: 32 },
      });
    }
  };
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, addNext));
  const app = { cmd: "serve", cpus: 0.1, mem: 32, instances: INSTANCES, portDefinitions: [] };
  await services.call(
    "PUT",
    "/v2/apps",
    numbers.map((number) => ({ id: `/service-${number}`, ...app })),
  );
  await until("all instances", () => counts.running >= to * INSTANCES);
  await until("the deployment", async () => (await services.call("GET", "/v2/deployments")) === "[]", 250);
}
