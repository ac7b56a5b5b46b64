// Renders the HTTP API reference as Markdown: the introduction, then a table for each group of operations.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { code, page, row, table } from "../markdown.ts";
import type { Operation, Server } from "./servers.ts";

const COLUMNS: Readonly<Record<string, (operation: Operation) => string>> = {
  Endpoint: ({ method, path }) => code(`${method} ${path}`),
  Summary: ({ summary, isLeaderOnly }) => (isLeaderOnly ? `${summary} (leader)` : summary),
  "Query parameters": ({ query = {} }) => Object.keys(query).map(code).join(", "),
  Permissions: ({ permissions, isPublic }) => (isPublic ? "public" : permissions.map(code).join(", ")),
};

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

function operationBlocks(operations: readonly Operation[]): readonly string[] {
  const [{ method, path, calls } = {}] = operations;
  if (calls !== undefined) return [`Send each call to \`${method} ${path}\`.`, calls];
  const columns = Object.entries(COLUMNS).filter(([, cell]) => operations.some(cell));
  return [
    table(
      columns.map(([title]) => title),
      operations.map((operation) => row(columns.map(([, cell]) => cell(operation)))),
    ),
  ];
}
