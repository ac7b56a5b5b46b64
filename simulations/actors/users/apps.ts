// A user of the services framework: creates, scales, updates and removes apps.

import { remove } from "../../../src/frameworks/services/definitions/index.ts";
import type { Services } from "../../../src/frameworks/services/interfaces.ts";
import { SERVICES_STORE } from "../../../src/frameworks/shared/tasks/secrets.ts";
import { chance, pick } from "../../../src/kernel/random.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { FrameworksMachine } from "../../processes/frameworks-machine.ts";
import {
  environmentOf,
  FIXED_PORT,
  type Goal,
  GRACE_SECONDS,
  LAB,
  minimumOf,
  nameOf,
  objectOf,
  SHOP,
  type UserObject,
  VOLUME,
  type Waiting,
  type Work,
} from "./objects.ts";
import { networksOf } from "./placement.ts";
import { putApp } from "./put-app.ts";
import { checkValid, type Response, User, type UserOptions } from "./user.ts";

const START_FIRST = { minimumHealthCapacity: 1, maximumOverCapacity: 1 };
const STOP_FIRST = { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 };
const STRATEGIES = [
  START_FIRST,
  START_FIRST,
  STOP_FIRST,
  { minimumHealthCapacity: 0.5, maximumOverCapacity: 1 },
  { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
];

export class AppsUser extends User<Services> {
  readonly store = SERVICES_STORE;
  protected readonly prefix = "spec/";

  constructor(options: UserOptions) {
    const { volumes, nestedRoles } = options.has;
    super(options, [
      objectOf("app", LAB, "db", volumes),
      objectOf("app", nestedRoles ? `${SHOP}/front` : SHOP, "web"),
      objectOf("app", SHOP, "db", volumes),
      objectOf("app", "*", "web"),
    ]);
  }

  waiting(): readonly Waiting[] {
    return [...this.acknowledged.values()].flatMap((goal) => {
      if (goal === null) return [];
      const { work, count } = goal;
      const tasks = this.options.view.tasksOf(work);
      if (tasks.filter((task) => task.work === work).length >= count) return [];
      const stopsFirst = tasks.length === 1 && count === 1 && minimumOf(goal) === 0;
      return { work, together: 1, replaces: stopsFirst ? tasks[0]?.id : undefined };
    });
  }

  rebalance(): void {
    this.core?.rebalance([...this.goals.keys()].map(nameOf), { dryRun: false }).catch(() => undefined);
  }

  override whyNotDone(running: readonly SimContainer[]): string | null {
    const wanted = [...this.goals.values()].reduce((sum, goal) => sum + (goal?.count ?? 0), 0);
    const { length: stored } = this.stored("instance/");
    const isExact = stored === wanted || this.waiting().length > 0;
    return super.whyNotDone(running) ?? (isExact ? null : `the store has ${stored} instances, not ${wanted}`);
  }

  protected coreOf({ services }: FrameworksMachine): Services | undefined {
    return services;
  }

  protected drawFields({ hasVolume }: UserObject): Partial<Work> {
    return { upgradeStrategy: hasVolume ? STOP_FIRST : pick(this.options.random, STRATEGIES) };
  }

  protected drawCount({ hasVolume }: Work): number {
    return pick(this.options.random, hasVolume ? [1, 1, 1, 1, 2] : [1, 2, 2, 3, 4]);
  }

  protected async apply(services: Services, object: UserObject, goal: Goal): Promise<Response> {
    const id = nameOf(object);
    if (goal === null) {
      // The only possible refusal is that the app does not exist.
      await services.change(remove("app", id).change, { force: true });
      return "acknowledged";
    }
    const { random, view, machines } = this.options;
    const machine = machines.find((each) => each.services === services);
    if (!machine?.ports?.namespaces.current.policies.has(LAB))
      throw new Error("the process has not seen the namespaces yet");
    const changed = await putApp(machine, id, definitionOf(goal), chance(random, 3 / 4));
    if (changed.ok) return "acknowledged";
    const { error } = changed;
    if (error.kind === "locked" || error.status === 503) throw new Error(error.kind);
    // The check before a stop names no fields.
    checkValid(!("details" in error.body), "an app is invalid", () => ({ id, error }));
    this.options.trace.line("user", `${id} is refused`, () => error);
    view.note("an update is refused");
    return "refused";
  }

  protected override whyNotReached(object: UserObject, running: readonly SimContainer[], mayWait: boolean) {
    if (super.whyNotReached(object, running, false) !== null)
      return super.whyNotReached(object, running, mayWait);
    const isDeploying = this.stored("deployment/").some(({ value }) => value.includes(`"${nameOf(object)}"`));
    return isDeploying ? "has a deployment" : null;
  }
}

function definitionOf({ work, count }: NonNullable<Goal>): object {
  const { cpus, mem, gpus = 0, role, priority = 0, constraints = [], upgradeStrategy, hostPort } = work;
  const portMappings = hostPort
    ? [{ containerPort: 80, hostPort: hostPort === "fixed" ? FIXED_PORT : 0 }]
    : [];
  return {
    ...{ cpus, mem, gpus, role, priority, constraints, upgradeStrategy },
    ...(work.avoidsReservations && { acceptedResourceRoles: ["*"] }),
    cmd: "simulated",
    instances: count,
    env: environmentOf(work),
    networks: networksOf(work),
    container: {
      type: "MESOS",
      docker: { image: "app" },
      portMappings,
      volumes: work.hasVolume ? [VOLUME] : [],
    },
    taskKillGracePeriodSeconds: GRACE_SECONDS,
    // A restart would otherwise make the framework wait for minutes.
    maxLaunchDelaySeconds: 5,
  };
}
