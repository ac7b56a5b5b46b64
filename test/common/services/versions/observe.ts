// Defines services of the namespace `shop` whose versions have names, and reads what runs as their user sees it.
import type { User } from "../../cluster/user.ts";

/** A version whose name starts with `broken` never becomes healthy. */
export const isBroken = (version: string): boolean => version.startsWith("broken");
const CHECK = {
  protocol: "COMMAND",
  delaySeconds: 0,
  intervalSeconds: 2,
  timeoutSeconds: 1,
  maxConsecutiveFailures: 0,
};

interface Fields {
  readonly labels?: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

export const ROUTE_LABEL = "traefik.http.routers.main.rule";

/** Each version has a host name of its own. */
export function ruleOf(name: string, version: string): string {
  return `Host(\`${version}.${name.replaceAll("/", "-")}.example\`)`;
}

export function commandOf(version: string): string {
  return isBroken(version)
    ? "echo $V $PASSWORD; sleep 9000; touch ready"
    : "touch ready; echo $V $PASSWORD; sleep 9000";
}

export function appOf(name: string, version: string, fields: Fields = {}): object {
  return {
    id: `/shop/${name}`,
    cmd: commandOf(version),
    cpus: 0.1,
    mem: 32,
    env: { V: version },
    portDefinitions: [{ port: 0 }],
    healthChecks: [{ ...CHECK, command: { value: "test -e ready" } }],
    ...fields,
    labels: { [ROUTE_LABEL]: ruleOf(name, version), ...fields.labels },
  };
}

export function podOf(name: string, version: string, fields: Fields = {}): object {
  const container = {
    name: "main",
    exec: { command: { shell: "sleep 9000" } },
    resources: { cpus: 0.1, mem: 32 },
  };
  return { id: `/shop/${name}`, environment: { V: version }, containers: [container], ...fields };
}

interface RunningInstance {
  readonly id: string;
  readonly version: string;
  readonly host?: string | undefined;
}

/** By user and path. What a version runs never changes. */
const versionNames = new WeakMap<User, Map<string, string>>();

async function versionAt(user: User, path: string): Promise<string> {
  const names = versionNames.get(user) ?? new Map<string, string>();
  if (!names.has(path)) {
    const { env, environment = env } = JSON.parse(await user.get(path));
    versionNames.set(user, names.set(path, environment.V));
  }
  return names.get(path) ?? "";
}

async function tasksOf(user: User, app: App): Promise<readonly RunningInstance[]> {
  const tasks: RunningInstance[] = [];
  for (const { id, version, host } of app.tasks)
    tasks.push({ id, host, version: await versionAt(user, `/v2/apps${app.id}/versions/${version}`) });
  return tasks;
}

async function instancesOf(user: User, name: string): Promise<readonly RunningInstance[]> {
  const response = await user.request("GET", `/v2/apps/shop/${name}`);
  if (response.status === 200) return await tasksOf(user, JSON.parse(response.text).app);
  const instances: RunningInstance[] = [];
  for (const { id, specReference } of JSON.parse(await user.get(`/v2/pods/shop/${name}::status`)).instances)
    instances.push({ id, version: await versionAt(user, specReference) });
  return instances;
}

export async function runningVersions(user: User, name: string): Promise<readonly string[]> {
  return (await instancesOf(user, name)).map(({ version }) => version).sort();
}

export async function taskIdsOf(user: User, name: string): Promise<readonly string[]> {
  return (await instancesOf(user, name)).map(({ id }) => id).sort();
}

/** The versions whose host names Traefik routes to the service. */
export async function routesOf(user: User, name: string): Promise<readonly string[]> {
  return routesIn(await user.get("/v2/discovery/traefik"), name);
}

function routesIn(configuration: string, name: string): readonly string[] {
  const rules = configuration.matchAll(/`(\w+)\.(\w+)\.example`/g);
  return [...rules].flatMap(([, version = "", service]) => (service === name ? version : []));
}

interface App {
  readonly id: string;
  readonly instances: number;
  readonly env: { readonly V: string };
  readonly labels: Readonly<Record<string, string>>;
  readonly deployments: readonly unknown[];
  readonly tasks: readonly RunningInstance[];
}

/** The apps in the terms of the model. */
export async function observe(user: User, names: readonly string[]) {
  const apps: readonly App[] = JSON.parse(await user.get("/v2/apps?embed=apps.tasks")).apps;
  const configuration = await user.get("/v2/discovery/traefik");
  const { services = {} } = JSON.parse(configuration).http ?? {};
  const seen = [];
  for (const name of names) {
    const app = apps.find(({ id }) => id === `/shop/${name}`);
    const tasks = app === undefined ? [] : await tasksOf(user, app);
    const [, backend] =
      Object.entries<{ loadBalancer: { servers?: unknown[] } }>(services).find(([key]) =>
        key.includes(name),
      ) ?? [];
    seen.push({
      name,
      version: app?.env.V,
      count: app?.instances,
      hasLabel: app?.labels.TEPUI_CANARY !== undefined,
      running: tasks.map(({ version }) => version).sort(),
      routes: routesIn(configuration, name),
      servers: backend?.loadBalancer.servers?.length,
      isDeploying: app?.deployments.length !== 0,
      tasks,
    });
  }
  return seen;
}
