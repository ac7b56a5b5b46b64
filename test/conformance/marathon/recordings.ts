// Loads the exchanges recorded from Marathon, by area, in recording order.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const dir = join(import.meta.dirname, "..", "..", "recorded", "marathon");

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
    .trim()
    .split("\n");
  return lines.map((line) => JSON.parse(line) as Exchange);
}

export function isEventStream({ response }: Exchange): boolean {
  return headerOf(response, "content-type").includes("event-stream");
}

export function headerOf({ headers }: RecordedResponse, name: string): string {
  return Object.entries(headers).find(([each]) => each.toLowerCase() === name)?.[1] ?? "";
}
