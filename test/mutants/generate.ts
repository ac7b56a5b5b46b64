// Lists the population of mutants, and compiles a sample of it into the sources.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { cachedJson } from "./cache.ts";
import type { Branch, Span } from "./probes.ts";
import { ROOT } from "./sandbox.ts";
import { analyze, instrument, type Mutation } from "./stryker.ts";

export interface Target {
  readonly file: string;
  readonly source: string;
  readonly branches: readonly Branch[];
  /** Probes are numbered across all targets. */
  readonly firstProbe: number;
}

export interface Mutant extends Mutation, Span {
  /** It stays the same when other lines of the file change. */
  readonly id: string;
  readonly target: Target;
  readonly original: string;
  /** It removes an early return, a refusal or an authorization. */
  readonly removesGuard: boolean;
}

const read = (file: string) => readFileSync(join(ROOT, file), "utf8");

export async function listPopulation(files: readonly string[]) {
  const analyzer = read("test/mutants/probes.ts") + read("test/mutants/stryker.ts");
  const targets: Target[] = [];
  const mutants: Mutant[][] = [];
  let firstProbe = 0;
  for (const file of files) {
    const source = read(file);
    const { branches, guards, mutations } = await cachedJson(analyzer + source, () => analyze(file, source));
    const target = { file, source, branches, firstProbe };
    firstProbe += branches.length;
    targets.push(target);
    mutants.push(identify(target, mutations, guards));
  }
  return { targets, mutants: mutants.flat() };
}

function identify(target: Target, mutations: readonly Mutation[], guards: readonly Span[]): Mutant[] {
  const lines = [...target.source.matchAll(/^.*/gm)];
  const offsetOf = ({ line, column }: Mutation["location"]["start"]) => (lines[line]?.index ?? 0) + column;
  const counts = new Map<string, number>();
  return mutations.map(({ mutatorName, replacement, location }) => {
    const [start, end] = [offsetOf(location.start), offsetOf(location.end)];
    const original = target.source.slice(start, end);
    const key = [target.file, lines[location.start.line]?.[0].trim(), original, replacement].join("\0");
    counts.set(key, (counts.get(key) ?? 0) + 1);
    const id = hash("sha1", `${key}${counts.get(key)}`).slice(0, 10);
    const removesGuard =
      replacement === "false" && guards.some((each) => each.start === start && each.end === end);
    return { id, target, original, start, end, mutatorName, replacement, location, removesGuard };
  });
}

export async function compileSample(sample: readonly Mutant[]) {
  const { files, mutants } = await instrument(
    [...Map.groupBy(sample, ({ target }) => target)].map(([{ file, source }, group]) => ({
      name: file,
      content: source,
      mutate: group.map(({ location }) => location),
    })),
  );
  const switchOf = ({ id, target, location, replacement }: Mutant): string => {
    const compiled = mutants.find((each) =>
      isDeepStrictEqual(
        [each.fileName, each.location, each.replacement],
        [target.file, location, replacement],
      ),
    );
    if (compiled === undefined) throw new Error(`Stryker did not compile the mutant ${id}`);
    return compiled.id;
  };
  return { switchOf, sources: new Map(files.map(({ name, content }) => [name, content])) };
}
