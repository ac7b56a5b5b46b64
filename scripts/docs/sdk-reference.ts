// Renders the SDK reference as Markdown from the exported declarations and their doc comments.
import { join, relative } from "node:path";
import ts from "typescript";
import { code, fenced, fileName, item, list, type Pages, page, row, table } from "./markdown.ts";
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

/** A page has its classes first, then its functions and constants, and then its types. */
const KINDS = [ts.SymbolFlags.Class, ts.SymbolFlags.Value, ts.SymbolFlags.Type];

const INTRO = `The \`tepui\` package has these entry points: \`tepui/sdk\` for [writing a framework](../guides/writing-a-framework.md),
\`tepui/sdk/agent\` for the files, streams and processes of its running containers,
\`tepui/framework\` for [supplying only its decisions](../guides/writing-a-framework.md#use-the-framework-runtime), and
\`tepui/simulation\` for [testing it against a simulated cluster](../guides/testing-a-framework.md).
The declarations on these pages omit the \`readonly\` modifier.`;

/** A shorter description is quicker to read again than to look up. */
const REPEATED_CHARACTERS_MIN = 90;

interface Subject {
  readonly title: string;
  readonly module: keyof typeof ENTRY_POINTS;
  readonly files?: RegExp;
}

interface Export {
  readonly name: string;
  readonly symbol: ts.Symbol;
  readonly module: string;
  readonly subject: Subject | undefined;
}

interface Context {
  readonly checker: ts.TypeChecker;
  /** Maps each member, by its `identityOf`, to the only export that describes it. The others link there. */
  readonly places: ReadonlyMap<ts.Declaration | string, Export>;
}

export function sdkReference(program: ts.Program): Pages {
  const checker = program.getTypeChecker();
  const all = Object.entries(ENTRY_POINTS).flatMap(([module, file]) =>
    exportsOf(program, file)
      .map((symbol) => resolveExport(checker, module, symbol))
      .toSorted((a, b) => a.name.localeCompare(b.name, "en")),
  );
  const own = all.filter(({ symbol }) => !isMesosMessage(symbol));
  const context = { checker, places: placesOfMembers(checker, own) };
  const overview = page([
    "# SDK reference",
    INTRO,
    ...Object.keys(ENTRY_POINTS).flatMap((module) => moduleSection(module, all)),
  ]);
  const pages = SUBJECTS.map((subject) => [
    pathOf(subject),
    subjectPage(context, subject, exportsIn(subject, all)),
  ]);
  return { "sdk.md": overview, ...Object.fromEntries(pages) };
}

function sourceOf(entryPoint: string): string {
  return join(ROOT, PACKAGE_EXPORTS[entryPoint]?.default.replace(/dist(.*)\.js$/, "src$1.ts") ?? "");
}

function resolveExport(checker: ts.TypeChecker, module: string, exported: ts.Symbol): Export {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const subject = isMesosMessage(symbol) ? undefined : subjectOf(symbol, module);
  return { name: exported.name, symbol, module, subject };
}

/** A member is described by the first export that declares it, or else by the first one that inherits it. */
function placesOfMembers(checker: ts.TypeChecker, exports: readonly Export[]): Context["places"] {
  const members = exports.flatMap((owner) =>
    publicMembers(checker, owner.symbol).map((member) => ({ owner, member })),
  );
  const declared = members.filter(({ owner, member }) =>
    owner.symbol.declarations?.some((each) => each === declarationOf(member).parent),
  );
  const places = new Map<ts.Declaration | string, Export>();
  for (const { owner, member } of [...declared, ...members])
    places.getOrInsert(identityOf(checker, member), owner);
  return places;
}

/** Members are the same if one inherits the other, or if they have the same long description. */
function identityOf(checker: ts.TypeChecker, member: ts.Symbol): ts.Declaration | string {
  const text = memberItem(checker, member);
  return text.length >= REPEATED_CHARACTERS_MIN ? text : declarationOf(member);
}

function memberItem(checker: ts.TypeChecker, member: ts.Symbol): string {
  return item(memberTerm(member), describe(checker, member));
}

function moduleSection(module: string, all: readonly Export[]): readonly string[] {
  const messages = all.filter((each) => each.module === module && isMesosMessage(each.symbol));
  const rows = SUBJECTS.filter((subject) => subject.module === module).map((subject) =>
    row([`[${subject.title}](${pathOf(subject)})`, links(exportsIn(subject, all), pathOf(subject))]),
  );
  return [
    `## ${module}`,
    table(["Subject", "Exports"], rows),
    messages.length === 0
      ? ""
      : `The Mesos v1 message types ${messages.map(({ name }) => code(name)).join(", ")} are also exported. [openapi.json](openapi.json) lists their fields.`,
  ];
}

