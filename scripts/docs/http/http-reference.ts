// Renders the HTTP API reference as Markdown: the introduction, then a table for each group of operations.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { code, page, row, table } from "../markdown.ts";
import type { Operation, Server } from "./servers.ts";

/** These parameters appear together in many rows, so a table names them once. */
const PARAMETER_SETS = {
  list: ["search", "sort", "desc", "offset", "limit"],
  definition: ["force", "scoped", "strict", "dropVolumes"],
};
const SET_ROWS_MIN = 5;
const EXCEPTIONS_SHARE_MAX = 0.05;

export function httpReference(servers: readonly Server[]): string {
  const groups = servers.flatMap((server) => server.groups);
  const anchor = (title: string): string => title.toLowerCase().replace(":", "").replaceAll(" ", "-");
  const contents = groups.map(({ title }) => `- [${title}](#${anchor(title)})`).join("\n");
  return page([
    readFileSync(join(import.meta.dirname, "introduction.md"), "utf8")
      .trim()
      .replace("<!-- contents -->", contents),
    ...groups.flatMap(({ title, intro, operations }) => [
      `## ${title}`,
      intro,
      ...operationBlocks(operations),
    ]),
  ]);
}

/** What holds for a whole table is stated above it. */
function operationBlocks(operations: readonly Operation[]): readonly string[] {
  const [{ method, path, calls } = {}] = operations;
  if (calls !== undefined) return [`Send each call to \`${method} ${path}\`.`, calls];
  const areLeaderOnly = operations.every(({ isLeaderOnly }) => isLeaderOnly);
  const permissions = permissionsNote(operations);
  const sets = Object.entries(PARAMETER_SETS).filter(
    ([, names]) => operations.filter((each) => takesAll(each, names)).length >= SET_ROWS_MIN,
  );
  const cells: Readonly<Record<string, (operation: Operation) => string>> = {
    Endpoint: endpointOf,
    Summary: ({ summary, isLeaderOnly }) =>
      isLeaderOnly && !areLeaderOnly ? `${summary} (leader)` : summary,
    "Query parameters": (operation) => parametersOf(operation, sets),
    Permissions: (operation) => (permissions === "" ? permissionsOf(operation) : ""),
  };
  const columns = Object.entries(cells).filter(([, cell]) => operations.some(cell));
  const notes = [
    areLeaderOnly ? "Only the leader serves these endpoints." : "",
    permissions,
    ...sets.map(([name, names]) => `*${name}* stands for the parameters ${names.map(code).join(", ")}.`),
  ];
  return [
    notes.filter(Boolean).join(" "),
    table(
      columns.map(([title]) => title),
      operations.map((operation) => row(columns.map(([, cell]) => cell(operation)))),
    ),
  ];
}

function endpointOf({ method, path }: Operation): string {
  return code(`${method} ${path}`);
}

function takesAll({ query = {} }: Operation, names: readonly string[]): boolean {
  return names.every((name) => name in query);
}

function parametersOf(operation: Operation, sets: readonly (readonly [string, readonly string[]])[]): string {
  const taken = sets.filter(([, names]) => takesAll(operation, names));
  const others = Object.keys(operation.query ?? {}).filter(
    (name) => !taken.some(([, names]) => names.includes(name)),
  );
  return [...others.map(code), ...taken.map(([name]) => `*${name}*`)].join(", ");
}

function permissionsOf({ permissions, isPublic }: Operation): string {
  return isPublic ? "public" : permissions.map(code).join(", ");
}

/** Replaces the column of permissions if all reads need the same ones, and so do all changes, with few exceptions. */
function permissionsNote(operations: readonly Operation[]): string {
  if (operations.some((each) => permissionsOf(each) === "")) return "";
  const byKind = Map.groupBy(operations, ({ method }) =>
    ["GET", "HEAD"].includes(method) ? "Reads" : "Changes",
  );
  const kinds = [...byKind].map(([kind, ofKind]) => {
    const groups = [...Map.groupBy(ofKind, permissionsOf)].toSorted(([, a], [, b]) => b.length - a.length);
    return { kind, usual: groups[0]?.[0], exceptions: groups.slice(1).flatMap(([, group]) => group) };
  });
  const exceptions = kinds.flatMap((each) => each.exceptions);
  const isPublic = kinds.some(({ usual }) => usual === "public");
  if (isPublic || exceptions.length > operations.length * EXCEPTIONS_SHARE_MAX) return "";
  const isUniform = new Set(kinds.map(({ usual }) => usual)).size === 1;
  const rules = isUniform
    ? [`Each endpoint needs ${kinds[0]?.usual}.`]
    : kinds.map(({ kind, usual }) => `${kind} need ${usual}.`);
  const others = exceptions.map((each) => `${endpointOf(each)} (${permissionsOf(each)})`);
  return [...rules, ...(others.length === 0 ? [] : [`The exceptions are ${others.join(", ")}.`])].join(" ");
}
