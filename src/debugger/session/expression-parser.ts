// Parses debugger expressions with jsep. The language differs from JavaScript in three ways: strings have no escapes, quotes are
// optional in `task(web-1)` and `state == failed`, and `!` binds more weakly than a comparison.
import jsep from "jsep";
import {
  CLUSTER_VARIABLES,
  findTableBySingular,
  STATE_TABLES,
  type Table,
  type Tables,
  type Value,
} from "./tables.ts";

/** The jsep nodes that the language uses. jsep also produces others, such as arrays, which the compiler rejects. */
export type SyntaxNode =
  | { readonly type: "Literal"; readonly value: Value }
  | { readonly type: "Identifier"; readonly name: string }
  | { readonly type: "UnaryExpression"; readonly operator: string; readonly argument: SyntaxNode }
  | {
      readonly type: "BinaryExpression";
      readonly operator: string;
      readonly left: SyntaxNode;
      readonly right: SyntaxNode;
    }
  | {
      readonly type: "MemberExpression";
      readonly computed: boolean;
      readonly object: SyntaxNode;
      readonly property: SyntaxNode;
    }
  | {
      readonly type: "CallExpression";
      readonly callee: SyntaxNode;
      readonly arguments: readonly SyntaxNode[];
    }
  | { readonly type: "Compound" | "SequenceExpression" };

export class ExpressionError extends Error {}

/** @throws ExpressionError */
export function parseSyntax(text: string, tables: Tables): SyntaxNode {
  return new Parser(normalize(text, tables), tables).parse();
}

export function findTable(tables: Tables, name: string): Table | undefined {
  return Object.hasOwn(tables, name) ? tables[name] : undefined;
}

const DEPTH_MAX = 50;
const COMPARISON = 3;
const PRECEDENCE: Readonly<Record<string, number>> = {
  "||": 1,
  or: 1,
  "&&": 2,
  and: 2,
  ...Object.fromEntries("== = != < <= > >= ~".split(" ").map((operator) => [operator, COMPARISON])),
  "+": 4,
  "-": 4,
  "*": 5,
  "/": 5,
};
const KEYWORDS = ["and", "or", "not", "true", "false", "null", "none"];

jsep.removeAllBinaryOps();
for (const [operator, precedence] of Object.entries(PRECEDENCE)) jsep.addBinaryOp(operator, precedence);
jsep.removeAllUnaryOps();
jsep.addUnaryOp("-");
jsep.addLiteral("none", null);

/** Quotes the name in `task(web-1)`, escapes backslashes in strings, and replaces Unicode whitespace. */
function normalize(text: string, tables: Tables): string {
  const rowNames = Object.values(tables).map(({ singular }) => singular);
  const nonJavaScript = new RegExp(
    String.raw`"[^"]*"|'[^']*'|(?<![a-z_])(${rowNames.join("|")})\s*\(\s*([^\s"'()][^"'()]*?)\s*\)|\s`,
    "g",
  );
  return text.replace(nonJavaScript, (match, row?: string, name?: string) =>
    (row === undefined ? match.trim() || " " : `${row}("${name}")`).replaceAll("\\", "\\\\"),
  );
}

/** The methods of jsep's parser class, which its type declarations leave out. */
interface Jsep {
  readonly expr: string;
  readonly char: string;
  index: number;
  parse(): SyntaxNode;
  throwError(message: string): never;
  gobbleSpaces(): void;
  gobbleExpression(): SyntaxNode | false;
  gobbleBinaryExpression(): SyntaxNode | false;
  gobbleBinaryOp(): string | false;
  gobbleToken(): SyntaxNode | false;
  gobbleTokenProperty(node: SyntaxNode): SyntaxNode;
}

class Parser extends (jsep as unknown as { Jsep: new (text: string) => Jsep }).Jsep {
  #depth = 0;
  #isInNegation = false;
  #isAfterComparison = false;
  /** The table whose filter is being parsed. */
  #table: Table | undefined;
  readonly #tables: Tables;

