// The executor's side of the hello and configure exchange.
import { isDeepStrictEqual } from "node:util";
import { type Executor, type PlatformTimer, Semaphore } from "../../sdk/index.ts";
import type { Addresses, Configure, Hello } from "../protocol.ts";
import { HELLO_INTERVAL_MS, HELLO_RETRY_MS } from "./limits.ts";
import { replaceFileSet } from "./private-files.ts";

export interface ConfigurationOptions {
  readonly executor: Pick<Executor, "clock" | "message">;
  /** Where the files of a configuration are written. */
  readonly directory: string;
  readonly hello: () => Omit<Hello, "kind" | "revision">;
  readonly apply: (configuration: Configure, changedFiles: ReadonlySet<string>) => Promise<void>;
}

export class ConfigurationExchange {
  readonly #options: ConfigurationOptions;
  readonly #inOrder = new Semaphore(1);
  #applied: Configure | undefined;
  #timer: PlatformTimer | undefined;
  #isStopped = false;

  constructor(options: ConfigurationOptions) {
    this.#options = options;
  }

  get isConfigured(): boolean {
    return this.#applied !== undefined;
  }

  /** Sends a hello now, and then periodically. */
  sendHello(): void {
    if (this.#isStopped) return;
    const { executor, hello } = this.#options;
    const message: Hello = { kind: "hello", ...hello(), revision: this.#applied?.revision ?? null };
    void executor.message(JSON.stringify(message));
    this.#timer?.cancel();
    const delayMs = this.isConfigured ? HELLO_INTERVAL_MS : HELLO_RETRY_MS;
    this.#timer = executor.clock.after(delayMs, () => this.sendHello());
  }

  /** If this fails, the configuration stays as it was, and the response to the next hello is applied instead. */
  receive(message: Configure | Addresses): Promise<void> {
    return this.#inOrder.run(async () => {
      const configuration = message.kind === "configure" ? message : withAddresses(this.#applied, message);
      if (this.#isStopped || configuration === undefined || isDeepStrictEqual(configuration, this.#applied))
        return;
      const changed = Object.entries(configuration.files).filter(
        ([name, text]) => this.#applied?.files[name] !== text,
      );
      if (changed.length > 0) await replaceFileSet(this.#options.directory, configuration.files);
      await this.#options.apply(configuration, new Set(changed.map(([name]) => name)));
      this.#applied = configuration;
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}

function withAddresses(
  current: Configure | undefined,
  { gateway, apiServers }: Addresses,
): Configure | undefined {
  return current && { ...current, gateway, apiServers };
}
