// The services' port and Docker's Engine API. Both ask the master about their clients.

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { onTestFinished } from "vitest";
import { DEFAULT_WORKLOAD_POLICY, type WorkloadPolicy } from "../../../src/access/workload-policy.ts";
import { buildRoutes } from "../../../src/frameworks/docker/build/routes.ts";
import type { Engine } from "../../../src/frameworks/docker/engine.ts";
import { authorize } from "../../../src/frameworks/docker/hosting/access.ts";
import { mountDockerRoutes } from "../../../src/frameworks/docker/hosting/certificate-route.ts";
import { DockerApi } from "../../../src/frameworks/docker/hosting/docker-api.ts";
import { EngineServer } from "../../../src/frameworks/docker/http/server.ts";
import { engineRoutes } from "../../../src/frameworks/docker/routes.ts";
import { systemRoutes } from "../../../src/frameworks/docker/system/routes.ts";
import { releasedJobs } from "../../../src/frameworks/jobs/api/released-jobs.ts";
import { mountJobRoutes } from "../../../src/frameworks/jobs/api/routes.ts";
import { mountKubernetesRoutes } from "../../../src/frameworks/kubernetes/api/routes.ts";
import type { KubernetesClusters } from "../../../src/frameworks/kubernetes/api/types.ts";
import { parseCreateRequest } from "../../../src/frameworks/kubernetes/api/validate.ts";
import { resolvePlatform } from "../../../src/frameworks/sdk/default-platform.ts";
import { mountAccessLogRoutes } from "../../../src/frameworks/services/api/access-log-route.ts";
import { createServicesApi } from "../../../src/frameworks/services/api/server.ts";
import type { Release } from "../../../src/frameworks/services/core/applications/model.ts";
import { defaultSettings } from "../../../src/frameworks/services/definitions/index.ts";
import type { Deployment, Instance } from "../../../src/frameworks/services/model.ts";
import { Gate } from "../../../src/frameworks/shared/auth/gate.ts";
import { createMasterAuthorizer } from "../../../src/frameworks/shared/auth/master-authorizer.ts";
import { mountMetricsRoutes } from "../../../src/frameworks/shared/metrics/routes.ts";
import { nodeClock as clock } from "../../../src/host/node/clock.ts";
import { requestCertificate } from "../../../src/http/ca.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { silentLogger as logger } from "../../../src/kernel/ports.ts";
import { ok } from "../../../src/kernel/result.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { JobsWorld } from "../frameworks/jobs/world.ts";
import {
  app,
  FakeLeadership,
  FakeServices,
  pod,
  running,
  stateOf,
  VERSION,
} from "../frameworks/services/api/fake-services.ts";
import { startMaster } from "./master.ts";
import { type Server, send, VARIABLE_VALUE, whileAdvancing } from "./server.ts";

export const ENGINE_ROUTES = [
  ...systemRoutes({ version: "0.1.0", hostname: "host" }),
  ...buildRoutes({ buildKit: "", buildah: "", prefersBuildah: false }),
  ...engineRoutes,
];

/** Allows a Kubernetes, so that only the rights decide. */
const POLICY: WorkloadPolicy = {
  ...DEFAULT_WORKLOAD_POLICY,
  root: "all",
  privileged: true,
  plainProcesses: true,
  hostNetwork: true,
  hostMounts: ["/"],
};
const namespaces = {
  current: { policies: new Map(["shop", "bank"].map((name) => [name, POLICY])), hasClusterNetwork: true },
  refresh: async () => undefined,
};

async function startAuthorizer() {
  const master = await startMaster();
  const authorizer = createMasterAuthorizer(resolvePlatform(), [master.address()]);
  return {
    users: master.users,
    authorizer,
    access: { gate: new Gate(authorizer, clock), namespaces, clock },
  };
}

const [WEB, POD] = [running("/shop/web", 1), running("/shop/pod", 2, "one")];
const RETAINED: Instance = {
  ...running("/shop/old", 3),
  goal: "Stopped",
  place: {
    agentId: "a",
    host: "a",
    attributes: [],
    volumes: [{ containerPath: "data", persistenceId: "p" } as never],
  },
};
const DEPLOYMENT: Deployment = {
  id: "deployment",
  version: VERSION,
  steps: [[{ action: "StopApplication", specId: "/shop/gone" }]],
  step: 0,
  startedAt: 0,
  before: new Map([["/shop/gone", undefined]]),
  after: new Map([["/shop/gone", undefined]]),
};
const RELEASE: Release = {
  application: "/shop",
  number: 1,
  kind: "apply",
  version: VERSION,
  services: { "/shop/web": VERSION },
  before: {},
  jobs: [],
  removedJobs: [],
  outcome: "finished",
};
const ENV = { PASSWORD: VARIABLE_VALUE };
const SERVICES = stateOf(
  [app("/shop/web", { role: "shop", env: ENV }), { ...pod("/shop/pod"), role: "shop", environment: ENV }],
  [WEB, POD, RETAINED],
  { deployments: new Map([["deployment", DEPLOYMENT]]), applications: new Map([["/shop", [RELEASE]]]) },
);
const RUN = { cmd: "true", cpus: 0.1, mem: 32, disk: 0, env: ENV };
const SCHEDULE = { id: "daily", cron: "0 0 1 1 *" };
const VALUES = {
  VERSION,
  RUN,
  SCHEDULE,
  INSTANCE: WEB.id,
  TASK: WEB.tasks._app?.id,
  POD_INSTANCE: POD.id,
  CONTAINERS: [{ name: "one", resources: { cpus: 0.1, mem: 32 }, exec: { command: { shell: "true" } } }],
};

