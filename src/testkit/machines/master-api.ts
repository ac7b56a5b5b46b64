// The API of a simulated master, without HTTP. Agent sessions use the production code; frameworks exchange frames.

import { Admission } from "../../api/admission/admission.ts";
import { AgentSessions } from "../../api/agents/sessions.ts";
import { ALLOW_ALL_GATE } from "../../api/auth/gate.ts";
import type { BackupScheduler } from "../../api/backups/scheduler.ts";
import type { VolumeBackupParts } from "../../api/backups/volume-backups.ts";
import type { BaseContext } from "../../api/base-context.ts";
import { DrainRunner } from "../../api/drains/runner.ts";
import { LeaderReports } from "../../api/leader-reports.ts";
import type { MemberId } from "../../kernel/ids.ts";
import type { EffectSink } from "../../master/types.ts";
import type { Effect } from "../../state/effects.ts";
import { createGpuHealth } from "./gpu-health.ts";
import { AGENT_PORT } from "./ports.ts";
import { SchedulerServer } from "./scheduler-server.ts";
import { PLAINTEXT, StoreServer } from "./store-server.ts";

export class SimMasterApi implements EffectSink {
  readonly admission: Admission;
  readonly agents: AgentSessions;
  readonly leaderReports: LeaderReports;
  readonly frameworks: SchedulerServer;
  readonly stores: StoreServer;
  readonly #backupScheduler: BackupScheduler | undefined;
  readonly #health: ReturnType<typeof createGpuHealth>;
  readonly #context: BaseContext;
  #drains: DrainRunner | undefined;
  #leading = false;

  constructor(
    deps: Pick<BaseContext, "master" | "clock" | "random" | "logger"> & { readonly name: string },
    backups: (context: BaseContext) => VolumeBackupParts | undefined,
  ) {
    const { name, ...ports } = deps;
    const advertised = { id: name, host: name, port: AGENT_PORT, version: "0.0.0" };
    this.admission = new Admission(ports, PLAINTEXT);
    const context: BaseContext = {
      ...ports,
      limits: { streamUnsentBytesMax: 1 << 24, requestBodyBytesMax: 1 << 23, operatorStreamsMax: 1 },
      admission: this.admission,
      flags: {},
      startedAt: deps.clock.wallMs(),
      isLeading: () => this.#leading,
      date: () => "",
      advertised: () => advertised,
      memberApiAddress: (id) => `${id}:${AGENT_PORT}`,
    };
    this.#context = context;
    const volumeBackups = backups(context);
    this.#backupScheduler = volumeBackups?.scheduler;
    this.#health = createGpuHealth(context);
    this.agents = new AgentSessions(
      {
        ...context,
        secrets: PLAINTEXT,
        ...(volumeBackups && { volumeBackups }),
      },
      this.#health,
    );
    this.frameworks = new SchedulerServer(context);
    this.leaderReports = new LeaderReports(context);
    this.stores = new StoreServer(context, this.leaderReports);
  }

  deliver(effect: Effect): void {
    if (effect.to === "framework") this.frameworks.deliver(effect.frameworkId, effect.event);
    else if (effect.to === "stream") this.frameworks.endStream(effect.streamId, effect.error);
    else if (effect.to === "watchers") this.stores.deliver(effect.storeId, effect.change);
    else if (effect.to === "agent") this.agents.deliverToAgent(effect.agentId, effect.message);
    else if (effect.to === "policy") this.agents.deliverPolicy(effect.namespace);
    else if (effect.to === "connection") this.agents.deliverToConnection(effect.connectionId, effect.message);
  }

  onLeading(): void {
    this.startServing();
    this.#drains = new DrainRunner({ ...this.#context, gate: ALLOW_ALL_GATE });
  }

  /** Beside the real API, which runs the drains. */
  startServing(): void {
    this.#leading = true;
    this.leaderReports.onLeaderChange();
    this.#backupScheduler?.start();
  }

  onNotLeading(leader: MemberId | null): void {
    this.#leading = false;
    this.leaderReports.onLeaderChange();
    this.#backupScheduler?.stop();
    this.#drains?.stop();
    this.#health.stop();
    this.frameworks.endAll();
    this.stores.endAll();
    this.agents.redirectAll(leader);
  }
}

/** The sink of a master that serves both real clients and simulated ones. */
export function sinkOfBoth(real: EffectSink, simulated: SimMasterApi): EffectSink {
  return {
    deliver(effect) {
      // An API reports a subscription as disconnected if it does not know its stream.
      if (effect.to === "framework" && effect.event.kind === "subscribed") {
        (simulated.frameworks.isWaiting(effect.event.streamId) ? simulated : real).deliver(effect);
        return;
      }
      real.deliver(effect);
      if (effect.to === "framework" || effect.to === "stream" || effect.to === "watchers")
        simulated.deliver(effect);
    },
    onLeading(term) {
      real.onLeading(term);
      simulated.startServing();
    },
    onNotLeading(leader) {
      real.onNotLeading(leader);
      simulated.onNotLeading(leader);
    },
  };
}
