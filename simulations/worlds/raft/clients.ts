// Register clients. Each runs one operation at a time against the presumed leader and records it in the history. An
// operation that times out stays indeterminate.
import type { MemberId } from "../../../src/kernel/ids.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { below, between, chance, pick } from "../../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { History, PendingCall } from "../../checkers/linearizability/history.ts";
import type { RegisterInput } from "../../checkers/linearizability/models.ts";
import type { MemberMachine } from "./member.ts";
import type { ClientOptions } from "./options.ts";
import { encodeWrite } from "./register-machine.ts";

export type RegisterHistory = History<RegisterInput<number>, number | null>;

export interface ClientDependencies {
  readonly name: string;
  readonly loop: EventLoop;
  readonly random: Random;
  readonly options: ClientOptions;
  readonly members: readonly MemberMachine[];
  readonly history: RegisterHistory;
  /** Returns a unique value to write. */
  nextValue(): number;
  /** A suffix that rotates the keys, so that no key's history grows long. */
  epoch(): number;
}

type ClientResponse =
  | { readonly kind: "done"; readonly value: number | null }
  /** The operation definitely did not happen. */
  | { readonly kind: "rejected"; readonly leader: MemberId | null };

interface PendingOperation {
  readonly key: string;
  /** Null for a read. */
  readonly value: number | null;
  readonly call: PendingCall<number | null>;
  open: boolean;
}

/** The probability of contacting the presumed leader instead of a random member. */
const LEADER_AFFINITY = 0.8;
const RETRY_MS = { low: 5, high: 60 };

export class RegisterClient {
  /** Acknowledged writes. */
  written = 0;
  readonly #deps: ClientDependencies;
  readonly #life: Incarnation;
  #presumedLeader: MemberMachine | null = null;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
    this.#life = { name: deps.name, alive: true };
  }

  start(): void {
    const { random, options } = this.#deps;
    this.#after(between(random, options.thinkMs.low, options.thinkMs.high), () => this.#startOperation());
  }

  stop(): void {
    this.#life.alive = false;
  }

  #startOperation(): void {
    const { random, options, history, name } = this.#deps;
    const key = `k${below(random, options.keys)}-${this.#deps.epoch()}`;
    const value = chance(random, options.reads) ? null : this.#deps.nextValue();
    const input = value === null ? ({ kind: "read" } as const) : ({ kind: "write", value } as const);
    const operation: PendingOperation = { key, value, call: history.call(name, key, input), open: true };
    this.#after(options.timeoutMs, () => {
      if (!operation.open) return;
      operation.open = false;
      this.#presumedLeader = null;
      this.start();
    });
    this.#send(operation);
  }

  #send(operation: PendingOperation): void {
    const { random, members } = this.#deps;
    const machine =
      this.#presumedLeader !== null && chance(random, LEADER_AFFINITY)
        ? this.#presumedLeader
        : pick(random, members);
    this.#afterLatency(() => this.#handle(machine, operation));
  }

  /** Handles the request on the member. A dead member does not respond. */
  #handle(machine: MemberMachine, operation: PendingOperation): void {
    const { process } = machine;
    if (process === null) return;
    const respond = (response: ClientResponse): void =>
      this.#afterLatency(() => this.#settle(machine, operation, response));
    if (operation.value === null) this.#read(process, operation, respond);
    else this.#write(process, operation.key, operation.value, respond);
  }

  #read(
    { node, registers, life }: NonNullable<MemberMachine["process"]>,
    { key }: PendingOperation,
    respond: (response: ClientResponse) => void,
  ): void {
    node.readIndex().then(
      () => life.alive && respond({ kind: "done", value: registers.values.get(key) ?? null }),
      () => life.alive && respond({ kind: "rejected", leader: node.status().leader }),
    );
  }

  #write(
    { node, registers, life }: NonNullable<MemberMachine["process"]>,
    key: string,
    value: number,
    respond: (response: ClientResponse) => void,
  ): void {
    const { random, options } = this.#deps;
    const pad = between(random, options.payloadBytes.low, options.payloadBytes.high);
    const result = node.propose(encodeWrite(key, value, pad));
    if (!result.ok) {
      respond({ kind: "rejected", leader: result.leader });
      return;
    }
    registers.wait(result.index, {
      term: result.term,
      settle: (applied) => {
        if (!life.alive) return;
        respond(applied ? { kind: "done", value: null } : { kind: "rejected", leader: node.status().leader });
      },
    });
  }

  #settle(machine: MemberMachine, operation: PendingOperation, response: ClientResponse): void {
    if (!operation.open) return;
    if (response.kind === "done") {
      operation.open = false;
      operation.call.completed(response.value);
      if (operation.value !== null) this.written += 1;
      this.#presumedLeader = machine;
      this.start();
      return;
    }
    const { random, members } = this.#deps;
    this.#presumedLeader = members.find(({ id }) => id === response.leader) ?? null;
    this.#after(between(random, RETRY_MS.low, RETRY_MS.high), () => {
      if (operation.open) this.#send(operation);
    });
  }

  #afterLatency(action: () => void): void {
    const { loop, random, options } = this.#deps;
    loop.schedule(between(random, options.latencyUs.low, options.latencyUs.high), this.#life, action);
  }

  #after(ms: number, action: () => void): void {
    this.#deps.loop.schedule(ms * 1_000, this.#life, action);
  }
}
