// A user of the Docker framework: creates, starts, stops, replaces and removes containers, as Compose does.
import { createContainer } from "../../../src/frameworks/docker/containers/create.ts";
import type { Tracked } from "../../../src/frameworks/docker/core/model.ts";
import type { Engine } from "../../../src/frameworks/docker/engine.ts";
import { DOCKER_STORE } from "../../../src/frameworks/docker/framework.ts";
import type { Caller } from "../../../src/frameworks/docker/http/caller.ts";
import { pick } from "../../../src/kernel/random.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { FrameworksMachine } from "../../processes/frameworks-machine.ts";
import {
  environmentOf,
  type Goal,
  LAB,
  markerOf,
  objectOf,
  SHOP,
  type UserObject,
  VOLUME,
  type Waiting,
  type Work,
} from "./objects.ts";
import { type Response, User, type UserOptions } from "./user.ts";

const IMAGE = { id: "sha256:1", reference: "tool", platform: "linux/amd64", config: {} };

export class ContainersUser extends User<Engine> {
  readonly store = DOCKER_STORE;
  protected readonly prefix = "container/";

  constructor(options: UserOptions) {
    const { volumes } = options.has;
    super(options, [
      objectOf("container", SHOP, "tool", volumes),
      objectOf("container", LAB, "tool"),
      objectOf("container", "*", "tool", volumes),
    ]);
  }

  /** A container stays on the agent that has its writable layer. */
  waiting(): readonly Waiting[] {
    const { view } = this.options;
    return [...this.goals.values()].flatMap((goal) =>
      goal?.count === 1 && view.tasksOf(goal.work).length === 0
        ? { work: goal.work, together: 1, hostname: view.lastHostOf(goal.work) }
        : [],
    );
  }

  /** Docker acknowledges a start only when the container runs. */
  protected override whyNotReached(object: UserObject, running: readonly SimContainer[], mayWait: boolean) {
    const isWaiting = this.waiting().some(({ work }) => work === this.goals.get(object)?.work);
    return mayWait && isWaiting ? null : super.whyNotReached(object, running, mayWait);
  }

  /** Docker's default network is a part of the cluster network. */
  protected drawFields(): Partial<Work> {
    return { usesClusterNetwork: true };
  }

  protected coreOf({ docker }: FrameworksMachine): Engine | undefined {
    return docker;
  }

  protected drawCount(): number {
    return pick(this.options.random, [0, 1, 1, 1]);
  }

  protected async apply(engine: Engine, object: UserObject, goal: Goal): Promise<Response> {
    const { namespace, name } = object;
    const { containers } = engine;
    const caller: Caller = {
      namespace,
      principal: null,
      rights: null,
      isRedacted: false,
      address: "192.0.2.99",
    };
    const found = containers.list(namespace).find((each) => each.name === name);
    const isCurrent = goal !== null && found?.definition.config.Cmd?.[0] === markerOf(goal.work);
    if (found !== undefined && !isCurrent)
      await containers.remove(caller, found.id, { force: true, volumes: false });
    if (goal === null) return "acknowledged";
    const { id } =
      isCurrent && found !== undefined
        ? found
        : (await createContainer(engine, caller, requestOf(goal.work), { name, image: IMAGE })).container;
    // An earlier stop stays in effect after a timeout, and a start has no effect until then.
    const isStopping = (containers.get(id) as Tracked | undefined)?.task?.stop !== undefined;
    if (goal.count === 0 || isStopping) await containers.stop(caller, id, { seconds: 1 });
    if (goal.count > 0) await containers.start(caller, id);
    return "acknowledged";
  }
}

function requestOf(work: Work): object {
  return {
    Image: IMAGE.reference,
    Cmd: [markerOf(work)],
    Env: Object.entries(environmentOf(work)).map((entry) => entry.join("=")),
    HostConfig: {
      NanoCpus: work.cpus * 1e9,
      Memory: work.mem * 2 ** 20,
      DeviceRequests: work.gpus ? [{ Count: work.gpus, Capabilities: [["gpu"]] }] : [],
      RestartPolicy: { Name: "always" },
      Binds: work.hasVolume ? [`${VOLUME.name}:${VOLUME.containerPath}`] : [],
    },
  };
}
