// Starts each framework's real core with one definition.
import { customFramework } from "../../../../src/frameworks/custom/framework.ts";
import { checkResources } from "../../../../src/frameworks/custom/slots.ts";
import type { Core, Slot, WaitingTasks, WorkloadSpec } from "../../../../src/frameworks/custom/types.ts";
import { usesOf } from "../../../../src/frameworks/custom/uses.ts";
import { DockerCore } from "../../../../src/frameworks/docker/core/core.ts";
import { createContainer, startContainer } from "../../../../src/frameworks/docker/core/operations.ts";
import { parseStore } from "../../../../src/frameworks/docker/core/store-entries.ts";
import { taskBuilder } from "../../../../src/frameworks/docker/lifecycle/task-builder.ts";
import { confinedRunSpec } from "../../../../src/frameworks/jobs/definitions/namespaces.ts";
import { parseJob } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import { jobsFramework } from "../../../../src/frameworks/jobs/framework.ts";
import type { Term } from "../../../../src/frameworks/runtime/runner.ts";
import { Framework, runTasks, Store, taskInfo } from "../../../../src/frameworks/sdk/index.ts";
import { createApp, createPod } from "../../../../src/frameworks/services/definitions/index.ts";
import { servicesFramework } from "../../../../src/frameworks/services/framework.ts";
import { placeInstance } from "../../../../src/frameworks/services/placement/place-instance.ts";
import type { Namespaces } from "../../../../src/frameworks/shared/definitions/namespaces.ts";
import { configuredResources } from "../../../../src/host/config/agent-resources.ts";
import { Requests } from "../../frameworks/services/definitions/samples.ts";
import { FRAMEWORK_ID } from "../../frameworks/support/scripted-agent.ts";
import { connect, type Subject, settingsOf } from "./connect.ts";
import type { Definitions } from "./definitions.ts";
import { EXAMPLES } from "./examples.ts";
import { kubernetesCluster, kubernetesPod } from "./kubernetes.ts";
import type { Trial } from "./trial.ts";

const noop = () => undefined;
const TERM: Term = { leaseVersion: 1, fail: noop, orphans: () => [], adoptOrphans: async () => undefined };
const SERVICE_SETTINGS = {
  features: new Set(["external_volumes", "gpu_resources", "secrets"] as const),
  defaultNetworkName: "cluster",
};

function optionsOf(trial: Trial) {
  const ready = Promise.resolve();
  const watch = (listener: (namespaces: Namespaces) => void) => {
    listener(trial.namespaces);
    return noop;
  };
  return {
    store: new Store(settingsOf(trial)),
    scheduler: settingsOf(trial),
    secrets: {
      ready,
      versionOf: () => undefined,
      find: () => ({ type: "VALUE", value: { data: Buffer.from("secret") } }) as const,
    },
    namespaces: { ready, current: trial.namespaces, watch },
  };
}

function service(create: typeof createPod, examples: readonly unknown[]): Subject<unknown> {
  return {
    examples,
    isValid(definition) {
      const requests = new Requests(SERVICE_SETTINGS);
      // Two persistent volumes at one path pass validation, but get the same id, and the master refuses their task.
      const paths =
        (definition as Definitions["app"]).container?.volumes?.map((each) => each.containerPath) ?? [];
      return (
        new Set(paths).size === paths.length &&
        requests.apply(create(definition, requests.settings)) === undefined
      );
    },
    // Demand cannot describe a PATH or MOUNT disk.
    statesDemand: (definition) => !/"type":"(path|mount)"/.test(JSON.stringify(definition)),
    async start(trial, definition) {
      const framework = servicesFramework({
        ...optionsOf(trial),
        logger: trial.logger,
        place: placeInstance,
        probeTask: () => new Promise(noop),
        admission: { check: () => new Promise(noop), probe: () => new Promise(noop) },
        fetchPrincipal: async () => undefined,
        fetchAgents: async () => [],
        fetchUsage: () => new Promise(noop),
      });
      const { core } = await connect(trial, (ports) => framework.recover([], ports, TERM), true);
      const edit = create(
        definition,
        new Requests({ ...SERVICE_SETTINGS, namespaces: trial.namespaces }).settings,
      );
      if (edit.ok) void core.change(edit.value.change, { force: true });
    },
  };
}

