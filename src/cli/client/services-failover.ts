// Abandons a request to a services process that is silent and has been replaced. One that is only busy keeps its requests.

import { setTimeout as sleep } from "node:timers/promises";
import { ASK_OTHERS_AFTER_MS } from "../../contract/election/limits.ts";
import { type HttpResponse, type RequestOptions, request } from "./http.ts";

/** The abandoned request may have taken effect. */
export class ReplacedError extends Error {
  readonly successor: string;

  constructor(address: string, successor: string) {
    super(`the services process at ${address} does not respond, and the one at ${successor} has taken over`);
    this.successor = successor;
  }
}

export interface Succession {
  /** Returns the process that serves requests now. */
  find(): Promise<string | undefined>;
  /** The pause between two calls of `find`. */
  readonly intervalMs: number;
}

/** @throws ReplacedError, or as `request` */
export async function requestUnlessReplaced(
  address: string,
  path: string,
  options: RequestOptions,
  succession: Succession,
): Promise<HttpResponse> {
  const abort = new AbortController();
  const { signal } = abort;
  findSuccessor(address, succession, signal).then(
    (successor) => abort.abort(new ReplacedError(address, successor)),
    () => undefined,
  );
  try {
    return await request(`http://${address}${path}`, { ...options, signal });
  } catch (error) {
    throw signal.reason ?? error;
  } finally {
    abort.abort();
  }
}

/** Rejects when the signal is aborted. The masters are asked only while a ping is unanswered, because that costs more. */
async function findSuccessor(address: string, { find, intervalMs }: Succession, signal: AbortSignal) {
  let isPinging = false;
  for (;;) {
    await sleep(intervalMs, undefined, { signal });
    if (isPinging) {
      const current = await find().catch(() => undefined);
      if (current !== undefined && current !== address) return current;
    } else {
      isPinging = true;
      void respondsToPing(address, { signal, timeoutMs: 0 }).then((responds) => (isPinging = !responds));
    }
  }
}

export function respondsToPing(
  address: string,
  options: RequestOptions = { timeoutMs: 2 * ASK_OTHERS_AFTER_MS },
): Promise<boolean> {
  return request(`http://${address}/ping`, { ...options, credentials: {} }).then(
    () => true,
    () => false,
  );
}
