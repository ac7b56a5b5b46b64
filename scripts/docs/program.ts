// The TypeScript program from which the generators read types and doc comments.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";

export const ROOT = join(import.meta.dirname, "..", "..");

/** Return types that hide the fields of a rendered response. */
const OPAQUE_RETURN_TYPE = /\): (?:readonly )?object(?:\[\])?(?: \| (?:null|undefined))? \{$/gm;

/** Parses without opaque return types, so that the checker infers the fields instead. */
export function createProgram(files: readonly string[]): ts.Program {
  const { config } = ts.readConfigFile(join(ROOT, "tsconfig.json"), ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, ROOT);
  const host = ts.createCompilerHost(options);
  host.readFile = (path) => readFileSync(path, "utf8").replaceAll(OPAQUE_RETURN_TYPE, ") {");
  // Following imports into packages would double the time, and no documented type comes from one.
  host.resolveModuleNameLiterals = (literals, from) =>
    literals.map(({ text }) =>
      text.startsWith(".") ? ts.resolveModuleName(text, from, options, host) : { resolvedModule: undefined },
    );
  return ts.createProgram(files, { ...options, types: [] }, host);
}

/** The exports of a module, with re-exports unresolved. */
export function exportsOf(program: ts.Program, file: string): readonly ts.Symbol[] {
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (module === undefined) throw new Error(`${file} is not a module`);
  return checker.getExportsOfModule(module);
}

export function docComment(checker: ts.TypeChecker, symbol: ts.Symbol): string {
  return ts.displayPartsToString(symbol.getDocumentationComment(checker));
}

export function isMesosMessage(symbol: ts.Symbol): boolean {
  return symbol.declarations?.[0]?.getSourceFile().fileName.endsWith("/generated/messages.ts") ?? false;
}
