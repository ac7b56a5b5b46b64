// The features that a seed turns on or off. A run with few of them goes deeper into each (Groce et al., "Swarm Testing").
import { chance, seededRandom } from "../../../src/kernel/random.ts";

const PROBABILITIES = {
  /** The masters have the settings of `tepui setup`. */
  setup: 1 / 2,
  /** Applies only without `setup`, which always preempts. */
  preemption: 1 / 3,

  apps: 3 / 4,
  jobs: 3 / 4,
  containers: 1 / 3,
  kubernetes: 1 / 6,
  /** SDK frameworks that state their demand, and one that does not. */
  teams: 1 / 4,
  silentTeam: 1 / 6,

  nestedRoles: 1 / 2,
  constraints: 1 / 2,
  sizes: 1 / 2,
  priorities: 1 / 2,
  volumes: 1 / 2,
  ports: 1 / 4,
  gpus: 1 / 6,
  /** One agent is not on the cluster network. */
  networks: 1 / 6,
  reservations: 1 / 6,
  arrays: 2 / 3,
  gangs: 1 / 2,
  timeLimits: 1 / 2,
  cron: 1 / 8,
  /** Instead of arrays: a job needs a whole agent on which a task without a time limit runs. */
  idleHold: 1 / 16,
  /** Instead of arrays: an urgent job needs a part of what a gang uses. With `failovers`, the leader dies meanwhile. */
  gangVictim: 1 / 16,

  updates: 3 / 4,
  maintenance: 1 / 3,
  drains: 1 / 4,
  crashes: 1 / 2,
  reboots: 1 / 4,
  failovers: 1 / 4,
  /** Instead of reboots and other failovers: the leader of three masters falls silent, or is only busy. */
  silentLeader: 1 / 8,
  /** The run starts with the faults of the cluster world. The next two features need this one. */
  faults: 1 / 4,
  restore: 1 / 3,
  clockSteps: 1 / 3,
  /** With `restore`: the running tasks of jobs succeed just after the backup, and again while the masters are down. */
  unseenResults: 1 / 3,
  /** With `clockSteps`: while failed tasks are in their backoff, a process whose clock is behind takes over. */
  skewedTakeover: 1 / 3,
  /** The run waits until holds expire, which takes minutes. */
  longHolds: 1 / 8,

  /** Planned changes of services that cannot simply complete. The remaining features need this one. */
  rollouts: 1 / 3,
  healthChecks: 2 / 3,
  brokenVersions: 1 / 2,
  canaries: 1 / 2,
  /** Drains that wait for the services, until the operator cancels or forces them. */
  waitingDrains: 1 / 2,
  /** A drain that has no room lasts for longer than the ten minutes after which other drains kill an instance. */
  longDrains: 1 / 6,
  /** One service has a namespace to itself, and its user watches each change for a while. */
  oneService: 2 / 3,
  /** With `oneService`: it uses exactly its guarantee or its limit. */
  atQuota: 1 / 2,
  /** With `oneService`: an agent of an old instance is lost during an update, and returns only in the last phase. */
  lostAgent: 1 / 4,
};

export type Features = Readonly<Record<keyof typeof PROBABILITIES, boolean>>;

const ALONE = { containers: false, kubernetes: false, restore: false, rollouts: false };
const NO_TEAMS = { teams: false, silentTeam: false };

/** The features that each name of `--world` fixes. */
export const PRESETS = {
  workloads: {},
  services: { ...ALONE, ...NO_TEAMS, apps: true, jobs: false, updates: true, faults: true },
  preemption: { ...ALONE, preemption: true, jobs: false, teams: true, failovers: true },
  queue: { ...ALONE, ...NO_TEAMS, jobs: true, arrays: true, gangs: true, longHolds: true, faults: false },
  mixed: {
    apps: true,
    jobs: true,
    containers: true,
    kubernetes: true,
    volumes: true,
    cron: true,
    crashes: true,
    faults: true,
    restore: true,
    rollouts: false,
  },
  failover: { silentLeader: true, faults: false, rollouts: false, longHolds: false },
  rollouts: {
    ...ALONE,
    ...NO_TEAMS,
    apps: true,
    rollouts: true,
    cron: false,
    longHolds: false,
    faults: false,
  },
} satisfies Record<string, Partial<Features>>;

export type Preset = keyof typeof PRESETS;

/** Each feature has its own generator, so that a new feature does not change the others. */
export function drawFeatures(seed: string, fixed: Partial<Features>): Features {
  const drawn = Object.entries(PROBABILITIES).map(([name, probability]) => [
    name,
    chance(seededRandom(`${name} ${seed}`), probability),
  ]);
  const has: Features = { ...Object.fromEntries(drawn), ...fixed };
  const silentLeader = has.silentLeader && !has.faults && !has.rollouts;
  return {
    ...has,
    silentLeader,
    reboots: has.reboots && !silentLeader,
    failovers: has.failovers && !silentLeader,
    apps: has.apps || has.rollouts || !(has.jobs || has.teams),
    arrays: has.arrays && !has.idleHold && !has.gangVictim,
    preemption: has.preemption || has.setup,
    restore: has.restore && has.faults,
    clockSteps: has.clockSteps && has.faults,
    skewedTakeover: has.skewedTakeover && has.clockSteps && has.faults,
    healthChecks: has.healthChecks && has.rollouts,
    brokenVersions: has.brokenVersions && has.rollouts,
    canaries: has.canaries && has.rollouts,
    longDrains: has.longDrains && has.waitingDrains && has.rollouts,
    waitingDrains: has.waitingDrains && has.rollouts,
    oneService: has.oneService && has.rollouts,
    lostAgent: has.lostAgent && has.oneService && has.rollouts,
    atQuota: has.atQuota && has.oneService && has.rollouts,
  };
}
