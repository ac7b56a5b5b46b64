// Connects a core to a trial's master with the runtime's scheduler.
import type { RunningCore, RuntimePorts } from "../../../../src/frameworks/runtime/core.ts";
import { Scheduler } from "../../../../src/frameworks/runtime/scheduler.ts";
import { steadyClock } from "../../../../src/frameworks/runtime/steady-time.ts";
import { pushAll } from "../../../../src/kernel/lists.ts";
import { FRAMEWORK_ID } from "../../frameworks/support/scripted-agent.ts";
import type { Trial } from "./trial.ts";

export interface Subject<Definition> {
  /** Valid definitions to start from. */
  readonly examples: readonly unknown[];
  /** May throw instead of returning false. */
  isValid(definition: Definition): boolean;
  /** Default: true. */
  statesDemand?(definition: Definition): boolean;
  /** Starts the framework, and submits the definition. */
  start(trial: Trial, definition: Definition): Promise<void>;
}

export function accepts(subject: Subject<unknown>, definition: unknown): boolean {
  try {
    return subject.isValid(definition);
  } catch {
    return false;
  }
}

export function settingsOf({ platform }: Trial) {
  return { masters: ["m1:5050"], name: "test", gpus: true, platform };
}

export async function connect<Core extends RunningCore & { readonly roles: readonly string[] }>(
  trial: Trial,
  start: (ports: RuntimePorts<unknown>) => Core | Promise<Core>,
  regionAware = false,
): Promise<Core> {
  let scheduler: Scheduler | undefined;
  const core = await start({
    clock: steadyClock(trial.clock),
    random: trial.random,
    persist: async (groups) => pushAll(trial.persisted, groups.flat()),
    send: (action) => scheduler?.send(action),
    refreshDemand: () => scheduler?.refreshDemand(),
  });
  const fail = (error: unknown) => void Promise.reject(error);
  scheduler = new Scheduler({
    settings: { ...settingsOf(trial), regionAware },
    frameworkId: FRAMEWORK_ID,
    roles: core.roles,
    core: withOfferFields(core, trial),
    logger: trial.logger,
    onFatal: fail,
    onException: fail,
  });
  scheduler.start();
  return core;
}

/** A gang launches only from offers that name it. `takes_run_options` comes from the agents' sessions, which a trial lacks. */
function withOfferFields(core: RunningCore, { mode }: Trial): RunningCore {
  return {
    ...core,
    handle(input) {
      if (input.kind !== "offers") return core.handle(input);
      const { id, namedVolumes = [] } = (mode === "offers" && core.demand?.().find(({ gang }) => gang)) || {};
      const offers = input.offers.map((offer, at) => {
        // A gang with a volume gets one agent.
        const isForGang = id !== undefined && (at === 0 || namedVolumes.length === 0);
        return { ...offer, takes_run_options: true, ...(isForGang && { demand_id: id }) };
      });
      return core.handle({ ...input, offers });
    },
  };
}
