// Runs a file of examples/databases under a client that checks its acknowledged writes: through a bootstrap, an update, a drain
// of every machine, a power loss of all, a lost disk, and scaling to five and back. A developer of the namespace `shop` deploys it.
// Each step is a test, and needs only the bootstrap, so `-t` can select steps.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFailed, test, vi } from "vitest";
import type { ServiceMember } from "../../../src/frameworks/services/api/responses.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { type StandIn, storeStandIns } from "../../images/stand-in.ts";
import type { Environment, Machine } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";

export interface Database {
  /** The service's name. Its file is examples/databases/NAME.yaml, unless `file` names another. */
  readonly name: string;
  readonly file?: string;
  /** Installs the programs, and returns stand-ins for the public images. */
  images(): Promise<readonly StandIn[]>;
  /** A service that writes without end, and prints `ack KEY` for each acknowledged write. `$MESOS_TASK_ID` makes keys unique. */
  readonly writer: { readonly image: string; readonly script: string; readonly mem?: number };
  /** Finds the keys in the writer's output instead. */
  readonly acknowledged?: RegExp;
  /** Returns all stored keys. It is retried if it throws. */
  read(run: Run): Promise<readonly string[]>;
  /** The failures in which the database does not promise to keep the latest writes. Earlier ones must still survive. */
  readonly mayLoseWrites?: readonly ("power loss" | "lost disk")[];
  /** Deploys what the file needs, such as secrets or another service. */
  beforeBootstrap?(run: Run): Promise<void>;
  afterBootstrap?(run: Run): Promise<void>;
  /** Runs before the command that replaces a member. */
  beforeReplace?(run: Run, member: number): Promise<void>;
  /** Replaces `tepui service scale`, if the database must be told of each new member. */
  scaleUp?(run: Run, count: number): Promise<void>;
  afterScaleUp?(run: Run): Promise<void>;
  beforeScaleDown?(run: Run): Promise<void>;
  afterScaleDown?(run: Run): Promise<void>;
  /** Checks the database's own view of its members after each step. It is retried if it throws. */
  expectMembers?(run: Run, count: number): Promise<void>;
}

const EXAMPLES = join(import.meta.dirname, "../../../examples/databases");
const POLL = { timeout: 180_000, interval: 1_000 };
const STEP_MS_MAX = 900_000;
const CURL = "curl -fsS --max-time 10 --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";
/** Registries of the examples' images, besides Docker Hub. */
const REGISTRIES = ["registry.k8s.io"];

export class Run {
  readonly cluster: SetupCluster;
  hasLostDisk = false;
  readonly #database: Database;
  readonly #developer: Environment;
  /** The acknowledged keys that must be stored, and those whose loss was allowed. */
  readonly #keys = new Map<string, "stored" | "excused">();

  constructor(cluster: SetupCluster, database: Database, developer: Environment) {
    this.cluster = cluster;
    this.#database = database;
    this.#developer = developer;
  }

