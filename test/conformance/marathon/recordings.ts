// Loads the exchanges recorded from Marathon, by area, in recording order.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const folder = join(import.meta.dirname, "..", "..", "recorded", "marathon");

export interface Exchange {
  readonly name: string;
  readonly request: {
    readonly method: string;
    readonly path: string;
    readonly headers: Readonly<Record<string, string>>;
    /** Text, JSON, or null for none. */
    readonly body: unknown;
  };
  readonly response: Answered;
}

export interface Answered {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: unknown;
}

export const AREAS: readonly string[] = readdirSync(folder)
  .map((file) => file.replace(/\.jsonl$/, ""))
  .sort();

export function exchangesOf(area: string): readonly Exchange[] {
  const lines = readFileSync(join(folder, `${area}.jsonl`), "utf8")
    .trim()
    .split("\n");
  return lines.map((line) => JSON.parse(line) as Exchange);
}

export function isEventStream({ response }: Exchange): boolean {
  return headerOf(response, "content-type").includes("event-stream");
}

export function headerOf({ headers }: Answered, name: string): string {
  return Object.entries(headers).find(([each]) => each.toLowerCase() === name)?.[1] ?? "";
}
