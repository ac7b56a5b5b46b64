// Serves the web UI for a recorded log (`tepui debug --ui`). It has no master and no proxy, so it opens no connection.
// Every local user can reach a loopback port, so all data requires a random token.
import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { redirectToUi, uiReply } from "../../api/endpoints/ui/files.ts";
import { forbidden, type Reply, send, text } from "../../api/http/reply.ts";
import { RECORDING_CHALLENGE, RECORDING_TOKEN_PREFIX } from "../../contract/auth/web-ui.ts";
import { createOriginGuard } from "../../http/origin-guard.ts";
import { createHttpServer } from "../../http/server.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { OfflineHistory } from "../log-tools/offline-history.ts";
import { uiFiles } from "../ui-files.ts";
import { recordingReply } from "./endpoints.ts";

interface RecordingServer {
  /** The token is in the fragment, which browsers do not send. */
  readonly url: string;
  close(): void;
}

const HOST = "127.0.0.1";
const TOKEN_BYTES = 24;
const CROSS_SITE = forbidden(`A recording is served only to its own pages on ${HOST}`);
const READ_ONLY = text(405, "This is a read-only recording.", ["Allow", "GET"]);
const NO_TOKEN = text(
  401,
  "Open the full link that tepui debug --ui has printed. It contains an access token.",
  ["WWW-Authenticate", RECORDING_CHALLENGE],
);

/** @param port 0 for any free port */
export async function serveRecording(history: OfflineHistory, port: number): Promise<RecordingServer> {
  const token = randomBytes(TOKEN_BYTES).toString("hex");
  const guard = createOriginGuard({ own: () => [], allowed: [] });
  const ui = uiFiles();
  const respond = async (request: IncomingMessage): Promise<Reply> => {
    // The guard's own messages name a flag that only the daemons have.
    if (guard(request.headers) !== null) return CROSS_SITE;
    const { pathname, searchParams } = new URL(`http://${HOST}${request.url}`);
    if (request.method !== "GET") return READ_ONLY;
    if (/^\/ui(\/|$)/.test(pathname)) return await uiReply({ ui }, { rest: pathname.slice("/ui".length) });
    if (!hasToken(request, token)) return redirectToUi(request) ?? NO_TOKEN;
    const reply = await recordingReply(history, pathname, searchParams);
    return { ...reply, headers: [...reply.headers, "Cache-Control", "no-store"] };
  };
  const server = createHttpServer({}, async (request, response) => {
    const reply = await respond(request).catch((error: unknown) => text(500, errorMessage(error)));
    send(response, reply, new Date().toUTCString());
  });
  await once(server.listen(port, HOST), "listening");
  return {
    url: `http://${HOST}:${(server.address() as AddressInfo).port}/ui/${RECORDING_TOKEN_PREFIX}${token}`,
    close: () => server.close().closeAllConnections(),
  };
}

/** Compares digests, because they have the same length. */
function hasToken({ headers }: IncomingMessage, token: string): boolean {
  const digest = (value = "") => createHash("sha256").update(value).digest();
  return timingSafeEqual(digest(headers.authorization), digest(`Bearer ${token}`));
}
