// An agent with a simulated Ceph, and a master that keeps the assignment of one volume.
import { namedVolume } from "../../../../src/contract/named-volumes.ts";
import type { TaskInfo } from "../../../../src/contract/types.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import type { RbdAssignment, RbdReport } from "../../../../src/kernel/volumes/rbd.ts";
import { SimCeph } from "../../../../src/testkit/virtual/sim-ceph.ts";
import { Rig, runCommand } from "./rig.ts";

export const ACCESS = { monitors: ["192.0.2.9"], user: "tepui", key: "the-secret-key" };
export const IMAGE = "tepui-1";

export class RbdRig extends Rig {
  readonly ceph: SimCeph;
  /** The steps that have taken effect, and the claims that have succeeded. */
  readonly steps: string[] = [];
  readonly failing = new Set<string>();
  readonly reports: RbdReport[] = [];
  assignment: RbdAssignment;
  access = ACCESS;
  isListed = true;
  acceptsClaims = true;
  afterStep: (name: string) => void = () => undefined;

  constructor(assignment: Partial<RbdAssignment> = {}) {
    super();
    const schedule = (us: number, isAlive: () => boolean, action: () => void) =>
      this.clock.after(us / 1_000, () => isAlive() && action());
    this.ceph = new SimCeph({ schedule } as never, seededRandom("1"));
    this.blockStorage = (isAlive) => this.ceph.storageOf("here", isAlive as never);
    this.ceph.intercept = async ({ name }, apply) => {
      if (this.failing.has(name)) throw new Error(`${name} failed`);
      const value = apply();
      this.#note(name);
      return value;
    };
    const image = { fsid: this.ceph.fsid, pool: "rbd", image: IMAGE, sizeMb: 64 };
    this.assignment = {
      ...image,
      owner: "",
      name: "db",
      initialized: false,
      epoch: 5,
      holder: null,
      ...assignment,
    };
    this.master.onFrame = (frame) => {
      if (frame.kind === "register") this.assign({});
      if (frame.kind === "rbd-report") this.#onReport(frame.report);
    };
  }

  get client() {
    return this.ceph.clientOf("here", IMAGE);
  }

  get problem() {
    return this.reports.findLast((report) => report.step === "problem")?.problem;
  }

  assign(change: Partial<RbdAssignment> | null): void {
    if (change === null) this.isListed = false;
    this.assignment = { ...this.assignment, ...change };
    const list = this.isListed
      ? { volumes: [this.assignment], access: this.access }
      : { volumes: [], access: "none" };
    this.master.send({ kind: "rbd-volumes", ...list });
  }

  async launch(taskId: string, waitMs = 8_000, task: Partial<TaskInfo> = {}): Promise<void> {
    const volumes = [namedVolume({ name: "db", containerPath: "data", driver: "rbd" })];
    await this.run(runCommand(taskId, "run", { container: { type: "MESOS", volumes }, ...task }));
    await this.clock.advance(waitMs);
  }

  stateOf(taskId: string): string | undefined {
    return this.master.states(taskId).at(-1);
  }

  #onReport(report: RbdReport): void {
    const { holder, epoch } = this.assignment;
    this.reports.push(report);
    if (report.step === "released" && report.address === holder) this.assign({ holder: null });
    if (report.step !== "claim" || !this.acceptsClaims || report.epoch !== epoch) return;
    if (holder !== null && holder !== report.formerAddress) return;
    this.assign({ holder: report.address });
    this.#note("claim");
  }

  #note(name: string): void {
    this.steps.push(name);
    this.afterStep(name);
  }
}
