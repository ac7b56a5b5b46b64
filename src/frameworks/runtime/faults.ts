// The failures of one framework under one leader, and what it has set aside because of them. A new leader starts
// afresh, because it may run a version without the bug.

import type { Clock } from "../../kernel/ports.ts";
import {
  FAILED_WRITE_LISTED_MS,
  FAILURE_MEMORY_MS,
  FAILURES_BEFORE_SET_ASIDE,
  FAULT_CHARACTERS_MAX,
  RESTART_DELAY_MS,
  RESTART_DELAY_MS_MAX,
  SET_ASIDE_MAX,
} from "./limits.ts";
import { encodeRecord, type RecordType, recordType } from "./records/codec.ts";
import type { Unreadable } from "./records/quarantine.ts";
import { list, number, record, string, strings } from "./records/schemas.ts";

/** Holds a `FaultRecord` as JSON, for the problem list. The name is part of the stored format. */
export const FAULTS_KEY = "runtime/faults";

export interface FaultRecord {
  /** `until`: when the problem list stops showing it, in wall time. */
  readonly last?: Fault & { readonly until: number };
  readonly setAside: readonly Required<Fault>[];
  readonly unreadable?: readonly UnreadableFault[];
}

export interface UnreadableFault extends Unreadable {
  /** What is quarantined because of the record. Absent if the whole framework is suspended. */
  readonly owners?: readonly string[];
}

export const FAULTS: RecordType<FaultRecord> = recordType(
  record<FaultRecord>(
    { setAside: list(record({ at: number, error: string, name: string }, {})) },
    {
      last: record({ at: number, error: string, until: number }, { name: string }),
      unreadable: list(record({ key: string, reason: string }, { owners: strings })),
    },
  ),
);

/** Returns the value of `FAULTS_KEY`, or undefined if there is nothing to report. */
export function encodeFaults(
  failures: FaultRecord | undefined,
  found: readonly UnreadableFault[],
): string | undefined {
  if (found.length === 0) return failures && encodeRecord(FAULTS, FAULTS_KEY, failures);
  const unreadable = found.map((each) => ({ ...each, reason: each.reason.slice(0, FAULT_CHARACTERS_MAX) }));
  return encodeRecord(FAULTS, FAULTS_KEY, { setAside: [], ...failures, unreadable });
}

export interface Fault {
  /** In wall time. */
  readonly at: number;
  readonly error: string;
  /** The input or object that the core was working on, such as `service /shop`. */
  readonly name?: string;
}

export class Faults {
  readonly #clock: Clock;
  readonly #setAside = new Map<string, Required<Fault>>();
  #exceptions: readonly { readonly at: number; readonly name: string | undefined }[] = [];
  #last: FaultRecord["last"] | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether inputs must be handled one by one, so that the next exception can be blamed on one of them. */
  get isWary(): boolean {
    return this.#setAside.size > 0 || (this.#exceptions.length > 0 && this.#recent().length > 0);
  }

  /** Grows if setting aside does not help, because each recovery takes CPU time from the other frameworks. */
  get restartDelayMs(): number {
    const excess = this.#recent().length - FAILURES_BEFORE_SET_ASIDE;
    return Math.min(RESTART_DELAY_MS * Math.max(1, excess), RESTART_DELAY_MS_MAX);
  }

  isSetAside(name: string): boolean {
    return this.#setAside.has(name);
  }

  /** For a failure that is not the core's, such as a failed write. */
  addFailure(error: string): void {
    const fault = this.#faultOf(error);
    this.#last = { ...fault, until: fault.at + FAILED_WRITE_LISTED_MS };
  }

  addException(error: string, name: string | undefined): void {
    const unnamed = this.#faultOf(error);
    this.#last = { ...unnamed, until: unnamed.at + FAILURE_MEMORY_MS };
    this.#exceptions = [...this.#recent(), { at: this.#clock.monotonicMs(), name }];
    if (name === undefined) return;
    const fault = { ...unnamed, name: name.slice(0, FAULT_CHARACTERS_MAX) };
    this.#last = { ...this.#last, ...fault };
    const count = this.#exceptions.filter((each) => each.name === name).length;
    if (count < FAILURES_BEFORE_SET_ASIDE || this.#setAside.size >= SET_ASIDE_MAX) return;
    this.#setAside.set(name, fault);
    this.#exceptions = this.#exceptions.filter((each) => each.name !== name);
  }

  /** Undefined if nothing has failed. */
  get record(): FaultRecord | undefined {
    return this.#last && { last: this.#last, setAside: [...this.#setAside.values()] };
  }

  #faultOf(error: string): Fault {
    return { at: this.#clock.wallMs(), error: error.slice(0, FAULT_CHARACTERS_MAX) };
  }

  #recent() {
    const since = this.#clock.monotonicMs() - FAILURE_MEMORY_MS;
    this.#exceptions = this.#exceptions.filter(({ at }) => at > since);
    return this.#exceptions;
  }
}
