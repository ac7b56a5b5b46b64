// Finds the files on which a test's result depends: the product's sources, and the test's own files.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { dirname, join, matchesGlob } from "node:path";

/** The product, its build, and the files that Vitest loads for every test. */
const COMMON = [
  /^(src|web|bin|clients|packages|examples|monitoring)\/(?!.*\.md$)/,
  /^scripts\/(package\/|build-java\.ts$|[^/]*\.mjs$)/,
  /^((package|tsconfig)[^/]*\.json|vitest\.config\.ts)$/,
  /^test\/suites\/(admission|load-setup|load-sources|task-weight)\.ts$/,
  /^test\/support\/(build-bundle|restore-globals)\.ts$/,
];
/** It decides only the order of the tests. */
const DURATIONS = "test/suites/durations.json";
const SCRIPT = /\.(ts|mjs)$/;
const COMMENT = /^\s*(\/\/|\/\*|\* ).*/gm;
/** A quoted path or pattern, up to its first variable. */
const LITERAL = /["'`}]([\w./*{},@-]+)(?=["'`$ ])/g;
/** The commas between the arguments of `join`. */
const SEPARATOR = /",\s*"/g;

export function digest(parts: readonly unknown[]): string {
  return createHash("sha256").update(JSON.stringify(parts)).digest("hex").slice(0, 20);
}

/** Includes uncommitted changes and new files. It reads each file once, so it does not notice later edits. */
export class Inputs {
  readonly #root: string;
  readonly #files: ReadonlySet<string>;
  readonly #directories = new Map<string, string[]>();
  readonly #digests = new Map<string, string>();
  readonly #references = new Map<string, readonly Reference[]>();

  constructor(root: string) {
    this.#root = root;
    const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    const listed = execFileSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: 2 ** 26 }).split("\0");
    const isFile = (path: string) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile();
    this.#files = new Set(listed.filter(isFile).sort());
    for (const path of this.#files)
      for (let directory = dirname(path); directory !== "."; directory = dirname(directory))
        if (this.#directories.get(directory)?.push(path) === undefined)
          this.#directories.set(directory, [path]);
  }

  has(path: string): boolean {
    return this.#files.has(path);
  }

  common(): readonly string[] {
    return [...this.#files].filter(isCommon);
  }

  /** Returns the test file, and all that it imports or names, directly or through its helpers. */
  of(test: string): readonly string[] {
    const [found, scripts] = [new Set([test]), new Set([test])];
    for (const script of scripts)
      for (const { path, runs } of this.#referencesOf(script)) {
        found.add(path);
        if (runs) scripts.add(path);
      }
    return [...found].sort();
  }

  digestOf(paths: readonly string[]): string {
    for (const path of paths)
      if (!this.#digests.has(path))
        this.#digests.set(path, createHash("sha256").update(this.#read(path)).digest("hex"));
    return digest(paths.map((path) => [path, this.#digests.get(path)]));
  }

  #read(path: string): Buffer {
    return readFileSync(join(this.#root, path));
  }

  #referencesOf(script: string): readonly Reference[] {
    const references = this.#references.get(script) ?? this.#findReferences(script);
    this.#references.set(script, references);
    return references;
  }

  /** Errs towards too many files, which costs only a repeated test. */
  #findReferences(script: string): readonly Reference[] {
    const code = this.#read(script).toString().replace(COMMENT, "");
    const directory = dirname(script);
    const literals = [...`${code}\n${code.replace(SEPARATOR, "/")}`.matchAll(LITERAL)];
    const names = [...new Set(literals.map(([, name = ""]) => name))];
    const named = names.flatMap((name) => this.#resolve(directory, name));
    const patterns = code.includes("globSync") ? names.filter((name) => /^(?!\*\*).*\*/.test(name)) : [];
    const matched = patterns.flatMap((pattern) => this.#match([pattern, join(directory, pattern)]));
    // A script that knows its own directory can compute the name of any fixture in it.
    const fixtures = code.includes("import.meta.") ? (this.#directories.get(directory) ?? []) : [];
    const beside = fixtures.filter((path) => dirname(path) === directory && !SCRIPT.test(path));
    return [
      ...named.map((path) => ({ path, runs: SCRIPT.test(path) })),
      ...[...matched, ...beside].map((path) => ({ path, runs: false })),
    ].filter(({ path }) => !isCommon(path) && path !== DURATIONS);
  }

  /** A name may be relative to the script or to the root. */
  #resolve(directory: string, name: string): readonly string[] {
    // A variable completes a name such as `histories/v`.
    const stem = /^\.\.\/.*\/[^/.]+$/.test(name) ? dirname(join(directory, name)) : undefined;
    const found = [join(directory, name), name].flatMap((candidate) => {
      const path = candidate.replace(/\/$/, "");
      if (this.#files.has(path)) return path;
      return path.includes("/") ? this.#fixturesIn(path, directory) : [];
    });
    return found.length > 0 || stem === undefined ? found : this.#fixturesIn(stem, directory);
  }

  #fixturesIn(directory: string, from: string): readonly string[] {
    const files = `${from}/`.startsWith(`${directory}/`) ? [] : (this.#directories.get(directory) ?? []);
    // A word such as "services" can be the name of a directory of other tests.
    return files.some((path) => path.endsWith(".test.ts")) ? [] : files;
  }

  #match(patterns: readonly string[]): readonly string[] {
    return patterns.flatMap((pattern) => {
      const base = dirname(pattern.replace(/[*{].*/, "x"));
      const candidates = base === "." ? [...this.#files] : (this.#directories.get(base) ?? []);
      return candidates.filter((path) => !isCommon(path) && matchesGlob(path, pattern));
    });
  }
}

interface Reference {
  readonly path: string;
  /** Whether the test may run the file, so that its own references count too. */
  readonly runs: boolean;
}

function isCommon(path: string): boolean {
  return COMMON.some((pattern) => pattern.test(path));
}
