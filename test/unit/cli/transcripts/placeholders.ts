// Replaces the parts of the output that depend on the seed or the release. A command can use RUN1, RUN2 and DIR too.
import { buildVersion, packageVersion } from "../../../../src/host/version.ts";

const RUN_ID = /\d{14}[A-Za-z0-9]{5}/g;
const MASKS: readonly (readonly [RegExp, string])[] = [
  [/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(-[SO]?\d+)?/g, "UUID"],
  [/(\d{4}-\d\d-\d\d[T ]|\b)\d\d:\d\d(:\d\d)?(\.\d+)?(Z|\+0000)?/g, "TIME"],
  [/(?<!":)\b[0-9a-f]{8,}\b/g, "HEX"],
  [/\b((\d+m)?\d+(\.\d+)? ?m?s|\d+h\d+m|\d+ min)\b/g, "DURATION"],
  [/(?<=entry |^TIME +|(?:voter|leader) +|^\{"index":|"id":"(?=\d+ ))\d+/gm, "N"],
  [/\b1\d{12}(\.\d+)?\b/g, "TIME"],
  [/\b3[12]\d{3}\b/g, "PORT"],
  [/(?<=\S) {2,}/g, "  "],
];

export class Placeholders {
  readonly #directory: string;
  readonly #runs: string[] = [];

  constructor(directory: string) {
    this.#directory = directory;
  }

  mask(text: string): string {
    const named = text
      .replaceAll(this.#directory, "DIR")
      .replaceAll(buildVersion(), "RELEASE")
      .replaceAll(packageVersion(), "RELEASE")
      .replace(RUN_ID, (id) => `RUN${this.#runs.indexOf(id) + 1 || this.#runs.push(id)}`);
    return MASKS.reduce((masked, [pattern, name]) => masked.replace(pattern, name), named);
  }

  expand(command: string): string {
    return command
      .replaceAll("DIR", this.#directory)
      .replace(/RUN(\d+)/g, (name, number) => this.#runs[Number(number) - 1] ?? name);
  }
}
