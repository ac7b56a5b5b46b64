// Reads the line in which a test file declares what it guards, and finds the guards that CI leaves out.

const DECLARATION = /^\/\/ Guards\b.*/gm;
const GUARDS = /^\/\/ Guards: (data|access|data and access|a main workflow)\.$/;
const NOTHING = /^\/\/ Guards: nothing(?: beyond (\S+\.test\.ts))?\.$/;
/** Code that can leave a case out of CI. */
const OMISSION =
  /\b(IS_THOROUGH|TEPUI_THOROUGH|env\.CI)\b|\b(test|it|describe)(\.\w+)*\.(skip|only|todo)\b|\bskip\(\)/;
const IMPORT = /^import /;
const REASON = /^\s*\/\/ Not in CI: \S/;

function declarations(source: string): readonly string[] {
  return source.match(DECLARATION) ?? [];
}

/** A file without a declaration counts as a guard, so no file leaves the fixed part of CI by an oversight. */
export function guardsNothing(source: string): boolean {
  const [only = "", ...others] = declarations(source);
  return others.length === 0 && NOTHING.test(only);
}

/**
 * @param sources the text of the test files and their helpers, by path
 * @param isFixed whether the fixed part of CI runs a test file
 * @returns a message for each violation
 */
export function guardViolations(
  sources: ReadonlyMap<string, string>,
  isFixed: (path: string) => boolean,
): readonly string[] {
  return [...sources].flatMap(([path, source]) =>
    [
      ...(path.endsWith(".test.ts") ? fileViolations(path, source, isFixed) : []),
      ...(guardsNothing(source) ? [] : caseViolations(source)),
    ].map((violation) => `${path}: ${violation}`),
  );
}

function fileViolations(path: string, source: string, isFixed: (path: string) => boolean): readonly string[] {
  const [line, ...others] = declarations(source);
  if (others.length > 0) return ["it has several declarations"];
  if (line === undefined)
    return isFixed(path)
      ? []
      : ['it is outside the fixed part of CI, and lacks the line "// Guards: nothing."'];
  if (GUARDS.test(line)) return isFixed(path) ? [] : ["it is a guard, but is outside the fixed part of CI"];
  if (!NOTHING.test(line)) return [`"${line}" is not one of the declarations in docs/internals/testing.md`];
  const [, other] = NOTHING.exec(line) ?? [];
  return other === undefined || isFixed(other)
    ? []
    : [`it relies on ${other}, which is outside the fixed part of CI`];
}

function caseViolations(source: string): readonly string[] {
  const lines = source.split("\n");
  return lines.flatMap((line, at) =>
    OMISSION.test(line) && !IMPORT.test(line) && !REASON.test(lines[at - 1] ?? "")
      ? `line ${at + 1} leaves a case out of CI; if the case guards nothing, put "// Not in CI: REASON" above it`
      : [],
  );
}
