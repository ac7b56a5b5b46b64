// Loads the exchanges recorded from Marathon, by area, in recording order.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { NOT_REPLAYED } from "./differences.ts";

const dir = join(import.meta.dirname, "..", "..", "recorded", "marathon");

/** The recorded apps serve their health checks with Python. The replay uses Node, so that it needs no other program. */
const PYTHON_SERVER = "python3 -m http.server $PORT0 --bind 127.0.0.1";
const NODE_SERVER = `exec '${process.execPath}' -e 'require("http").createServer((_, response) => response.end()).listen(process.env.PORT0, "127.0.0.1")'`;

export interface Exchange {
  readonly name: string;
  readonly request: {
    readonly method: string;
    readonly path: string;
    readonly headers: Readonly<Record<string, string>>;
    /** Text, JSON, or null for none. */
    readonly body: unknown;
  };
  readonly response: RecordedResponse;
}

export interface RecordedResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: unknown;
}

export const AREAS: readonly string[] = readdirSync(dir)
  .map((file) => file.replace(/\.jsonl$/, ""))
  .sort();

export function exchangesOf(area: string): readonly Exchange[] {
  const lines = readFileSync(join(dir, `${area}.jsonl`), "utf8")
    .replaceAll(PYTHON_SERVER, () => JSON.stringify(NODE_SERVER).slice(1, -1))
    .trim()
    .split("\n");
  return lines.map((line) => JSON.parse(line) as Exchange).filter(({ name }) => !NOT_REPLAYED.test(name));
}

export function isEventStream({ response }: Exchange): boolean {
  return headerOf(response, "content-type").includes("event-stream");
}

export function headerOf({ headers }: RecordedResponse, name: string): string {
  return Object.entries(headers).find(([each]) => each.toLowerCase() === name)?.[1] ?? "";
}
