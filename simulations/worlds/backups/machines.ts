// Runs the production code for backups on each simulated master and agent, against the model of restic.
import { BackupJobs } from "../../../src/agents/backups/backup-jobs.ts";
import type { Backup, BackupHost } from "../../../src/agents/backups/context.ts";
import type { Capture } from "../../../src/agents/backups/ports.ts";
import { Restic } from "../../../src/agents/backups/restic.ts";
import { saveData, savePrecopy } from "../../../src/agents/backups/save.ts";
import { BackupUploads, type Upload } from "../../../src/api/backups/uploads.ts";
import { createVolumeBackups } from "../../../src/api/backups/volume-backups.ts";
import type { BaseContext } from "../../../src/api/base-context.ts";
import type { SecretBox } from "../../../src/api/store/secrets.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { chance } from "../../../src/kernel/random.ts";
import type { MaintenanceSchedule } from "../../../src/state/backups/model.ts";
import type { Machine, SimulatedBackups } from "../../../src/testkit/machines/machine.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { ModelRepository } from "./repository.ts";
import { modelRestic, type Storage } from "./restic.ts";

const SCHEDULE: MaintenanceSchedule = { intervalMs: 45_000, parts: 2 };
const FULL_BYTES = 2 ** 30;
const MASTER_BACKUP_EVERY_MS = 30_000;

const PLAIN_TEXT: SecretBox = {
  keyIds: () => [],
  seal: (value) => value,
  sealDeterministically: (value) => value,
  open: (sealed) => sealed,
};

export class BackupMachines implements SimulatedBackups, Storage {
  readonly random: Random;
  readonly faults = { stall: 0, slowUpload: 0, unreadableFile: 0, denial: 0 };
  readonly repositories = new Map<string, ModelRepository>();
  /** By volume, the write from which it is empty. */
  readonly emptiedAt = new Map<string, number>();
  /** By agent. They outlast its process. */
  readonly #journals = new Map<string, Set<string>>();
  #ids = 0;
  /** The rest is set once the cluster runs. */
  world: ClusterWorld | undefined;
  forgot: Storage["forgot"] = () => undefined;
  unlocked: Storage["unlocked"] = () => undefined;

  constructor(random: Random) {
    this.random = random;
  }

  repository(location: string): ModelRepository {
    const repository = this.repositories.get(location) ?? new ModelRepository();
    this.repositories.set(location, repository);
    return repository;
  }

  readonly nextId = (): string => (++this.#ids).toString(16).padStart(8, "0").padEnd(64, "0");

  /** All versions of a volume share one blob, as most of a database's files stay the same. */
  readonly read: Storage["read"] = (cwd) => {
    const [agent = "", path = "", name = ""] = cwd.split(" ");
    const version = this.#machine(agent).volumes.contents.get(path) ?? 0;
    const bytes = version >= (this.emptiedAt.get(name) ?? Number.POSITIVE_INFINITY) ? 0 : FULL_BYTES;
    const isComplete = !chance(this.random, this.faults.unreadableFile);
    return { version, bytes, isComplete, blobs: [`${name} ${bytes}`, `${name} ${bytes} ${version}`] };
  };

  /** Master mN shares its machine with agent aN, and is not root. */
  forMaster({ name, life, oscillator }: Machine, context: BaseContext) {
    const { clock, master, logger } = context;
    const program = modelRestic(this, {
      hostname: name.replace("m", "a"),
      isRoot: false,
      clock,
      life,
      oscillator,
    });
    const status = () => {
      const file = `/backups/${name}-${Math.floor(clock.monotonicMs() / MASTER_BACKUP_EVERY_MS)}`;
      return { directory: "", intervalMs: 0, newest: { file, ageMs: 0 }, error: null, isStale: false };
    };
    const schedule = { status, stop: () => undefined };
    const run = (upload: Upload) => {
      const restic = new Restic({ ...upload, program, clock });
      return restic.withRetries(() => restic.run(upload.args, upload));
    };
    new BackupUploads({ schedule, master, secrets: PLAIN_TEXT, run, clock, logger });
    return createVolumeBackups(context, PLAIN_TEXT, SCHEDULE);
  }

  readonly forAgent: SimulatedBackups["forAgent"] = ({ name, life, oscillator }, ports) => {
    const journal = this.#journals.get(name) ?? new Set();
    this.#journals.set(name, journal);
    const host: BackupHost = {
      program: modelRestic(this, { hostname: name, isRoot: true, clock: ports.clock, life, oscillator }),
      journal: {
        list: async () => [...journal],
        add: async (hostname) => void journal.add(hostname),
        remove: async (hostname) => void journal.delete(hostname),
      },
      removeFile: async (path) => {
        const [location = "", id = ""] = path.split("/locks/");
        this.repository(location).unlock(id, this.unlocked);
      },
      recover: async () => undefined,
      capture: (backup) => this.#capture(name, backup),
      restore: async ({ restic, path }, backupId, scratchBytes) => {
        await restic.run(["restore", "--no-lock", backupId]);
        const found = [...this.repositories.values()].flatMap((each) => each.find(backupId)?.content ?? []);
        if (scratchBytes === undefined)
          this.#machine(name).volumes.contents.set(path, found[0]?.version ?? 0);
        return { bytes: found[0]?.bytes ?? 0, digests: {} };
      },
    };
    return new BackupJobs({ ...ports, host });
  };

  async #capture(agent: string, backup: Backup): Promise<Capture> {
    const { restic, clock, path, policy, tags } = backup;
    const cwd = `${agent} ${path} ${tags.find((tag) => tag.startsWith("name="))?.slice("name=".length)}`;
    return await restic.withRetries(async () => {
      await savePrecopy(backup, { cwd });
      const [at, pause] = [Math.floor(clock.wallMs()), new AbortController()];
      const timer = clock.after(policy.pauseMsMax, () => pause.abort(new Error("raise --max-pause")));
      const snapshotId = await saveData(backup, "pause", { cwd, signal: pause.signal }).finally(() =>
        timer.cancel(),
      );
      const [content] = [...this.repositories.values()].flatMap(
        (each) => each.find(snapshotId)?.content ?? [],
      );
      return {
        snapshotId,
        method: "pause",
        at,
        fingerprint: { bytes: content?.bytes ?? 0, digests: {} },
        pausedMs: 1,
      };
    });
  }

  #machine(name: string) {
    return assertDefined(
      this.world?.agents.find((each) => each.name === name),
      "agent",
    );
  }
}
