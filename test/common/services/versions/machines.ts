// An operator's drains and maintenance windows on two agents, and what the manual promises about them. They change where instances run,
// and nothing else. A database with a local volume runs beside the services.
import { expect } from "vitest";
import type { Random } from "../../../../src/kernel/ports.ts";
import { pick } from "../../../../src/kernel/random.ts";
import type { User } from "../../cluster/user.ts";
import { runningTasks } from "../running.ts";

const HOSTS = ["a1", "a2"];

export class Machines {
  /** The host that services must leave. The other one always stays open. */
  closed: string | undefined;
  #isDrained = false;

  /** Chooses the operator's next step. @returns its command lines, which must all succeed */
  draw(random: Random): readonly string[] {
    const { closed } = this;
    if (closed === undefined) {
      const kind = pick(random, ["distant", "near", "now", "drain", "drain by window"] as const);
      if (kind === "distant") return [`maintenance schedule ${HOSTS.join(" ")} --start 7d`];
      const host = pick(random, HOSTS);
      [this.closed, this.#isDrained] = [host, kind.startsWith("drain")];
      if (kind === "drain") return [`agents drain ${host} --wait 60`];
      const flags = { near: "25m", now: "now", "drain by window": "2h --drain 3h" }[kind];
      return [`maintenance schedule ${host} --start ${flags}`];
    }
    if (!this.#isDrained) {
      this.#isDrained = true;
      return [`agents drain ${closed} --wait 60`];
    }
    [this.closed, this.#isDrained] = [undefined, false];
    // The first step makes sure that there is a window to end.
    return [
      `agents reactivate ${closed}`,
      `maintenance schedule ${closed} --start 7d`,
      `maintenance end ${closed}`,
    ];
  }

  /** A volume moves only in a drain. */
  async expectDatabase(admin: User): Promise<void> {
    const hosts = (await runningTasks(admin, "db")).map(({ host }) => host);
    expect(hosts).toHaveLength(1);
    if (this.#isDrained) expect(hosts).not.toContain(this.closed);
  }
}
