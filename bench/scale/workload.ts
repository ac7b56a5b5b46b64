// What the cluster runs. Memory admits one batch task on each agent, so that the other batch tasks wait.

export const CLUSTER = "production";
export const ZONES = 5;
export const CONTAINERS_PER_AGENT = 30;
export const AGENT_RESOURCES = { cpus: 32, mem: 131_072, disk: 1_000_000 };
/** The real agent's own services fill it. */
export const REAL_AGENT_RESOURCES = `cpus:${CONTAINERS_PER_AGENT / 10};mem:4096`;
export const NAMESPACES = Array.from({ length: 50 }, (_, number) => `team-${number}`);
export const TASKS_PER_RUN = 10;
export const WAITING_TASKS_PER_AGENT = 2;
/** The mean duration of a batch task. */
export const BATCH_TASK_MS = 600_000;
const LARGE_SERVICE_INSTANCES = 1_000;
const SERVICE_INSTANCES = 100;
/** A rolling update changes one service in so many, including the large one. */
const UPDATED_ONE_IN = 50;

export interface Service {
  readonly id: string;
  readonly instances: number;
}

export function namespaceAt(number: number): string {
  return NAMESPACES[number % NAMESPACES.length] ?? "";
}

/** The first one is the large service. */
export function servicesOf(agents: number): readonly Service[] {
  const services: Service[] = [];
  for (let left = agents * (CONTAINERS_PER_AGENT - 1); left > 0;) {
    const { length } = services;
    const instances =
      length === 0
        ? Math.min(LARGE_SERVICE_INSTANCES, Math.ceil(left / 4))
        : Math.min(SERVICE_INSTANCES, left);
    services.push({ id: `/${namespaceAt(length)}/app-${length}`, instances });
    left -= instances;
  }
  return services;
}

export function updatedServicesOf(agents: number): readonly Service[] {
  const services = servicesOf(agents);
  return services.slice(0, Math.ceil(services.length / UPDATED_ONE_IN));
}

export function instancesOf(services: readonly Service[]): number {
  return services.reduce((sum, { instances }) => sum + instances, 0);
}

export function appOf(service: Service, version = 0): object {
  return {
    ...service,
    cpus: 0.25,
    mem: 256,
    env: { VERSION: `${version}` },
    container: { type: "DOCKER", docker: { image: "nginx" }, portMappings: [{ containerPort: 80 }] },
    networks: [{ name: "cluster" }],
    healthChecks: [{ protocol: "MESOS_HTTP", path: "/", portIndex: 0, intervalSeconds: 10, delaySeconds: 0 }],
    // The defaults of a Deployment in Kubernetes.
    upgradeStrategy: { minimumHealthCapacity: 0.75, maximumOverCapacity: 0.25 },
  };
}

export function realAgentApps(): readonly object[] {
  return NAMESPACES.slice(0, CONTAINERS_PER_AGENT).map((name) => ({
    ...appOf({ id: `/${name}/real`, instances: 1 }),
    cpus: 0.1,
    mem: 64,
  }));
}

export function jobOf(namespace: string): object {
  const run = {
    cmd: "compute",
    docker: { image: "busybox" },
    cpus: 4,
    mem: 70_000,
    instances: TASKS_PER_RUN,
  };
  return { id: `${namespace}.batch`, run };
}
