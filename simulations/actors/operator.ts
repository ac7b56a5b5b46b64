// An operator that transfers leadership and replaces members by the documented procedure, despite crashes and leader
// changes.

import type { MemberId } from "../../src/kernel/ids.ts";
import type { Random } from "../../src/kernel/ports.ts";
import { between, chance, pick } from "../../src/kernel/random.ts";
import type { Master, MasterStatus } from "../../src/master/types.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import { AGENT_PORT } from "../../src/testkit/machines/ports.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../src/testkit/virtual/sim-disk.ts";
import type { Trace } from "../../src/testkit/virtual/trace.ts";
import { DISK_ERROR } from "../checkers/masters-stay-up.ts";

/** Polling interval during a replacement. */
const POLL_INTERVAL_MS: Range = { low: 100, high: 1_000 };
const RAFT_PORT = 5070;

export interface OperatorOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly masters: readonly MasterMachine[];
}

interface Replacement {
  readonly machine: MasterMachine;
  step: "removing" | "adding";
  /** A membership change is in flight. */
  isPending: boolean;
  /**
   * When the member was first seen removed. The removal is final once this leader has committed that index in this
   * term.
   */
  seenWithout: { readonly leader: string; readonly term: number; readonly lastIndex: number } | null;
}

export class Operator {
  readonly #options: OperatorOptions;
  readonly #life: Incarnation = { name: "operator", alive: true };
  #replacement: Replacement | null = null;

  constructor(options: OperatorOptions) {
    this.#options = options;
  }

  /** True from the removal of a member until its replacement is a voter. */
  isReplacing(): boolean {
    return this.#replacement !== null;
  }

  /** Describes the replacement in progress, or returns null. */
  whyNotDone(): string | null {
    const { machine, step } = this.#replacement ?? {};
    return machine === undefined ? null : `${machine.name} is being replaced: ${step}`;
  }

  transfer(): void {
    const { masters, random, trace } = this.#options;
    const to = chance(random, 1 / 2) ? null : pick(random, masters).name;
    trace.line("operator", `transfers leadership to ${to ?? "anybody"}`);
    void this.#leader()?.transferLeadership(to as MemberId | null);
  }

  /** Starts a replacement if all members are intact and no other replacement is in progress. */
  replaceOne(): void {
    const { masters, random } = this.#options;
    const allIntact = masters.every(({ damage }) => damage === "none");
    if (masters.length < 3 || this.#replacement !== null || !allIntact) return;
    const machine = pick(random, masters);
    this.#replacement = { machine, step: "removing", isPending: false, seenWithout: null };
    this.#poll(this.#replacement);
  }

  #poll(replacement: Replacement): void {
    if (this.#replacement !== replacement) return;
    this.#next(replacement);
    const { loop, random } = this.#options;
    loop.schedule(between(random, POLL_INTERVAL_MS.low, POLL_INTERVAL_MS.high) * 1_000, this.#life, () =>
      this.#poll(replacement),
    );
  }

  #next(replacement: Replacement): void {
    const leader = this.#leader();
    if (leader === null) return;
    const { machine, step } = replacement;
    const kind = leader.members().find(({ id }) => id === machine.name)?.kind ?? "none";
    if (step === "removing") this.#remove(replacement, leader, kind);
    else this.#add(replacement, leader, kind);
  }

  #remove(replacement: Replacement, leader: Master, kind: string): void {
    const { machine } = replacement;
    const id = machine.name as MemberId;
    if (kind !== "none") {
      replacement.seenWithout = null;
      this.#request(replacement, leader, { kind: "remove", id });
      return;
    }
    const { self, term, lastIndex, commitIndex } = leader.status();
    const seen = replacement.seenWithout;
    if (seen?.leader !== self || seen.term !== term) {
      replacement.seenWithout = { leader: self, term, lastIndex };
    } else if (commitIndex >= seen.lastIndex) {
      replacement.step = "adding";
      machine.replace();
    }
  }

  #add(replacement: Replacement, leader: Master, kind: string): void {
    const { machine } = replacement;
    const id = machine.name as MemberId;
    const contact = { raftAddress: `${id}:${RAFT_PORT}`, apiAddress: `${id}:${AGENT_PORT}` };
    if (kind === "none") this.#request(replacement, leader, { kind: "add-learner", id, contact });
    else if (kind === "learner") this.#request(replacement, leader, { kind: "promote", id });
    else if (kind === "voter" && isSettled(leader.status())) this.#done(machine);
  }

  #done(machine: MasterMachine): void {
    this.#options.trace.line("operator", `${machine.name} is a member again`);
    machine.joining = false;
    this.#replacement = null;
  }

  #request(replacement: Replacement, leader: Master, change: Parameters<Master["changeMembers"]>[0]): void {
    if (replacement.isPending) return;
    replacement.isPending = true;
    this.#options.trace.line("operator", `${change.kind} ${change.id}`);
    const { loop } = this.#options;
    const done = (): void => {
      replacement.isPending = false;
    };
    // A dead leader never responds.
    loop.schedule(RESPONSE_TIMEOUT_MS * 1_000, this.#life, done);
    const response = leader.changeMembers(change).then(
      (outcome) => (outcome.kind === "done" ? "done" : outcome.reason),
      (error: unknown) => {
        if (!DISK_ERROR.test(String(error))) throw error;
        return "the leader's disk failed";
      },
    );
    void response.then((text) => {
      done();
      this.#options.trace.line("operator", `${change.kind} ${change.id}: ${text}`);
    });
  }

  /** Picks a master that considers itself leader. During a partition there may be several. */
  #leader(): Master | null {
    const { masters, random } = this.#options;
    const leaders = masters.filter(({ master }) => master?.status().ready === true);
    return leaders.length === 0 ? null : pick(random, leaders).master;
  }
}

const RESPONSE_TIMEOUT_MS = 10_000;

function isSettled({ commitIndex, lastIndex }: MasterStatus): boolean {
  return commitIndex === lastIndex;
}
