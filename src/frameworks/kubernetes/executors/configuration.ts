// The executor's side of the hello and configure exchange.
import { mkdir, rename, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Executor, type PlatformTimer, Semaphore } from "../../sdk/index.ts";
import type { Addresses, Configure, Hello } from "../protocol.ts";
import { HELLO_INTERVAL_MS, HELLO_RETRY_MS } from "./limits.ts";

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
      await writePrivateFiles(this.#options.directory, Object.fromEntries(changed));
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

/** Replaces each file atomically. All are written before the first is renamed, because certificates and keys pair up. */
export async function writePrivateFiles(
  directory: string,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const paths = Object.entries(files).map(([name, text]) => [join(directory, basename(name)), text] as const);
  for (const [path, text] of paths) await writeFile(`${path}.new`, text, { mode: 0o600 });
  for (const [path] of paths) await rename(`${path}.new`, path);
}
