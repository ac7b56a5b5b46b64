// Compiles debugger expressions such as `tasks.running >= 3`, `task("web").state == "failed"` and
// `agents[state != "connected"].cpus` into functions over the tables of tables.ts. The input is never run as code.

import { err, ok, type Result } from "../../kernel/result.ts";
import { closestMatch } from "../../kernel/suggest.ts";
import type { ClusterState } from "../../state/model.ts";
import { ExpressionError, findTable, parseSyntax, type SyntaxNode } from "./expression-parser.ts";
import {
  CLUSTER_VARIABLES,
  findTableBySingular,
  type Row,
  shortenState,
  type Table,
  type Tables,
  type TaskNameMatcher,
  type Value,
} from "./tables.ts";

export interface Expression {
  /** The source text. */
  readonly text: string;
  /** The long-running workloads that the expression names. */
  readonly workloads?: readonly NamedWorkload[];
  evaluate(state: ClusterState): Value;
}

interface NamedWorkload {
  exists(state: ClusterState): boolean;
  hasStarted(state: ClusterState): boolean;
}

const CHARACTERS_MAX = 2_000;

export function parseExpression(
  text: string,
  tables: Tables,
  matchTaskName: TaskNameMatcher,
): Result<Expression, string> {
  if (text.trim() === "") return err("expected a condition, such as tasks.running >= 3");
  if (text.length > CHARACTERS_MAX) return err(`a condition can have at most ${CHARACTERS_MAX} characters`);
  try {
    const workloads: NamedWorkload[] = [];
    const evaluate = compile(parseSyntax(text, tables), { tables, workloads, matchTaskName, columns: [] });
    return ok({ text: text.trim(), workloads, evaluate: (state) => evaluate(state, null) });
  } catch (error) {
    if (error instanceof ExpressionError) return err(error.message);
    throw error;
  }
}

/** 0, "", false and null are false. */
export function isTruthy(value: Value): boolean {
  return Boolean(value);
}

/** @param row the current row, inside a table's filter */
type Evaluator = (state: ClusterState, row: Row | null) => Value;

interface Scope {
  readonly tables: Tables;
  /** Filled in during the compilation. */
  readonly workloads: NamedWorkload[];
  readonly matchTaskName: TaskNameMatcher;
  /** The columns of the table being filtered; empty outside a filter. */
  readonly columns: readonly string[];
}

function compile(node: SyntaxNode, scope: Scope): Evaluator {
  switch (node.type) {
    case "Literal": {
      const value = typeof node.value === "string" ? shortenState(node.value) : node.value;
      return () => value;
    }
    case "UnaryExpression": {
      const operand = compile(node.argument, scope);
      if (node.operator === "!") return (state, row) => !isTruthy(operand(state, row));
      return (state, row) => -Number(operand(state, row));
    }
    case "BinaryExpression":
      return compileOperator(node.operator, compile(node.left, scope), compile(node.right, scope));
    case "MemberExpression":
      if (node.computed || node.property.type !== "Identifier") return compileReference(node, null, scope);
      return compileReference(node.object, node.property.name, scope);
    case "Identifier":
    case "CallExpression":
      return compileReference(node, null, scope);
    case "Compound":
    case "SequenceExpression":
      throw new ExpressionError("expected one expression; is an operator missing?");
    default:
      throw new ExpressionError("arrays, `?:` and `this` are not supported");
  }
}

/** Compiles `name`, `name(…)` or `name[…]`. @param column the `.column` that follows it, if any */
function compileReference(node: SyntaxNode, column: string | null, scope: Scope): Evaluator {
  const name = rootName(node);
  const filter =
    node.type === "MemberExpression" && node.computed && node.object.type === "Identifier"
      ? node.property
      : null;
  const isName = node.type === "Identifier";
  const variable = Object.hasOwn(CLUSTER_VARIABLES, name) ? CLUSTER_VARIABLES[name] : undefined;
  if (isName && column === null && scope.columns.includes(name))
    return (_state, row) => row?.cell(name) ?? null;
  if (isName && column === null && variable !== undefined) return variable;
  const rowTable = findTableBySingular(scope.tables, name);
  if (rowTable !== undefined) return compileLookup(rowTable, node, column, scope);
  const table = findTable(scope.tables, name);
  if (table !== undefined && (isName || filter !== null)) {
    const where = filter && compile(filter, { ...scope, columns: table.columns });
    return compileSum(table, where, column);
  }
  const names = [...scope.columns, ...Object.keys(scope.tables), ...Object.keys(CLUSTER_VARIABLES)];
  if (names.includes(name)) throw new ExpressionError(`unexpected ".", "(" or "[" after "${name}"`);
  throw unknownName(`unknown name "${name}"`, name, names);
}

