// Renders the SDK reference as Markdown from the exported declarations and their doc comments.
import { join, relative } from "node:path";
import ts from "typescript";
import { code, fenced, fileName, type Pages, page, row, table } from "./markdown.ts";
import { docComment, exportsOf, isMesosMessage, ROOT } from "./program.ts";

const PACKAGE_EXPORTS: Readonly<Record<string, { readonly default: string }>> = ts.readConfigFile(
  join(ROOT, "package.json"),
  ts.sys.readFile,
).config.exports;

export const ENTRY_POINTS = {
  "tepui/sdk": sourceOf("./sdk"),
  "tepui/sdk/agent": sourceOf("./sdk/agent"),
  "tepui/framework": sourceOf("./framework"),
  "tepui/simulation": sourceOf("./simulation"),
};

/** An export is on the first page of its entry point whose pattern matches its source file, or else on the one without a pattern. */
const SUBJECTS: readonly Subject[] = [
  { title: "Schedulers", module: "tepui/sdk" },
  {
    title: "Tasks",
    module: "tepui/sdk",
    files: /\/tasks\/|time-limits|kill-cause|launch-failure|\/workload\.ts/,
  },
  {
    title: "Demand and admission",
    module: "tepui/sdk",
    files: /demand|admission|restart|placement|\/limits/,
  },
  { title: "Executors", module: "tepui/sdk", files: /executor/ },
  { title: "Key-value store", module: "tepui/sdk", files: /\/store|declarations/ },
  { title: "Volumes", module: "tepui/sdk", files: /volume|storage/ },
  { title: "Images", module: "tepui/sdk", files: /images/ },
  { title: "Networks", module: "tepui/sdk", files: /network/ },
  { title: "Namespaces", module: "tepui/sdk", files: /namespace|policy|maxima/ },
  { title: "Running containers", module: "tepui/sdk/agent" },
  { title: "Framework runtime", module: "tepui/framework" },
  { title: "Simulation", module: "tepui/simulation" },
];

const KINDS = [
  ["Classes", ts.SymbolFlags.Class],
  ["Functions and constants", ts.SymbolFlags.Value],
  ["Types", ts.SymbolFlags.Type],
] as const;

const INTRO = `The \`tepui\` package has these entry points: \`tepui/sdk\` for [writing a framework](../guides/writing-a-framework.md),
\`tepui/sdk/agent\` for the files, streams and processes of its running containers,
\`tepui/framework\` for [supplying only its decisions](../guides/writing-a-framework.md#use-the-framework-runtime), and
\`tepui/simulation\` for [testing it against a simulated cluster](../guides/testing-a-framework.md).`;

const NOTATION = "A `?` marks an optional property. The `readonly` modifier is omitted.";

interface Subject {
  readonly title: string;
  readonly module: keyof typeof ENTRY_POINTS;
  readonly files?: RegExp;
}

interface Export {
  readonly name: string;
  readonly symbol: ts.Symbol;
  /** The text of the `@deprecated` tag. */
  readonly deprecation: string | undefined;
}

export function sdkReference(program: ts.Program): Pages {
  const checker = program.getTypeChecker();
  const modules = Object.entries(ENTRY_POINTS).map(([name, file]) => ({
    name,
    exports: exportsOf(program, file)
      .map((symbol) => resolveExport(checker, symbol))
      .toSorted((a, b) => a.name.localeCompare(b.name, "en")),
  }));
  const deprecated = modules.flatMap(({ exports }) =>
    exports.flatMap((each) => deprecatedRows(checker, each)),
  );
  const sections = modules.map(({ name, exports }) => moduleSection(checker, name, exports));
  const overview = page([
    "# SDK reference",
    INTRO,
    ...sections.flatMap(({ blocks }) => blocks),
    "## Deprecated names",
    "These names still work.",
    table(["Name", "Replacement"], deprecated),
  ]);
  return { "sdk.md": overview, ...Object.fromEntries(sections.flatMap(({ pages }) => pages)) };
}

