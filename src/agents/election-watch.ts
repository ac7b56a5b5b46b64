// Makes an agent's connection follow an election.
import { type GroupTerm, parseTerm } from "../contract/election/protocol.ts";
import type { AskLeader, LeaderTracker, Watch } from "../contract/election/tracker.ts";
import { CROWDED_ASK_BEFORE_TIMEOUT_MS } from "./limits.ts";

export interface Election {
  readonly tracker: LeaderTracker;
  readonly ask: AskLeader;
}

/**
 * The agents that the leader lets reconnect at once hold a request at the other masters all the time. In a large cluster, the
 * rest ask only after they have missed a ping, so that the followers' work stays bounded.
 */
export class ElectionWatch {
  readonly #election: Election;
  readonly #onNewLeader: (leader: string) => void;
  #watch: Watch | undefined;
  #registered: { readonly master: string; readonly term: GroupTerm } | undefined;
  /** Before its first registration, an agent may be one of thousands that start together. */
  #isCrowded = true;

  constructor(election: Election, onNewLeader: (leader: string) => void) {
    this.#election = election;
    this.#onNewLeader = onNewLeader;
  }

  onDial(master: string): void {
    if (!this.#isCrowded) this.#start(master);
  }

  onRegistered(master: string, termText: string | undefined, isCrowded: boolean): void {
    this.end();
    this.#isCrowded = isCrowded;
    const term = parseTerm(termText);
    if (term === undefined) return;
    this.#election.tracker.found(master, term);
    this.#registered = { master, term };
    if (!isCrowded) this.#start(master).respondedIn(term);
  }

  onFrame(silenceMsMax: number): void {
    if (!this.#isCrowded || this.#registered === undefined) return;
    const { master, term } = this.#registered;
    this.#start(master, silenceMsMax - CROWDED_ASK_BEFORE_TIMEOUT_MS).respondedIn(term);
  }

  end(): void {
    this.#watch?.end();
    this.#watch = undefined;
    this.#registered = undefined;
  }

  #start(master: string, delayMs?: number): Watch {
    const { tracker, ask } = this.#election;
    this.#watch?.end();
    const delay = delayMs === undefined ? {} : { delayMs };
    this.#watch = tracker.watch({ master, ask, onNewLeader: this.#onNewLeader, ...delay });
    return this.#watch;
  }
}
