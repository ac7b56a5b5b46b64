// GET /ui/…: serves the web UI's files. The content security policy forbids loading from other origins and embedding in
// frames.
import type { IncomingMessage } from "node:http";
import type { ApiContext } from "../../context.ts";
import { type Reply, redirect, text } from "../../http/reply.ts";
import type { PathRequest } from "../request.ts";

const CONTENT_SECURITY_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
const CACHE_FOR_A_YEAR = "public, max-age=31536000, immutable";

/** Returns null unless a browser has opened `/`. */
export function redirectToUi({ method, url = "", headers }: IncomingMessage): Reply | null {
  const isRoot = url === "/" || url.startsWith("/?");
  return method === "GET" && isRoot && headers.accept?.includes("text/html") ? redirect("/ui/") : null;
}

export async function uiReply(
  { ui }: Pick<ApiContext, "ui">,
  { rest }: Pick<PathRequest, "rest">,
): Promise<Reply> {
  const file = await ui(rest);
  if (file === null)
    return text(
      404,
      "No such file in the web UI; an installed package includes the UI, and npm ci builds it in a checkout",
    );
  const { type, bytes, isImmutable } = file;
  const content = ["Content-Type", type, "Content-Length", `${bytes.length}`];
  const caching = ["Cache-Control", isImmutable ? CACHE_FOR_A_YEAR : "no-cache"];
  const security = [
    "Content-Security-Policy",
    CONTENT_SECURITY_POLICY,
    "X-Content-Type-Options",
    "nosniff",
    "Referrer-Policy",
    "no-referrer",
  ];
  return { status: 200, headers: [...content, ...caching, ...security], body: bytes };
}
