// One turn as the active process: what the store holds becomes the core's state, the framework subscribes, and health checks are
// made, until another process has the lease or the turn ends by itself.
import type { Clock, Random, Tracer } from "../../../kernel/ports.ts";
import type { FrameworkError, KeyStore } from "../../sdk/index.ts";
import type { Ask } from "../checks/ask.ts";
import { Checker } from "../checks/checker.ts";
import type { CorePorts, RunningServices } from "../core/ports.ts";
import { startServices } from "../core/start.ts";
import { readEntries } from "../keeper/entries.ts";
import { newKeeper } from "../keeper/keeper.ts";
import { LEASE_KEY } from "../keeper/lease.ts";
import type { Secrets } from "../keeper/secrets.ts";
import type { ServicesState } from "../model.ts";
import type { PlaceInstance } from "../parts.ts";
import { Scheduler, type SchedulerOptions } from "./scheduler.ts";

const ANY_ROLE = "*";

export interface TurnParts {
  readonly store: KeyStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly tracer: Tracer;
  readonly place: PlaceInstance;
  readonly secrets: Pick<Secrets, "find" | "known">;
  /** For health and readiness checks. */
  readonly ask: Ask;
  readonly framework: SchedulerOptions["framework"];
  /** As whom the masters know this process; undefined where they ask nobody. */
  readonly ownName: () => Promise<string | undefined>;
}

export class Turn {
  readonly services: RunningServices;
  readonly #scheduler: Scheduler;
  readonly #checker: Checker;

  /** @param onEnd it cannot go on; told once at most @throws Error if the store cannot be read */
  static async begin(
    parts: TurnParts,
    leaseVersion: number,
    onEnd: (reason: unknown) => void,
  ): Promise<Turn> {
    const [{ entries }, principal] = await Promise.all([parts.store.list(), parts.ownName()]);
    await parts.secrets.known;
    const write = newKeeper(parts.store, leaseVersion);
    const keep: CorePorts["keep"] = async (kept, onBehalfOf) => {
      try {
        await write(kept, onBehalfOf);
      } catch (error) {
        onEnd(error);
        throw error;
      }
    };
    const onRefused = (error: FrameworkError): void => {
      // The next turn is another framework's.
      const change = { expect: { [LEASE_KEY]: leaseVersion }, delete: ["framework"] };
      if (isForgotten(error)) parts.store.change(change).then(() => onEnd(error), onEnd);
      else onEnd(error);
    };
    return new Turn(parts, { keep, onRefused, principal, kept: readEntries(entries) });
  }

  private constructor(
    parts: TurnParts,
    own: {
      readonly keep: CorePorts["keep"];
      readonly onRefused: SchedulerOptions["onRefused"];
      readonly principal: string | undefined;
      readonly kept: ReturnType<typeof readEntries>;
    },
  ) {
    const { clock, random, place, tracer, framework } = parts;
    const ports: CorePorts = {
      clock,
      random,
      place,
      keep: own.keep,
      secret: parts.secrets.find,
      send: (action) => this.#scheduler.send(action),
      ...(own.principal === undefined ? {} : { principal: own.principal }),
    };
    this.services = startServices(ports, own.kept);
    const state = this.services.state();
    this.#scheduler = new Scheduler({
      framework,
      frameworkId: state.frameworkId,
      roles: rolesOf(state),
      tracer,
      take: (input) => this.services.take(input),
      onRefused: own.onRefused,
    });
    const { services } = this;
    this.#checker = new Checker({
      services,
      clock,
      random,
      ask: parts.ask,
      logger: tracer,
      tell: (result) => void services.take(result).catch(() => undefined),
    });
    this.#scheduler.start();
  }

  /** Its tasks run on. */
  async end(): Promise<void> {
    this.#checker.stop();
    this.services.stop();
    await this.#scheduler.stop();
  }
}

/** An operator has ended the framework with all its tasks, or it was away for too long. */
function isForgotten({ message }: FrameworkError): boolean {
  return message.includes("has been removed");
}

function rolesOf({ wanted }: ServicesState): readonly string[] {
  const roles = [...wanted.specs.values()].map(({ definition }) => definition.role);
  return [...new Set([ANY_ROLE, ...roles])];
}