function rootName(node: SyntaxNode): string {
  if (node.type === "Identifier") return node.name;
  if (node.type === "MemberExpression") return rootName(node.object);
  if (node.type === "CallExpression") return rootName(node.callee);
  throw new ExpressionError('expected a name before ".", "(" or "["');
}

/** `task("web").state`. Without a column, the result is whether the row exists. */
function compileLookup(
  table: Table,
  node: SyntaxNode,
  column: string | null,
  { matchTaskName, workloads }: Scope,
): Evaluator {
  const [argument, extra] =
    node.type === "CallExpression" && node.callee.type === "Identifier" ? node.arguments : [];
  if (argument?.type !== "Literal" || typeof argument.value !== "string" || extra !== undefined)
    throw new ExpressionError(`specify which ${table.singular}: ${table.singular}("NAME")`);
  const name = argument.value;
  validateColumn(table, column, table.columns);
  const find = (state: ClusterState): Row | null => {
    let found: Row | null = null;
    for (const row of table.rows(state)) {
      if (!row.hasName(name, matchTaskName)) continue;
      found = row;
      if (row.cell("is_over") !== true) break;
    }
    return found;
  };
  const exists = (state: ClusterState): boolean => find(state) !== null;
  if (column === null) return exists;
  if (table.startedState !== undefined)
    workloads.push({ exists, hasStarted: (state) => find(state)?.cell("state") === table.startedState });
  return (state) => find(state)?.cell(column) ?? null;
}

const TEXT_COLUMNS = [
  ..."id name host state kept_out roles suppressed framework agent role".split(" "),
  ..."version cause runs schedule moving_to kind reason message".split(" "),
];

/** Counts rows (`tasks`), counts rows in one state (`tasks.running`), or sums a column (`tasks.cpus`). */
function compileSum(table: Table, where: Evaluator | null, column: string | null): Evaluator {
  validateColumn(table, column, [...table.states, ...table.columns]);
  const isState = column !== null && !table.columns.includes(column);
  if (column !== null && !isState && TEXT_COLUMNS.includes(column))
    throw new ExpressionError(
      `cannot sum the text column "${column}"; use ${table.singular}("NAME").${column}`,
    );
  return (state) => {
    let sum = 0;
    for (const row of table.rows(state)) {
      if (where !== null && !isTruthy(where(state, row))) continue;
      if (column === null) sum += 1;
      else sum += isState ? Number(row.cell("state") === column) : Number(row.cell(column));
    }
    return sum;
  };
}

function validateColumn(table: Table, column: string | null, valid: readonly string[]): void {
  if (column !== null && !valid.includes(column))
    throw unknownName(`${table.singular} rows have no column "${column}"`, column, valid);
}

function unknownName(message: string, name: string, valid: readonly string[]): ExpressionError {
  const nearest = closestMatch(name, valid);
  return new ExpressionError(
    `${message}; ${nearest === null ? `expected one of ${valid.join(", ")}` : `did you mean ${nearest}?`}`,
  );
}

function compileOperator(operator: string, left: Evaluator, right: Evaluator): Evaluator {
  switch (operator) {
    case "&&":
    case "and":
      return (state, row) => isTruthy(left(state, row)) && isTruthy(right(state, row));
    case "||":
    case "or":
      return (state, row) => isTruthy(left(state, row)) || isTruthy(right(state, row));
    case "==":
    case "=":
      return (state, row) => left(state, row) === right(state, row);
    case "!=":
      return (state, row) => left(state, row) !== right(state, row);
    case "~":
      return (state, row) => {
        const text = String(left(state, row) ?? "").toLowerCase();
        return text.includes(String(right(state, row)).toLowerCase());
      };
    default:
      // Null unless both operands are numbers: a missing task has no CPUs, rather than zero.
      return (state, row) => {
        const [a, b] = [left(state, row), right(state, row)];
        return typeof a === "number" && typeof b === "number" ? (NUMERIC[operator]?.(a, b) ?? null) : null;
      };
  }
}

const NUMERIC: Readonly<Record<string, (a: number, b: number) => Value>> = {
  "<": (a, b) => a < b,
  "<=": (a, b) => a <= b,
  ">": (a, b) => a > b,
  ">=": (a, b) => a >= b,
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
};
