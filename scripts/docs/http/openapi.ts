// Renders the documented operations as an OpenAPI 3.1 document.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../program.ts";
import { type Schema, STRING } from "./operation.ts";
import { portableSchemas } from "./portable-schemas.ts";
import type { Operation, Server } from "./servers.ts";
import { mesosSchemas, type Schemas } from "./type-schemas.ts";

const DESCRIPTION =
  "The HTTP APIs of masters, agents, the services scheduler and the DNS server. Each operation's id starts with its server. " +
  "A path that several servers share is listed under its alias, `/master/…` or `/slave(1)/…`, on all but one of them. " +
  "See http-api.md for client certificates, content types and redirects.";

const SECURITY_SCHEMES = {
  secret: { type: "http", scheme: "basic", description: "A principal and its secret." },
  token: { type: "http", scheme: "bearer", description: "An access token." },
};

export function openApiJson(servers: readonly Server[], schemas: Schemas): string {
  const { version, license } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const paths = pathItems(servers);
  const document = {
    openapi: "3.1.0",
    info: {
      title: "Tepui",
      version,
      description: DESCRIPTION,
      license: { name: license, identifier: license },
    },
    // In a generated client, the server of a path would override the address that its user has set.
    servers: servers.map(({ name, port }) => ({
      url: "{scheme}://{host}:{port}",
      description: name,
      variables: serverVariables(port),
    })),
    // The empty requirement stands for a cluster without authentication, and for a client certificate, because
    // openapi-generator does not know the scheme `mutualTLS`.
    security: [{}, ...Object.keys(SECURITY_SCHEMES).map((name) => ({ [name]: [] }))],
    tags: servers.flatMap(({ groups }) =>
      groups.map(({ title, intro }) => ({ name: title, description: intro })),
    ),
    paths,
    components: {
      securitySchemes: SECURITY_SCHEMES,
      schemas: referencedSchemas(paths, portableSchemas({ ...mesosSchemas(), ...schemas.all() })),
    },
  };
  return `${format(JSON.parse(JSON.stringify(document)), "")}\n`;
}

/** OpenAPI allows one server-independent entry per path, so a path that is taken gets the server's alias prefix. */
function pathItems(servers: readonly Server[]): Readonly<Record<string, object>> {
  const paths: Record<string, object> = {};
  for (const { name, aliasPrefix, groups } of servers.toSorted(byAlias)) {
    const taken = new Set(Object.keys(paths));
    for (const { title, operations } of groups)
      for (const operation of operations) {
        const path = taken.has(operation.path) ? `${aliasPrefix}${operation.path}` : operation.path;
        const method = operation.method.toLowerCase();
        paths[path] = { ...paths[path], [method]: operationObject(name, title, operation) };
      }
  }
  return paths;
}

/** Servers without an alias come first, and the master comes before the agent. */
function byAlias(a: Server, b: Server): number {
  return (a.aliasPrefix ?? "").localeCompare(b.aliasPrefix ?? "", "en");
}

function serverVariables(port: number): object {
  return {
    scheme: { enum: ["http", "https"], default: "http" },
    host: { default: "localhost" },
    port: { default: String(port) },
  };
}

function operationObject(server: string, tag: string, operation: Operation): object {
  const { method, path, summary, description, query = {}, required = [], body, responses } = operation;
  const permissions = operation.permissions.map((name) => `\`${name}\``).join(", ");
  const notes = [description, permissions && `Permissions: ${permissions}.`, operation.calls];
  const parameters = [
    ...[...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({
      name,
      in: "path",
      required: true,
      schema: STRING,
    })),
    ...Object.entries(query).map(([name, [schema, text]]) => ({
      name,
      in: "query",
      required: required.includes(name) || undefined,
      description: text,
      schema,
    })),
  ];
  return {
    operationId: `${server} ${method} ${path}`
      .toLowerCase()
      .match(/[a-z\d]+/g)
      ?.join("_"),
    tags: [tag],
    summary,
    description: notes.filter(Boolean).join("\n\n") || undefined,
    security: operation.isPublic ? [] : undefined,
    parameters: parameters.length === 0 ? undefined : parameters,
    requestBody: body && { required: true, content: body },
    responses: Object.fromEntries(
      Object.entries(responses).map(([status, [text, content]]) => [status, { description: text, content }]),
    ),
  };
}

function referencedSchemas(paths: object, all: Readonly<Record<string, Schema>>): Record<string, unknown> {
  const references = (value: unknown): readonly string[] =>
    JSON.stringify(value).match(/(?<=#\/components\/schemas\/)[^"]+/g) ?? [];
  const names = new Set(references(paths));
  for (const name of names) for (const other of references(all[name] ?? {})) names.add(other);
  const unknown = [...names].filter((name) => all[name] === undefined);
  if (unknown.length > 0) throw new Error(`These schemas have no type: ${unknown.join(", ")}`);
  return Object.fromEntries([...names].toSorted().map((name) => [name, all[name]]));
}

const LINE_WIDTH = 160;

/** Puts short values on one line, which makes the file a third as long. */
function format(value: unknown, indent: string): string {
  const line = JSON.stringify(value);
  if (typeof value !== "object" || value === null || indent.length + line.length <= LINE_WIDTH) return line;
  const inner = `${indent}  `;
  const key = (name: string): string => (Array.isArray(value) ? "" : `${JSON.stringify(name)}: `);
  const items = Object.entries(value).map(([name, item]) => inner + key(name) + format(item, inner));
  return `${line.at(0)}\n${items.join(",\n")}\n${indent}${line.at(-1)}`;
}
