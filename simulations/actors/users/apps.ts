// A user of the services framework: creates, scales, upgrades and removes apps.
import { changeApp, defaultSettings, remove } from "../../../src/frameworks/services/definitions/index.ts";
import type { Services } from "../../../src/frameworks/services/interfaces.ts";
import { pick } from "../../../src/kernel/random.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { MixedMachine } from "../../worlds/mixed/machine.ts";
import { STORE_NAME } from "../../worlds/services/machine.ts";
import { CPUS, environmentOf, type Goal, LAB, SHOP, type UserObject, VOLUME } from "./objects.ts";
import { User } from "./user.ts";

const NO_HISTORY = { spec: () => undefined, desiredState: () => undefined };

export class AppsUser extends User<Services> {
  readonly store = STORE_NAME;
  protected readonly prefix = "spec/";
  protected readonly objects: readonly UserObject[] = [
    { kind: "app", namespace: LAB, name: "web", hasVolume: true },
    { kind: "app", namespace: SHOP, name: "web", hasVolume: false },
    { kind: "app", namespace: SHOP, name: "db", hasVolume: true },
    { kind: "app", namespace: "", name: "web", hasVolume: false },
  ];

  protected coreOf({ services }: MixedMachine): Services | undefined {
    return services;
  }

  protected drawCount({ namespace, hasVolume }: UserObject): number {
    return pick(this.options.random, namespace === LAB ? [2, 4, 5] : hasVolume ? [1] : [1, 2, 3]);
  }

  protected async apply(services: Services, object: UserObject, goal: Goal): Promise<void> {
    const id = pathOf(object);
    if (goal === null) {
      // The only possible refusal is that the app does not exist.
      await services.change(remove("app", id).change, { force: true });
      return;
    }
    const definition = {
      cmd: "simulated",
      cpus: CPUS,
      mem: 32,
      instances: goal.count,
      role: object.namespace || "*",
      env: environmentOf(object, goal.release, Infinity),
      networks: [{ mode: "container/bridge" }],
      container: { docker: { image: "app" }, portMappings: [], volumes: object.hasVolume ? [VOLUME] : [] },
      // A restart would otherwise make the framework wait for minutes.
      maxLaunchDelaySeconds: 5,
    };
    const options = { partial: false, create: true, force: true };
    const edit = changeApp(id, definition, options, NO_HISTORY, defaultSettings);
    const changed = edit.ok ? await services.change(edit.value.change, options) : edit;
    if (!changed.ok) throw new Error(JSON.stringify(changed.error));
  }

  protected override whyNotReached(object: UserObject, running: readonly SimContainer[], mayWait: boolean) {
    const deployments = this.options.replica.stored(this.store, "deployment/");
    const isDeploying = deployments.some(({ value }) => value.includes(`"${pathOf(object)}"`));
    return (
      super.whyNotReached(object, running, mayWait) ?? (isDeploying && !mayWait ? "has a deployment" : null)
    );
  }
}

function pathOf({ namespace, name }: UserObject): string {
  return namespace === "" ? `/${name}` : `/${namespace}/${name}`;
}