function pathOf({ title }: Subject): string {
  return `sdk/${fileName(title)}`;
}

function exportsIn(subject: Subject, all: readonly Export[]): readonly Export[] {
  return all.filter((each) => each.subject === subject);
}

function subjectOf(symbol: ts.Symbol, module: string): Subject | undefined {
  const subjects = SUBJECTS.filter((subject) => subject.module === module);
  const file = relative(ROOT, symbol.declarations?.[0]?.getSourceFile().fileName ?? ROOT);
  return subjects.find(({ files }) => files?.test(file)) ?? subjects.find(({ files }) => files === undefined);
}

function subjectPage(context: Context, subject: Subject, exports: readonly Export[]): string {
  const rank = ({ symbol }: Export): number => KINDS.findIndex((flags) => symbol.flags & flags);
  return page([
    `# SDK: ${subject.title}`,
    `Import these names from ${code(subject.module)}. The [SDK reference](../sdk.md) has the index.`,
    ...exports.toSorted((a, b) => rank(a) - rank(b)).flatMap((each) => exportSection(context, each)),
  ]);
}

function links(exports: readonly Export[], path: string): string {
  return exports.map(({ name }) => `[${code(name)}](${path}#${name.toLowerCase()})`).join(", ");
}

function exportSection({ checker, places }: Context, current: Export): string[] {
  const { name, symbol } = current;
  const all = symbol.declarations ?? [];
  // The last declaration of an overloaded function is its implementation.
  const declarations = all.length > 1 && symbol.flags & ts.SymbolFlags.Function ? all.slice(0, -1) : all;
  const heading = [`## ${name}`, docComment(checker, symbol), tagList(declarations)];
  if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)))
    return [...heading, fenced("ts", declarations.map(signature).join("\n"))];
  const byPlace = Map.groupBy(publicMembers(checker, symbol), (member) =>
    places.get(identityOf(checker, member)),
  );
  const constructors = (symbol.members?.get(ts.InternalSymbolName.Constructor)?.declarations ?? []).filter(
    (each) => !(ts.getCombinedModifierFlags(each) & ts.ModifierFlags.Private),
  );
  return [
    ...heading,
    ...constructors.flatMap((each) => [
      fenced("ts", signature(each).replace("constructor", `new ${name}`)),
      tagList([each]),
    ]),
    list((byPlace.get(current) ?? []).map((member) => memberItem(checker, member))),
    ...[...byPlace].map(([place, members]) => (place === current ? "" : membersElsewhere(place, members))),
  ];
}

function membersElsewhere(place: Export | undefined, members: readonly ts.Symbol[]): string {
  const link = place?.subject && links([place], fileName(place.subject.title));
  return `As in ${link}: ${members.map((member) => code(optionalName(member))).join(", ")}.`;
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
function declarationOf({ valueDeclaration, declarations = [] }: ts.Symbol): ts.Declaration {
  return (valueDeclaration ?? declarations[0]) as ts.Declaration;
}

function memberTerm(member: ts.Symbol): string {
  if (member.flags & ts.SymbolFlags.Method)
    return (member.declarations ?? []).map(signature).map(inline).join(" ");
  const { type } = declarationOf(member) as ts.PropertySignature;
  return inline(type === undefined ? optionalName(member) : `${optionalName(member)}: ${type.getText()}`);
}

function optionalName({ name, flags }: ts.Symbol): string {
  return flags & ts.SymbolFlags.Optional ? `${name}?` : name;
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
  const line = text.replaceAll("( ", "(").replaceAll(", )", ")").replace(": | ", ": ");
  return line.includes("`") ? `\`\` ${line} \`\`` : code(line);
}

function describe(checker: ts.TypeChecker, symbol: ts.Symbol): string {
  return [docComment(checker, symbol), ...tagSentences(symbol.declarations ?? [])].join(" ");
}

function tagList(declarations: readonly ts.Declaration[]): string {
  return list(tagSentences(declarations));
}

function tagSentences(declarations: readonly ts.Declaration[]): readonly string[] {
  return declarations.flatMap(ts.getJSDocTags).map((tag) => {
    const text = ts.getTextOfJSDocComment(tag.comment)?.replaceAll("\n", " ").replace(/\.$/, "");
    const name = tag.tagName.text;
    if (ts.isJSDocParameterTag(tag)) return `${code(tag.name.getText())}: ${text}.`;
    return `${name.charAt(0).toUpperCase()}${name.slice(1)} ${text}.`;
  });
}
