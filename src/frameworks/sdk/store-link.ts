// Sends requests to the leading master, following redirects and retrying across failovers. Retries are safe because the
// masters deduplicate store changes by id.
import { leaderOf, textOf } from "./answers.ts";
import { FrameworkError } from "./errors.ts";
import {
  BACKOFF_FACTOR,
  BACKOFF_MS_MAX,
  BACKOFF_MS_MIN,
  CALL_TIMEOUT_MS,
  REDIRECTS_MAX,
  REQUEST_TIMEOUT_MS,
  STORE_SILENCE_MS_MAX,
} from "./limits.ts";
import {
  type Outside,
  type Transport,
  type TransportAnswer,
  type TransportRequest,
  timeoutFields,
} from "./outside.ts";
import { wholeText } from "./store-body.ts";

export interface StoreLinkOptions {
  /** `host:port` of one or more masters. */
  readonly masters: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly transport: Transport;
  readonly outside: Outside;
  /** How long a request is retried until a leader responds. Milliseconds. */
  readonly patienceMs: number;
  /** Clients that share a route find the leader only once, which is slow while some masters are down. */
  readonly route?: Route;
}

export interface Route {
  leader?: string | undefined;
  /** Index of the master to try while no leader is known. */
  next: number;
}

export interface Question extends Pick<TransportRequest, "method" | "path" | "body" | "isStream" | "signal"> {
  /** The master may need a long time to respond. */
  readonly isLong?: boolean;
}

interface Attempt {
  readonly answer?: TransportAnswer;
  readonly problem?: string;
  /** The response redirected to the leader. */
  readonly isElsewhere?: boolean;
}

const TOO_MANY_CALLS = 429;
/** Retryable statuses. A master of an older release responds with 404. */
const PASSING: ReadonlySet<number> = new Set([307, 404, TOO_MANY_CALLS, 503]);

export class StoreLink {
  readonly #options: StoreLinkOptions;
  readonly #route: Route;

  constructor(options: StoreLinkOptions) {
    this.#options = options;
    this.#route = options.route ?? { next: 0 };
  }

  /**
   * Returns the leader's response. Its body can still be truncated by a failover.
   * @throws FrameworkError "connection-lost" if no leader responds in time, "stopped" if the signal is aborted
   */
  async ask(question: Question): Promise<TransportAnswer> {
    const { clock } = this.#options.outside;
    const until = clock.monotonicMs() + this.#options.patienceMs;
    for (let failures = 0; ; failures++) {
      const { answer, problem = "", isElsewhere } = await this.#attempt(question);
      if (answer !== undefined) return answer;
      if (question.signal?.aborted === true) throw new FrameworkError("stopped", "the request was aborted");
      if (clock.monotonicMs() >= until) throw new FrameworkError("connection-lost", problem);
      if (isElsewhere !== true || failures >= REDIRECTS_MAX) await this.pause(failures, question.signal);
    }
  }

  /** Like `request`, but reads the whole body and retries if it is truncated. */
  async askText(question: Question): Promise<{ readonly status: number; readonly text: string }> {
    for (let failures = 0; ; failures++) {
      const answer = await this.ask(question);
      const text = await wholeText(answer, this.#options.outside.clock, STORE_SILENCE_MS_MAX);
      if (text !== null) return { status: answer.status, text };
      await this.pause(failures, question.signal);
    }
  }

  /** Exponential backoff with jitter. */
  pause(failures: number, signal?: AbortSignal): Promise<void> {
    const { clock, random } = this.#options.outside;
    const round = Math.floor(failures / this.#options.masters.length);
    const longest = Math.min(BACKOFF_MS_MIN * BACKOFF_FACTOR ** round, BACKOFF_MS_MAX);
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal?.removeEventListener("abort", end);
        resolve();
      };
      const timer = clock.after(longest * (0.5 + random.uint32() / 2 ** 33), end);
      signal?.addEventListener("abort", end);
    });
  }

  async #attempt({ isLong = false, ...question }: Question): Promise<Attempt> {
    const { masters, headers, transport, outside } = this.#options;
    const master = this.#route.leader ?? masters[this.#route.next++ % masters.length] ?? "";
    const type = question.body === undefined ? {} : { "Content-Type": "application/json" };
    try {
      const answer = await transport.request({
        ...question,
        master,
        headers: { ...headers, ...type },
        ...timeoutFields(isLong ? CALL_TIMEOUT_MS : REQUEST_TIMEOUT_MS),
      });
      if (!PASSING.has(answer.status)) {
        this.#route.leader = master;
        return { answer };
      }
      const leader = leaderOf(answer);
      if (answer.status !== TOO_MANY_CALLS) this.#lost(master, leader);
      const text = await textOf(answer, outside.clock);
      const said =
        answer.status === 404
          ? "runs an older release that has no key-value store"
          : `responded with ${answer.status} ${text}`;
      return { problem: `${master} ${said}`.trimEnd(), isElsewhere: leader !== undefined };
    } catch (error) {
      this.#lost(master, undefined);
      return { problem: error instanceof Error ? error.message : String(error) };
    }
  }

  /** A concurrent request may already have found the new leader. */
  #lost(master: string, next: string | undefined): void {
    if (this.#route.leader === undefined || this.#route.leader === master) this.#route.leader = next;
  }
}