  constructor(text: string, tables: Tables) {
    super(text);
    this.#tables = tables;
  }

  override throwError(message: string): never {
    throw new ExpressionError(message.replace(/^./, (first) => first.toLowerCase()));
  }

  override gobbleExpression(): SyntaxNode | false {
    return this.#nested(false, () => super.gobbleExpression());
  }

  override gobbleBinaryOp(): string | false {
    const start = this.index;
    const operator = super.gobbleBinaryOp();
    const precedence = PRECEDENCE[operator || ""] ?? 0;
    this.#isAfterComparison = precedence === COMPARISON;
    if (!this.#isInNegation || precedence >= COMPARISON) return operator;
    this.index = start;
    return false;
  }

  override gobbleToken(): SyntaxNode | false {
    this.gobbleSpaces();
    const word = this.#isAfterComparison ? this.#gobbleUnquotedString() : undefined;
    this.#isAfterComparison = false;
    if (word !== undefined) return { type: "Literal", value: word };
    // jsep would reject a number that is directly followed by a word, as in `tasks>1and agents>0`.
    const number = this.#gobble(/^\d+(?:\.\d+)?/);
    if (number !== undefined) return { type: "Literal", value: Number(number) };
    if (this.#gobble(/^(?:!|not\b)/) !== undefined) return this.#gobbleNegation();
    const node = super.gobbleToken();
    if (node === false && this.char !== "" && this.char !== ")") this.throwError(`unexpected "${this.char}"`);
    return node;
  }

  override gobbleTokenProperty(node: SyntaxNode): SyntaxNode {
    const outer = this.#table;
    if (node.type === "Identifier") this.#table = findTable(this.#tables, node.name);
    const result = super.gobbleTokenProperty(node);
    this.#table = outer;
    return result;
  }

  #gobbleNegation(): SyntaxNode {
    const argument = this.#nested(true, () => this.gobbleBinaryExpression());
    if (argument === false) this.throwError("expected expression after !");
    return { type: "UnaryExpression", operator: "!", argument };
  }

  /** A word is a string unless it starts with a name that is in scope. */
  #gobbleUnquotedString(): string | undefined {
    const [name = ""] = /^\w*/.exec(this.expr.slice(this.index)) ?? [];
    const names = [
      KEYWORDS,
      Object.keys(STATE_TABLES),
      Object.keys(CLUSTER_VARIABLES),
      this.#table?.columns ?? [],
    ].flat();
    return names.includes(name) ||
      findTableBySingular(STATE_TABLES, name) !== undefined ||
      this.#isAtTableReference()
      ? undefined
      : this.#gobble(/^[a-z_][\w./-]*/i);
  }

  /** `jobs` and `services` are also the names of a framework and a principal, so what follows them decides. */
  #isAtTableReference(): boolean {
    const [, name = "", next, column = ""] = /^(\w+)\s*([.([])(\w*)/.exec(this.expr.slice(this.index)) ?? [];
    if (next === "(") return findTableBySingular(this.#tables, name) !== undefined;
    const table = findTable(this.#tables, name);
    return table !== undefined && (next === "[" || [...table.states, ...table.columns].includes(column));
  }

  #gobble(pattern: RegExp): string | undefined {
    const match = pattern.exec(this.expr.slice(this.index))?.[0];
    this.index += match?.length ?? 0;
    return match;
  }

  #nested(isInNegation: boolean, parse: () => SyntaxNode | false): SyntaxNode | false {
    if (++this.#depth > DEPTH_MAX)
      this.throwError(`the expression is nested too deeply (limit: ${DEPTH_MAX} levels)`);
    const outer = this.#isInNegation;
    this.#isInNegation = isInNegation;
    const node = parse();
    this.#isInNegation = outer;
    this.#depth--;
    return node;
  }
}