const job: Subject<Definitions["job"]> = {
  examples: EXAMPLES.job,
  isValid: (run) => parseJob({ id: "team.work", run }).ok,
  async start(trial, run) {
    const { core } = await connect(trial, (ports) =>
      jobsFramework(optionsOf(trial)).recover([], ports, TERM),
    );
    const definition = parseJob({ id: trial.cluster.role === "*" ? "work" : "team.work", run });
    if (!definition.ok) return;
    const { id } = definition.value;
    const confined = {
      ...definition.value,
      run: confinedRunSpec(id, definition.value.run, trial.namespaces),
    };
    void core.define(confined, "upsert").then(() => core.start(id));
  },
};

const container: Subject<Definitions["container"]> = {
  examples: EXAMPLES.container,
  isValid: () => true,
  async start(trial, { networks = ["bridge"], ...definition }) {
    const { core } = await connect(trial, (ports) => {
      const docker = new DockerCore({ ...ports, builder: taskBuilder, notify: noop }, parseStore([]));
      return {
        core: docker,
        roles: docker.state.offerControl.roles,
        handle: docker.handle.bind(docker),
        needsVolumes: () => docker.needsVolumes(),
        demand: docker.demand.bind(docker),
        budgets: () => docker.budgets(),
        stop: noop,
      };
    });
    const [id, namespace] = ["c".repeat(64), trial.cluster.hasNamespace ? "team" : ""];
    const endpoints = [...new Set(networks)].map((name) => ({
      networkId: name,
      name,
      taskNetwork: name,
      settings: {},
    }));
    void core.run((step) =>
      createContainer(step, { id, namespace, name: "web", createdBy: null, definition, endpoints }),
    );
    void core.request(id, (step, created) => startContainer(step, created, []));
  },
};

const ANY_ID = { value: "a" };
const ANY_OFFER = {
  id: ANY_ID,
  framework_id: ANY_ID,
  agent_id: ANY_ID,
  hostname: "a",
  resources: configuredResources("ports:[1-40000]"),
};

const task: Subject<Definitions["task"]> = {
  examples: EXAMPLES.task,
  isValid: (request) => taskInfo("a", request, ANY_OFFER) !== undefined,
  async start(trial, request) {
    const framework = new Framework({
      ...settingsOf(trial),
      frameworkId: FRAMEWORK_ID,
      roles: [trial.cluster.role],
    });
    await framework.start();
    void runTasks(framework, [request], { onWaiting: noop });
  },
};

/** Takes a slot wherever it gets one, and states the rest as demand. */
function customCore(waiting: WaitingTasks): Core<WorkloadSpec, unknown> {
  const { gang = false, namedVolumes = [], timeLimitSeconds } = waiting;
  return {
    name: "custom",
    kind: "work",
    parse: () => ({}),
    uses: () => ({ volumes: namedVolumes.map(({ name }) => name) }),
    decide({ tasks }, { agents }) {
      const missing = waiting.count - tasks.length;
      const slots: Slot[] = [];
      for (const agent of agents)
        while (slots.length < missing) {
          const slot = agent.take(waiting);
          if (slot === undefined) break;
          slots.push(slot);
        }
      const common = {
        command: "work",
        image: "busybox",
        gang,
        ...(timeLimitSeconds && { timeLimitSeconds }),
      };
      const launch = (gang && slots.length < missing ? [] : slots).map((slot, at) => ({
        ...common,
        slot,
        index: tasks.length + at,
      }));
      const count = missing - launch.length;
      return { launch, ...(count > 0 && { demand: { ...waiting, count } }) };
    },
  };
}

const custom: Subject<WaitingTasks> = {
  examples: EXAMPLES.custom,
  isValid(waiting) {
    checkResources(waiting);
    return usesOf(customCore(waiting), "/work", {}) !== undefined;
  },
  async start(trial, waiting) {
    const framework = customFramework({
      ...optionsOf(trial),
      core: customCore(waiting),
      onError: noop,
      denialOf: async () => undefined,
    });
    const { core } = await connect(trial, (ports) => framework.recover([], ports, TERM));
    void core.put(trial.cluster.role === "*" ? "/work" : "/team/work", {});
  },
};

export const SUBJECTS: Readonly<Record<keyof Definitions, Subject<unknown>>> = {
  app: service(createApp, EXAMPLES.app),
  pod: service(createPod, EXAMPLES.pod),
  job,
  container,
  task,
  custom,
  kubernetesPod,
  kubernetesCluster,
};