  /** Runs a script on the workstation as the developer. */
  shell(script: string): Promise<string> {
    return this.cluster.workstation.run(`set -e\n${script}`, { env: this.#developer });
  }

  asAdmin(script: string): Promise<string> {
    return this.cluster.workstation.run(`set -e\n${script}`, { env: this.cluster.admin });
  }

  /** Runs a script in a task, such as `etcd-1` or `writer`. */
  exec(task: string, script: string): Promise<string> {
    return this.shell(`tepui exec ${task} -- sh -ec '${script.replaceAll("'", "'\\''")}'`);
  }

  /** @param file in examples/databases */
  async apply(file: string): Promise<void> {
    const { workstation } = this.cluster;
    await workstation.write(join(workstation.home, file), readFileSync(join(EXAMPLES, file), "utf8"));
    await this.shell(`tepui apply -f ${file}`);
  }

  async members(): Promise<readonly ServiceMember[]> {
    const url = `https://${this.cluster.masters[0]?.address}:5059/v2/members/shop/${this.#database.name}`;
    return JSON.parse(await this.asAdmin(`${CURL} ${url}`)).members;
  }

  /** Fails if a majority is ever down. A failed check does not count, because an election on a busy machine causes one. */
  async keepingQuorum(work: () => Promise<unknown>): Promise<void> {
    const wasReady = new Set((await this.members()).map(({ taskId }) => taskId));
    const progress = { isDone: false };
    const watch = async () => {
      for (; !progress.isDone; await sleep(500)) {
        const all = await this.members();
        for (const { isReady, taskId } of all) if (isReady) wasReady.add(taskId);
        const joined = all.filter(({ state }) => state === "existing");
        const up = joined.filter(({ taskId }) => wasReady.has(taskId));
        expect(up.length, JSON.stringify(all)).toBeGreaterThan(joined.length / 2);
      }
    };
    await Promise.all([watch(), work().finally(() => Object.assign(progress, { isDone: true }))]);
  }

  /** Reads the output of all writers, also of those that have ended. @returns how many keys are known */
  async collect(status: "stored" | "excused" = "stored"): Promise<number> {
    for (const server of this.cluster.servers) {
      const sandboxes = `${workDirectory(this.cluster, server)}/slaves/*/frameworks/*/executors/shop_writer.*/runs/*`;
      // A line without its end may have only a part of the key.
      const { stdout } = await server.shell(`for f in ${sandboxes}/stdout; do head -n -1 $f; done`);
      for (const [, key = ""] of stdout.matchAll(this.#database.acknowledged ?? /^ack (\S+)$/gm))
        if (!this.#keys.has(key)) this.#keys.set(key, status);
    }
    return this.#keys.size;
  }

  /** Waits until all members are ready and writes succeed, and then looks for every acknowledged write. */
  async expectIntact(count = 3): Promise<void> {
    await expect.poll(() => this.members(), POLL).toMatchObject(Array(count).fill({ isReady: true }));
    await vi.waitFor(() => this.#database.expectMembers?.(this, count), POLL);
    const before = await this.collect();
    await expect.poll(() => this.collect(), POLL).toBeGreaterThan(before + 5);
    const stored = new Set(await vi.waitFor(() => this.#database.read(this), POLL));
    expect(
      [...this.#keys].flatMap(([key, status]) => (status === "stored" && !stored.has(key) ? key : [])),
    ).toEqual([]);
  }

  async boot(server: Machine): Promise<void> {
    if (this.cluster.masters.includes(server))
      for (const daemon of ["master", "services"] as const) await this.cluster.start(server, daemon);
    await this.cluster.start(server, "agent");
  }

  async describe(): Promise<string> {
    const { name } = this.#database;
    const logs = [1, 2, 3, 4, 5].map((number) => `tepui logs --tail 30 ${name}-${number}`);
    const script = [
      `tepui service show ${name}`,
      "tepui volume ls",
      ...logs,
      "tepui service logs --tail 5 writer",
    ].join("; ");
    return (await this.cluster.workstation.shell(`(${script}) 2>&1`, { env: this.#developer })).stdout;
  }
}

/** Drains leave two members on one machine. */
async function spreadAgain(run: Run): Promise<void> {
  const all = await run.members();
  const empty = run.cluster.servers.filter(({ hostname }) => all.every(({ host }) => host !== hostname));
  const crowded = all.filter(({ host }, at) => all.findIndex((each) => each.host === host) < at);
  for (const [at, { volumes }] of crowded.entries())
    await run.shell(`tepui volume move ${volumes[0]} --to ${empty[at]?.hostname}`);
}

/** The machine returns with an empty disk. @returns the member that it had */
async function loseDisk(run: Run): Promise<ServiceMember> {
  const { cluster } = run;
  const all = await run.members();
  const server = assertDefined(cluster.servers.at(-1), "a server without a master");
  const member = assertDefined(
    all.find(({ host }) => host === server.hostname),
    "the server's member",
  );
  await cluster.powerCycle([server]);
  await server.run(`rm -r ${workDirectory(cluster, server)}`);
  run.hasLostDisk = true;
  await run.boot(server);
  return member;
}

export function testDatabase(database: Database): void {
  const { name, file = `${name}.yaml`, writer, mayLoseWrites = [] } = database;
  let cluster: SetupCluster | undefined;
  let run: Run;
  const step = (title: string, body: () => Promise<void>) =>
    test(`${name} ${title}`, { timeout: STEP_MS_MAX }, async () => {
      onTestFailed(async () => void process.stderr.write(await run.describe()), 120_000);
      await body();
    });

  const scaleUp = (count: number) =>
    database.scaleUp?.(run, count) ?? run.shell(`tepui service scale ${name} ${count}`);

  beforeAll(async () => {
    const images = await database.images();
    cluster = await startSetupCluster({ masters: 1, resources: "cpus:4;mem:8192" });
    await storeStandIns(join(cluster.directory, "registry"), images);
    for (const server of cluster.servers)
      for (const host of REGISTRIES) await server.run(`cd /etc/containerd/certs.d; cp -r docker.io ${host}`);
    await cluster.workstation.run("tepui namespace create shop", { env: cluster.admin });
    run = new Run(cluster, database, await cluster.member("kim", "shop", "developer"));
    await database.beforeBootstrap?.(run);
    await run.apply(file);
    await database.afterBootstrap?.(run);
    const env = { SCRIPT: `trap exit TERM; (${writer.script}) & wait` };
    await cluster.workstation.run(
      `tepui service run shop/writer --image ${writer.image} --mem ${writer.mem ?? 128} --no-healthcheck -- "$SCRIPT"`,
      { env: { ...cluster.admin, ...env } },
    );
    await run.shell(
      "tepui service run resolver --image busybox:1.38 --cpus 0.01 --mem 32 -- 'trap exit TERM; sleep 9999 & wait'",
    );
  }, STEP_MS_MAX);

  afterAll(() => cluster?.destroy(), STEP_MS_MAX);

  step("bootstraps with a member on each machine", async () => {
    await run.expectIntact();
    expect(new Set((await run.members()).map(({ host }) => host)).size).toBe(3);
  });

  step("keeps its quorum and its members' addresses in an update", async () => {
    const addresses = () =>
      run.exec("resolver", `nslookup -type=a ${name}-2.shop.svc.mesos | grep -o "198.1[89].*" | tail -1`);
    const [before, address] = [await run.members(), await addresses()];
    await run.keepingQuorum(() => run.shell(`tepui service update ${name} -e UPDATED=1`));
    for (const { taskId } of await run.members())
      expect(before.map((each) => each.taskId)).not.toContain(taskId);
    expect([address, await addresses()]).toEqual([expect.stringMatching(/^198\.1[89]\./), address]);
    await run.expectIntact();
  });

  step("keeps its quorum in a drain of every machine", async () => {
    await run.keepingQuorum(async () => {
      for (const { hostname } of run.cluster.servers) {
        await run.asAdmin(`tepui agents drain ${hostname} --wait 600; tepui agents reactivate ${hostname}`);
        expect((await run.members()).map(({ host }) => host)).not.toContain(hostname);
      }
      await spreadAgain(run);
    });
    await run.expectIntact();
  });

  step("recovers by itself from a power loss of all machines", async () => {
    const before = (await run.members()).map(({ taskId }) => taskId);
    await run.cluster.powerCycle();
    await run.collect(mayLoseWrites.includes("power loss") ? "excused" : "stored");
    for (const server of run.cluster.servers) await run.boot(server);
    await expect
      .poll(async () => (await run.members()).filter(({ taskId }) => before.includes(taskId)), POLL)
      .toEqual([]);
    await run.expectIntact();
  });

  step("recovers from a lost disk with the command that why suggests", async () => {
    const mayLose = mayLoseWrites.includes("lost disk");
    if (!mayLose) await run.collect();
    const { number } = await loseDisk(run);
    await expect.poll(async () => (await run.members())[number - 1]?.isReady, POLL).toBe(false);
    await run.collect(mayLose ? "excused" : "stored");
    const [command] = /tepui service replace [^`]+/.exec(await run.shell(`tepui why ${name} || true`)) ?? [];
    expect(command).toBe(`tepui service replace /shop/${name} --member ${number}`);
    await database.beforeReplace?.(run, number);
    await run.shell(`${command}`);
    expect(await run.shell("tepui volume ls")).toContain(`-${number}-replaced-`);
    await run.expectIntact();
  });

  step("keeps its quorum while it scales to five and back", async () => {
    await run.keepingQuorum(async () => {
      await scaleUp(5);
      await database.afterScaleUp?.(run);
      await run.expectIntact(5);
      // A founder that has restarted is the youngest instance, and must still stay.
      await run.shell(`tepui service restart ${name} --member 1`);
      await database.beforeScaleDown?.(run);
      await run.shell(`tepui service scale ${name} 3`);
      await database.afterScaleDown?.(run);
    });
    await run.expectIntact();
    expect(await run.shell("tepui volume ls")).toMatch(/-5 /);
  });

  step("takes back a member whose volume a scale-down has kept", async () => {
    await run.keepingQuorum(() => scaleUp(4));
    await run.expectIntact(4);
  });
}
