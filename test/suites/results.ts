// Records the result and the duration of each test file, so that `--resume` can skip the files that have passed.

import {
  accessSync,
  appendFileSync,
  constants,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { CACHE } from "../support/cache.ts";
import { digest, Inputs } from "./inputs.ts";
import { pathOf } from "./shards.ts";

const DIRECTORY = "file-results";
/** These variables change what a test does. */
const SETTINGS = ["TEPUI_SEED", "TEPUI_TEST_BACKEND", "TEPUI_TEST_CNI_PLUGINS"];
const THOROUGH = "test/support/thorough.ts";

export interface FileResult {
  readonly id: string;
  readonly passed: boolean;
  readonly seconds: number;
  /** How many of its tests passed. */
  readonly tests: number;
}

interface Recorded extends FileResult {
  readonly key: string;
  readonly endedAtMs: number;
}

/** The product's sources and the settings select a file of results. A result in it counts until the test's own files change. */
export class Results {
  readonly #inputs: Inputs;
  readonly #file: string;
  readonly #isThorough: boolean;
  readonly #keys = new Map<string, string>();

  constructor(root: string, env = process.env, cache = CACHE) {
    this.#inputs = new Inputs(root);
    this.#isThorough = env.TEPUI_THOROUGH === "1";
    const settings = [process.getuid?.(), ...SETTINGS.map((name) => env[name] ?? "")];
    const sources = this.#inputs.digestOf(this.#inputs.common());
    this.#file = join(cache, DIRECTORY, `${digest([sources, settings])}.jsonl`);
  }

  /** Call it before the file runs, so that an edit during the run voids the result. */
  keyOf(id: string): string {
    let key = this.#keys.get(id);
    if (key === undefined) {
      const own = this.#inputs.of(pathOf(id));
      key = digest([id, this.#inputs.digestOf(own), this.#isThorough && own.includes(THOROUGH)]);
      this.#keys.set(id, key);
    }
    return key;
  }

  record(result: FileResult): void {
    const recorded: Recorded = { ...result, key: this.keyOf(result.id), endedAtMs: Date.now() };
    mkdirSync(dirname(this.#file), { recursive: true });
    appendFileSync(this.#file, `${JSON.stringify(recorded)}\n`);
  }

  /** Returns the last result of each file that still counts, by the file's id. */
  latest(sinceMs = 0): ReadonlyMap<string, FileResult> {
    const counts = ({ id, key, endedAtMs }: Recorded) =>
      endedAtMs >= sinceMs && this.#inputs.has(pathOf(id)) && key === this.keyOf(id);
    return new Map(read(this.#file).flatMap((result) => (counts(result) ? [[result.id, result]] : [])));
  }

  passed(): readonly string[] {
    return [...this.latest().values()].flatMap(({ id, passed }) => (passed ? id : [])).sort();
  }
}

/** Without git or a writable cache, the tests still run. */
export function openResults(root: string): Results | undefined {
  if (!existsSync(join(root, ".git"))) return undefined;
  try {
    mkdirSync(join(CACHE, DIRECTORY), { recursive: true });
    accessSync(join(CACHE, DIRECTORY), constants.W_OK);
    return new Results(root);
  } catch (error) {
    process.stderr.write(`The results are not recorded: ${error}\n`);
    return undefined;
  }
}

/** Returns the seconds of each file's last pass, on any sources. */
export function measuredDurations(cache = CACHE): Readonly<Record<string, number>> {
  const passes = globSync("*.jsonl", { cwd: join(cache, DIRECTORY) })
    .flatMap((name) => read(join(cache, DIRECTORY, name)))
    .filter(({ passed }) => passed)
    .sort((a, b) => a.endedAtMs - b.endedAtMs);
  return Object.fromEntries(passes.map(({ id, seconds }) => [id, seconds]));
}

/** Omits a line that a full disk or a kill has cut short. */
function read(file: string): readonly Recorded[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.filter((line) => /^\{[^{]*\}$/.test(line)).map((line) => JSON.parse(line));
}
