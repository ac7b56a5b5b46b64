// A machine that runs a team's scheduler.
import type { Clock, Random } from "../../src/kernel/ports.ts";
import { type ClusterEnvironment, Machine } from "../../src/testkit/machines/machine.ts";
import { membersOf } from "../../src/testkit/machines/master-machine.ts";
import { SimTransport } from "../../src/testkit/machines/sdk-transport.ts";
import type { Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Team } from "../actors/team.ts";

export class TeamMachine extends Machine {
  readonly team: Team;

  constructor(team: Team, world: ClusterEnvironment) {
    super(team.role, world);
    this.team = team;
  }

  protected run(life: Incarnation, clock: Clock, random: Random): void {
    const network = this.world.network.port(this.name, life);
    const masters = membersOf(this.world.options).map(({ apiAddress }) => apiAddress);
    this.team.start({
      masters,
      platform: { clock, random, connect: () => new SimTransport(network, clock) },
    });
  }

  /** The scheduler has no graceful shutdown. */
  protected async close(): Promise<void> {}

  protected releaseProcess(): void {}
}
