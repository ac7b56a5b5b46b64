// `/help`: lists every endpoint and call of a master with the permissions that it requires.
import { MASTER_CALLS, SCHEDULER_CALLS } from "../../contract/calls/master-calls.ts";
import type { Reply } from "../http/reply.ts";
import { DECLARATIONS } from "./routes.ts";

type Rows = Readonly<Record<string, { readonly needs: readonly string[] }>>;

const STYLE =
  "body{font:16px/1.4 sans-serif;margin:2em}td{padding:0 2em 0 0;vertical-align:top}code{font-size:90%}";

export function help(): Reply {
  const page = [
    `<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Help</title><style>${STYLE}</style></head><body>`,
    "<h1>Endpoints of this master</h1>",
    "<p>Each path is also served under <code>/master</code>. The right column lists the required permissions.</p>",
    ...table("Paths", paths()),
    ...table("POST /api/v1", MASTER_CALLS),
    ...table("POST /api/v1/scheduler", SCHEDULER_CALLS),
    "</body></html>",
  ].join("\n");
  const length = `${Buffer.byteLength(page)}`;
  return { status: 200, headers: ["Content-Type", "text/html", "Content-Length", length], body: page };
}

function paths(): Rows {
  return Object.fromEntries(DECLARATIONS.map(({ name, spec }) => [name.replace("ANY ", "GET "), spec]));
}

function table(title: string, rows: Rows): readonly string[] {
  const lines = Object.entries(rows).map(
    ([name, { needs }]) => `<tr><td><code>${name}</code></td><td>${needs.join(", ")}</td></tr>`,
  );
  return [`<h2>${title}</h2>`, "<table>", ...lines, "</table>"];
}
