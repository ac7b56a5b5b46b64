// A proxy in front of a master that makes a framework's first launch fail as it does when its offer is rescinded.
import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { CALL_BATCHES_HEADER } from "../../../src/contract/calls/call-batch.ts";

interface Loss {
  /** Runs while the proxy holds the first ACCEPT. */
  readonly meanwhile?: () => Promise<unknown>;
  /** The ACCEPT gets an error response, so its task gets no status update. */
  readonly isRejected?: boolean;
  /** The framework gets no offers afterwards. */
  readonly isClusterFull?: boolean;
}

export async function losingFirstLaunch(master: string, loss: Loss = {}) {
  let hasLostLaunch = false;
  async function forward({ url, method, headers }: IncomingMessage, body: string): Promise<IncomingMessage> {
    // Without batches, each call is a JSON request.
    const { [CALL_BATCHES_HEADER.toLowerCase()]: _, "content-length": _length, ...rest } = headers;
    return (
      await once(request(`http://${master}${url}`, { method, headers: rest }).end(body), "response")
    )[0];
  }
  const server = createServer(async (incoming, outgoing) => {
    const body = await text(incoming);
    if (!hasLostLaunch && body.includes('"ACCEPT"')) {
      hasLostLaunch = true;
      await loss.meanwhile?.();
      const { framework_id, accept } = JSON.parse(body);
      const decline = {
        offer_ids: accept.offer_ids,
        filters: { refuse_seconds: loss.isClusterFull ? 3_600 : 0 },
      };
      await text(await forward(incoming, JSON.stringify({ type: "DECLINE", framework_id, decline })));
      if (loss.isRejected) return void outgoing.writeHead(400).end("rejected");
    }
    if (hasLostLaunch && loss.isClusterFull && body.includes('"REVIVE"'))
      return void outgoing.writeHead(202).end();
    const response = await forward(incoming, body);
    response
      .on("error", () => undefined)
      .pipe(outgoing.writeHead(response.statusCode ?? 0, response.headers));
    outgoing.once("close", () => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    hasLostLaunch: () => hasLostLaunch,
    close: () => server.close().closeAllConnections(),
  };
}
