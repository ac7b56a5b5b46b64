// A user of a test cluster, who runs the CLI and calls the APIs with one credential.
import { expect } from "vitest";
import { expectOk, type HttpResponse, request } from "../../../src/cli/client/http.ts";
import {
  authorizationFromEnvironment,
  authorizationHeaders,
} from "../../../src/contract/auth/authorization-header.ts";
import type { Backend, Environment } from "./backend.ts";
import { until } from "./until.ts";

const REQUEST_TIMEOUT_MS = 10_000;
const SERVICES_PATH = /^\/v[12]\//;

interface Output {
  stdout: string;
  stderr: string;
  /** Both streams. */
  output: string;
}

interface Result extends Output {
  readonly code: number | null;
}

interface RunningCommand {
  readonly ended: Promise<Result>;
  /** Both streams so far. */
  output(): string;
  interrupt(): Promise<Result>;
}

/**
 * A `line` holds the arguments of `tepui`, separated by spaces, except within single quotes. An `input` is sent to standard
 * input, as JSON unless it is a string.
 */
export class User {
  readonly env: Environment;
  readonly #backend: Backend;
  /** The daemon that responded last is tried first. */
  readonly #apis: Record<"masters" | "services", readonly string[]>;

  constructor(backend: Backend, env: Environment) {
    this.#backend = backend;
    this.env = env;
    this.#apis = {
      masters: backend.masters.map(({ api }) => api),
      services: backend.services.map(({ api }) => api),
    };
  }

  /** Options for the SDK's clients. */
  get connection() {
    const { TEPUI_TOKEN: token, TEPUI_PRINCIPAL: principal = "", TEPUI_SECRET: secret = "" } = this.env;
    const masters = this.#backend.masters.map(({ api }) => api);
    return { masters, ...(token === undefined ? { credentials: { principal, secret } } : { token }) };
  }

  start(line: string, input: string | object = ""): RunningCommand {
    const texts: Output = { stdout: "", stderr: "", output: "" };
    const { exited, interrupt } = this.#backend.startCli({
      args: [...line.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word),
      env: this.env,
      input: typeof input === "string" ? input : JSON.stringify(input),
      onOutput(stream, text) {
        texts[stream] += text;
        texts.output += text;
      },
    });
    const ended = exited.then((code) => ({ code, ...texts }));
    return {
      ended,
      output: () => texts.output,
      interrupt() {
        interrupt();
        return ended;
      },
    };
  }

  attempt(line: string, input?: string | object): Promise<Result> {
    return this.start(line, input).ended;
  }

  async succeeds(line: string, input?: string | object): Promise<Result> {
    const result = await this.attempt(line, input);
    expect(result.code, `tepui ${line}: ${result.output}`).toBe(0);
    return result;
  }

  /** The command must succeed. @returns its standard output */
  async run(line: string, input?: string | object): Promise<string> {
    return (await this.succeeds(line, input)).stdout;
  }

  /** @returns both streams */
  async fails(line: string, input?: string | object): Promise<string> {
    const { code, output } = await this.attempt(line, input);
    expect(code, `tepui ${line}: ${output}`).not.toBe(0);
    return output;
  }

  /** Repeats the command until it succeeds and its standard output has the text. */
  shows(line: string, text: string | RegExp): Promise<void> {
    return until(async () => expect(await this.run(line)).toMatch(text));
  }

  /** Calls the services or the masters, depending on the path. Skips those that are down or redirect. */
  async request(method: string, path: string, body?: object): Promise<HttpResponse> {
    const kind = SERVICES_PATH.test(path) ? "services" : "masters";
    const credentials = authorizationHeaders(authorizationFromEnvironment(this.env));
    let cause: unknown;
    for (const api of this.#apis[kind]) {
      try {
        const response = await request(`http://${api}${path}`, {
          method,
          body,
          credentials,
          timeoutMs: REQUEST_TIMEOUT_MS,
        });
        if (response.status === 307) continue;
        this.#apis[kind] = [...new Set([api, ...this.#apis[kind]])];
        return response;
      } catch (error) {
        cause = error;
      }
    }
    throw new Error(`none of the ${kind} served ${method} ${path}`, { cause });
  }

  /** @throws Error unless the status is 200 */
  async get(path: string): Promise<string> {
    return expectOk(await this.request("GET", path));
  }

  /** @throws Error unless the status is 200 */
  async post(path: string, body: object): Promise<string> {
    return expectOk(await this.request("POST", path, body));
  }
}