const KUBERNETES: KubernetesClusters = {
  specs: async () => [
    parseCreateRequest({ name: "kube", namespace: "shop" }, [], 0),
    parseCreateRequest({ name: "global" }, [], 0),
  ],
  statusOf: () => ({}) as never,
  create: async () => undefined,
  update: async () => undefined,
  delete: async () => undefined,
  kubeconfig: async () => ok({} as never),
};

export async function startServices(): Promise<Server> {
  const { users, authorizer, access } = await startAuthorizer();
  const [leadership, secretStore] = [new FakeLeadership({}), new MemoryStore()];
  let world = new JobsWorld();
  const docker = new DockerApi({
    ...access,
    routes: [],
    store: new MemoryStore(),
    logger,
    engine: () => undefined,
    otherLeader: () => undefined,
    hosts: () => ["127.0.0.1"],
  });
  await docker.listen("127.0.0.1", { port: 0 });
  const api = createServicesApi({
    leadership,
    settings: { ...defaultSettings, features: new Set(["secrets"]) },
    serverInfo: { version: "0.1.0", masters: [] },
    clock,
    logger,
    authorizer,
    namespaces,
    secretStore,
    ingress: {
      isProxyKey: () => false,
      recordPoll: () => undefined,
      request: async () => ({ status: 202 }),
    } as never,
    otherRoutes: [
      ...mountJobRoutes(() => world.jobs),
      ...mountKubernetesRoutes(() => KUBERNETES, clock),
      ...mountDockerRoutes(docker),
      ...mountAccessLogRoutes(
        { services: () => leadership.now().services, sandboxes: async () => [], agents: undefined as never },
        clock,
      ),
      ...mountMetricsRoutes({ isLeader: () => true, workloads: () => ({}), agents: async () => [] }, clock),
    ],
  });
  onTestFinished(async () => {
    docker.close();
    await api.close();
  });
  const { port } = await api.listen("127.0.0.1", 0);
  const advance = () => world.advance(0.02);

  async function create(method: "POST" | "PUT", path: string, body: object): Promise<void> {
    const reply = await whileAdvancing(api.request({ rights: null, method, path, body }), advance);
    assert(reply.status < 300, `${path}: ${JSON.stringify(reply)}`);
  }
  async function populate(): Promise<void> {
    const services = new FakeServices(SERVICES);
    services.cancelDeployment = async () =>
      ok({ deploymentId: "rollback", version: VERSION, desired: SERVICES.desired });
    const jobs = () => world.jobs && releasedJobs(world.jobs);
    Object.assign(services, {
      releases: {
        jobs,
        hasVolume: async () => false,
        isSupported: async () => true,
        secretVersion: () => undefined,
      },
    });
    leadership.leader = { services, address: `127.0.0.1:${port}` };
    world = new JobsWorld({ agents: 0 });
    await create("PUT", "/v2/secrets/shop/password", { value: "x" });
    await create("POST", "/v1/jobs", { id: "shop.report", run: RUN, schedules: [SCHEDULE] });
    await create("POST", "/v1/jobs", { id: "shop.busy", run: RUN });
    await create("POST", "/v1/jobs/shop.busy/runs", {});
  }
  await populate();
  const CSR = JSON.stringify((await requestCertificate("docker")).request);
  let mayHaveChanged = false;
  return {
    async send(user, row) {
      const [RUN_ID] = world.jobs?.state().runs.keys() ?? [];
      const sent = send(row, { port, authorization: users[user], values: { ...VALUES, CSR, RUN_ID } });
      const isRead = row.route.startsWith("GET");
      const response = await (isRead ? sent : whileAdvancing(sent, advance));
      mayHaveChanged = response.status < 300 && !isRead;
      return response;
    },
    reset: async () => (mayHaveChanged ? await populate() : undefined),
  };
}

/** Each user gets a port that stands for its certificate. The server authorizes a request before its handler. */
export async function startDocker(): Promise<Server> {
  const { users, access } = await startAuthorizer();
  const routes = ENGINE_ROUTES.map((route) => ({ ...route, handle: () => ({ status: 200 }) }));
  const server = new EngineServer({ routes, clock, logger });
  const engine = { checkRoom: () => undefined } as unknown as Engine;
  const ports = new Map<string, number>();
  async function listenFor(user: string): Promise<number> {
    const authorization = users[user];
    const grant = {
      namespace: "shop",
      credential: authorization ? { authorization } : {},
      expiresAt: Infinity,
    };
    const listener = createServer((socket) =>
      server.serve(socket, {
        engine: () => engine,
        authorize: (needed) => authorize(access, { grant, address: null }, needed),
      }),
    );
    onTestFinished(() => void listener.close());
    await once(listener.listen(0, "127.0.0.1"), "listening");
    return (listener.address() as AddressInfo).port;
  }
  return {
    async send(user, row) {
      const port = ports.get(user) ?? (await listenFor(user));
      ports.set(user, port);
      return await send(row, { port, authorization: undefined });
    },
    reset: async () => undefined,
  };
}