function sourceOf(entryPoint: string): string {
  return join(ROOT, PACKAGE_EXPORTS[entryPoint]?.default.replace(/dist(.*)\.js$/, "src$1.ts") ?? "");
}

function resolveExport(checker: ts.TypeChecker, exported: ts.Symbol): Export {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  return { name: exported.name, symbol, deprecation: deprecationOf(exported) ?? deprecationOf(symbol) };
}

function deprecationOf(symbol: ts.Symbol): string | undefined {
  const tag = symbol.declarations?.map(ts.getJSDocDeprecatedTag).find((each) => each !== undefined);
  return tag && (ts.getTextOfJSDocComment(tag.comment) ?? "");
}

function deprecatedRows(checker: ts.TypeChecker, { name, symbol, deprecation }: Export): string[] {
  if (deprecation !== undefined) return [row([code(name), deprecation])];
  return publicMembers(checker, symbol).flatMap((member) => {
    const text = deprecationOf(member);
    return text === undefined ? [] : [row([code(`${name}.${member.name}`), text])];
  });
}

/** Returns an entry point's part of the overview, and its pages. */
function moduleSection(checker: ts.TypeChecker, module: string, exports: readonly Export[]) {
  const current = exports.filter(({ deprecation }) => deprecation === undefined);
  const messages = current.filter(({ symbol }) => isMesosMessage(symbol)).map(({ name }) => code(name));
  const own = current.filter(({ symbol }) => !isMesosMessage(symbol));
  const subjects = SUBJECTS.filter((subject) => subject.module === module).map((subject, _, all) => ({
    subject,
    path: `sdk/${fileName(subject.title)}`,
    items: own.filter((item) => subjectOf(item, all) === subject),
  }));
  const rows = subjects.map(({ subject, path, items }) =>
    row([`[${subject.title}](${path})`, links(items, path)]),
  );
  return {
    blocks: [
      `## ${module}`,
      table(["Subject", "Exports"], rows),
      messages.length === 0
        ? ""
        : `The Mesos v1 message types ${messages.join(", ")} are also exported. [openapi.json](openapi.json) lists their fields.`,
    ],
    pages: subjects.map(({ subject, path, items }) => [path, subjectPage(checker, subject, items)] as const),
  };
}

function subjectOf({ symbol }: Export, subjects: readonly Subject[]): Subject | undefined {
  const file = relative(ROOT, symbol.declarations?.[0]?.getSourceFile().fileName ?? ROOT);
  return subjects.find(({ files }) => files?.test(file)) ?? subjects.find(({ files }) => files === undefined);
}

function subjectPage(checker: ts.TypeChecker, subject: Subject, exports: readonly Export[]): string {
  const groups = KINDS.map((kind) => ({
    title: kind[0],
    items: exports.filter(({ symbol }) => KINDS.find(([, flags]) => symbol.flags & flags) === kind),
  })).filter(({ items }) => items.length > 0);
  return page([
    `# SDK: ${subject.title}`,
    `Import these names from ${code(subject.module)}. The [SDK reference](../sdk.md) lists all others.\n${NOTATION}`,
    groups.map(({ title, items }) => `- ${title}: ${links(items)}`).join("\n"),
    ...groups.flatMap(({ items }) => items.flatMap((item) => exportSection(checker, item))),
  ]);
}

function links(exports: readonly Export[], path = ""): string {
  return exports.map(({ name }) => `[${code(name)}](${path}#${name.toLowerCase()})`).join(", ");
}

