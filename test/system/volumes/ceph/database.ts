// A member's Postgres on a Ceph volume, on host-2 or host-3 of a secured cluster. The workstation runs Ceph, and a client
// for each of those hosts. So a former holder gets writes for as long as it accepts them.
import { join } from "node:path";
import { expect } from "vitest";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { Daemon, Environment, Machine } from "../../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../../machines/setup-cluster.ts";
import { eventually } from "../../../support/cluster.ts";
import { POSTGRES, pushImages } from "../../application/images.ts";
import { installCeph, startCeph, type TestCeph } from "./ceph.ts";

export const POLL = { timeout: 60_000, interval: 500 };
export const TAKEOVER_MS_MAX = 15_000;

const PORT = 31432;
const PSQL = `PGCONNECT_TIMEOUT=2 PGPASSWORD=secret timeout 10 $(ls /usr/lib/postgresql/*/bin/psql | tail -1) -U postgres -p ${PORT} -qtA`;
const INSERTS = "insert into rows values (gen_random_uuid()) returning id \\watch 0.02";
const SERVICE = {
  id: "/shop/db",
  cpus: 1,
  mem: 256,
  env: { POSTGRES_PASSWORD: "secret" },
  networks: [{ name: "cluster" }],
  constraints: [["hostname", "UNLIKE", "host-1"]],
  container: {
    docker: { image: "postgres:17" },
    portMappings: [{ containerPort: 5432, hostPort: PORT }],
    volumes: [{ name: "pgdata", containerPath: "/var/lib/postgresql/data", driver: "rbd", size: "256M" }],
  },
};

export function startClusterForCeph(masters: number): Promise<SetupCluster> {
  return startSetupCluster({
    masters,
    async prepare({ directory, workstation, servers }, production) {
      for (let number = 1; number <= masters; number++) {
        const file = join(production, `m${number}`, "master.json");
        const settings = { ...JSON.parse(await workstation.read(file)), "agent-reconnect-timeout": 15 };
        await workstation.write(file, JSON.stringify(settings));
      }
      for (const server of servers) await installCeph(server);
      await pushImages(join(directory, "registry"), [POSTGRES]);
    },
  });
}

export class Database {
  readonly ceph: TestCeph;
  readonly #cluster: SetupCluster;
  readonly #member: Environment;
  readonly #clients = new Map<Machine, Daemon>();

  static async start(cluster: SetupCluster): Promise<Database> {
    const ceph = await startCeph(cluster.workstation);
    const { monitors, user, key } = ceph.access;
    const configure = `echo ${key} | tepui volume ceph ${monitors} --pool volumes --ceph-user ${user} --key-file -`;
    const asAdmin = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
    // On a busy machine, the agents' check can outlast the request.
    await eventually("an agent to check the pool", () => asAdmin(configure), POLL.timeout);
    await asAdmin("tepui namespace create shop");
    const database = new Database(cluster, ceph, await cluster.member("kim", "shop", "developer"));
    await database.#deploy();
    return database;
  }

  private constructor(cluster: SetupCluster, ceph: TestCeph, member: Environment) {
    this.#cluster = cluster;
    this.ceph = ceph;
    this.#member = member;
  }

  /** Runs a script as the member. */
  run(script: string): Promise<string> {
    return this.#cluster.workstation.run(`set -e\n${script}`, { env: this.#member });
  }

  sql(host: Machine, statement: string): Promise<string> {
    return this.run(`${PSQL} -h ${host.address} -c "${statement}"`);
  }

  acknowledgedBy(host: Machine): readonly string[] {
    return (
      this.#clients
        .get(host)
        ?.log()
        .match(/^[\da-f-]{36}$/gm) ?? []
    );
  }

  otherThan(host: Machine): Machine {
    return assertDefined(
      [...this.#clients.keys()].find((each) => each !== host),
      "the other host",
    );
  }

  /** Waits until one of the hosts acknowledges new rows, and returns it. */
  async writer(hosts = [...this.#clients.keys()]): Promise<Machine> {
    const before = hosts.map((host) => this.acknowledgedBy(host).length);
    const find = () => hosts.find((host, i) => this.acknowledgedBy(host).length > (before[i] ?? 0) + 5);
    return await eventually("new rows", find, POLL.timeout).catch(async (cause: unknown) => {
      throw new Error(await this.run("tepui why db"), { cause });
    });
  }

  /** Waits until the agent is marked unreachable, and returns the last time at which it was not. */
  async untilUnreachable({ hostname }: Machine): Promise<number> {
    let listedAt = Date.now();
    const isListed = async () => {
      const at = Date.now();
      const { slaves } = await this.#cluster.get<{ slaves: readonly { hostname: string }[] }>("/slaves");
      const isFound = slaves.some((agent) => agent.hostname === hostname);
      if (isFound) listedAt = at;
      return isFound;
    };
    await expect.poll(isListed, POLL).toBe(false);
    return listedAt;
  }

  /** Returns the time from the mark to the other host's first rows. */
  async takeoverMs(old: Machine): Promise<number> {
    const markedAt = await this.untilUnreachable(old);
    await this.writer([this.otherThan(old)]);
    const elapsed = Date.now() - markedAt;
    process.stdout.write(`Postgres served ${elapsed} ms after ${old.hostname} was marked unreachable.\n`);
    return elapsed;
  }

  async expectAllRowsOn(host: Machine): Promise<void> {
    await this.writer([host]);
    const acknowledged = [...this.#clients.keys()].flatMap((each) => this.acknowledgedBy(each));
    const stored = new Set((await this.sql(host, "select id from rows")).split("\n"));
    expect(acknowledged.filter((id) => !stored.has(id))).toEqual([]);
  }

  async expectReleased(host: Machine): Promise<void> {
    const remains =
      "ls /sys/bus/rbd/devices; grep /volumes/rbd/ /proc/mounts; grep -sx postgres /proc/*/comm";
    await expect.poll(async () => (await host.shell(remains)).stdout, POLL).toBe("");
  }

  /** Boots a machine without its daemons. */
  async powerOn(host: Machine): Promise<void> {
    await this.#cluster.powerCycle([host]);
    await installCeph(host);
  }

  async #deploy(): Promise<void> {
    const hosts = this.#cluster.servers.slice(1);
    await this.run(`echo '${JSON.stringify(SERVICE)}' > db.json; tepui apply db.json --detach`);
    for (const host of hosts) {
      const statements = `create table if not exists rows (id uuid); ${INSERTS}`;
      const script = `while sleep 0.3; do ${PSQL} -h ${host.address} <<< '${statements}' 2> /dev/null; done`;
      this.#clients.set(
        host,
        this.#cluster.workstation.start(`client-${host.hostname}`, ["bash", "-c", script]),
      );
    }
    // This image's initdb does not sync its files.
    await (await this.writer()).run("sync --file-system /run/tepui-ceph/*/volumes/rbd/*/");
  }
}
