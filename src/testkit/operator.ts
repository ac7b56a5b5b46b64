// The client with which a simulation acts as the cluster's operator. No fault affects its machine.
import type { Platform } from "../frameworks/sdk/platform.ts";
import { connectToLeader } from "../frameworks/sdk/transport/leader-client.ts";
import { delay } from "../kernel/concurrency/timers.ts";

const POLL_INTERVAL_MS = 100;

export class Operator {
  readonly connection: { readonly masters: readonly string[]; readonly platform: Required<Platform> };

  constructor(connection: Operator["connection"]) {
    this.connection = connection;
  }

  /** @throws Error with the response, if the leader refuses the request */
  async post(path: string, body: object): Promise<string> {
    const client = connectToLeader(this.connection);
    const request = { method: "POST", path, body: JSON.stringify(body) } as const;
    const { status, text } = await client.requestText(request).finally(() => client.close());
    if (status >= 300) throw new Error(text);
    return text;
  }

  /** Returns false on timeout. */
  async until(condition: () => boolean, timeoutMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    for (let leftMs = timeoutMs; !condition(); leftMs -= POLL_INTERVAL_MS) {
      if (leftMs <= 0) return false;
      await this.pause();
    }
    return true;
  }

  pause(): Promise<void> {
    return delay(this.connection.platform.clock, POLL_INTERVAL_MS);
  }
}