function exportSection(checker: ts.TypeChecker, { name, symbol }: Export): string[] {
  const all = symbol.declarations ?? [];
  // The last declaration of an overloaded function is its implementation.
  const declarations = all.length > 1 && symbol.flags & ts.SymbolFlags.Function ? all.slice(0, -1) : all;
  const heading = [`## ${name}`, docComment(checker, symbol), tagList(declarations)];
  if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)))
    return [...heading, fenced("ts", declarations.map(signature).join("\n"))];
  const members = publicMembers(checker, symbol).filter((member) => deprecationOf(member) === undefined);
  const rows = (kind: ts.SymbolFlags, cells: (member: ts.Symbol) => readonly string[]): string[] =>
    members.filter(({ flags }) => flags & kind).map((each) => row([...cells(each), describe(checker, each)]));
  const constructors = (symbol.members?.get(ts.InternalSymbolName.Constructor)?.declarations ?? []).filter(
    (each) => !(ts.getCombinedModifierFlags(each) & ts.ModifierFlags.Private),
  );
  return [
    ...heading,
    ...constructors.flatMap((each) => [
      fenced("ts", signature(each).replace("constructor", `new ${name}`)),
      tagList([each]),
    ]),
    table(["Property", "Type", "Description"], rows(ts.SymbolFlags.PropertyOrAccessor, propertyCells)),
    table(
      ["Method", "Description"],
      rows(ts.SymbolFlags.Method, ({ declarations: all = [] }) => [all.map(signature).map(inline).join(" ")]),
    ),
  ];
}

/** Includes inherited members, except those of built-in classes such as `Error`. */
function publicMembers(checker: ts.TypeChecker, symbol: ts.Symbol): readonly ts.Symbol[] {
  if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) || isMesosMessage(symbol))
    return [];
  return checker
    .getDeclaredTypeOfSymbol(symbol)
    .getProperties()
    .filter(({ name, declarations: [declaration] = [] }) => {
      if (declaration === undefined || declaration.getSourceFile().isDeclarationFile) return false;
      const hidden =
        ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier;
      return !hidden && !name.startsWith("#");
    });
}

/** A property that is inherited through `Pick` has no `valueDeclaration`. */
function propertyCells({ name, flags, valueDeclaration, declarations = [] }: ts.Symbol): readonly string[] {
  const { type } = (valueDeclaration ?? declarations[0]) as ts.PropertySignature;
  return [code(flags & ts.SymbolFlags.Optional ? `${name}?` : name), inline(type?.getText() ?? "")];
}

/** The source text of a declaration without its body. */
function signature(declaration: ts.Declaration): string {
  const { body } = declaration as ts.FunctionLikeDeclaration;
  const text = declaration.getText();
  return (body === undefined ? text : text.slice(0, -body.getWidth()))
    .replace(/^(export )?(async )?\*?/, "")
    .replaceAll("readonly ", "")
    .replace(/\(\{.*\.\.\.(\w+) \}:/, "($1:")
    .replace(/[;\s]+$/, "");
}

function inline(source: string): string {
  const text = source.replaceAll(/\/\*\*.*?\*\/|readonly /gs, "").replaceAll(/\s+/g, " ");
  const line = text.replaceAll("( ", "(").replaceAll(", )", ")").replace(/^\| /, "");
  return line.includes("`") ? `\`\` ${line} \`\`` : code(line);
}

function describe(checker: ts.TypeChecker, symbol: ts.Symbol): string {
  return [docComment(checker, symbol), ...tagSentences(symbol.declarations ?? [])].join(" ");
}

function tagList(declarations: readonly ts.Declaration[]): string {
  return tagSentences(declarations)
    .map((sentence) => `- ${sentence}`)
    .join("\n");
}

function tagSentences(declarations: readonly ts.Declaration[]): readonly string[] {
  return declarations.flatMap(ts.getJSDocTags).map((tag) => {
    const text = ts.getTextOfJSDocComment(tag.comment)?.replaceAll("\n", " ").replace(/\.$/, "");
    const name = tag.tagName.text;
    if (ts.isJSDocParameterTag(tag)) return `${code(tag.name.getText())}: ${text}.`;
    return `${name.charAt(0).toUpperCase()}${name.slice(1)} ${text}.`;
  });
}
