// A user of the Docker framework: creates, starts, stops, replaces and removes containers, as Compose does.
import { createContainer } from "../../../src/frameworks/docker/containers/create.ts";
import type { Tracked } from "../../../src/frameworks/docker/core/model.ts";
import type { Engine } from "../../../src/frameworks/docker/engine.ts";
import { DOCKER_STORE } from "../../../src/frameworks/docker/framework.ts";
import type { Caller } from "../../../src/frameworks/docker/http/caller.ts";
import { pick } from "../../../src/kernel/random.ts";
import type { MixedMachine } from "../../worlds/mixed/machine.ts";
import { CPUS, environmentOf, type Goal, LAB, markerOf, SHOP, type UserObject, VOLUME } from "./objects.ts";
import { User } from "./user.ts";

const IMAGE = { id: "sha256:1", reference: "tool", platform: "linux/amd64", config: {} };

export class ContainersUser extends User<Engine> {
  readonly store = DOCKER_STORE;
  protected readonly prefix = "container/";
  protected readonly objects: readonly UserObject[] = [
    { kind: "container", namespace: SHOP, name: "tool", hasVolume: true },
    { kind: "container", namespace: SHOP, name: "cache", hasVolume: false },
    { kind: "container", namespace: LAB, name: "tool", hasVolume: false },
    { kind: "container", namespace: "", name: "tool", hasVolume: true },
  ];

  protected coreOf({ docker }: MixedMachine): Engine | undefined {
    return docker;
  }

  protected drawCount(): number {
    return pick(this.options.random, [0, 1, 1, 1]);
  }

  protected async apply(engine: Engine, object: UserObject, goal: Goal): Promise<void> {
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
    const isCurrent = goal !== null && found?.definition.config.Cmd?.[0] === markerOf(object, goal.release);
    if (found !== undefined && !isCurrent)
      await containers.remove(caller, found.id, { force: true, volumes: false });
    if (goal === null) return;
    const { id } =
      isCurrent && found !== undefined
        ? found
        : (await createContainer(engine, caller, requestOf(object, goal.release), { name, image: IMAGE }))
            .container;
    // An earlier stop stays in effect after a timeout, and a start has no effect until then.
    const isStopping = (containers.get(id) as Tracked | undefined)?.task?.stop !== undefined;
    if (goal.count === 0 || isStopping) await containers.stop(caller, id, { seconds: 1 });
    if (goal.count === 0) return;
    // The namespace's limit may be reached.
    if (namespace === LAB) await containers.start(caller, id).catch(() => undefined);
    else await containers.start(caller, id);
  }
}

function requestOf(object: UserObject, release: number): object {
  return {
    Image: IMAGE.reference,
    Cmd: [markerOf(object, release)],
    Env: Object.entries(environmentOf(object, release, Infinity)).map((entry) => entry.join("=")),
    HostConfig: {
      NanoCpus: CPUS * 1e9,
      RestartPolicy: { Name: "always" },
      Binds: object.hasVolume ? [`${VOLUME.name}:${VOLUME.containerPath}`] : [],
    },
  };
}
