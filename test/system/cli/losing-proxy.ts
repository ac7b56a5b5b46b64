// A proxy in front of a master that makes a framework's first launch fail as it does when its offer is rescinded.
import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { CALL_BATCHES_HEADER } from "../../../src/contract/calls/call-batch.ts";

export async function losingFirstLaunch(master: string) {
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
      const { framework_id, accept } = JSON.parse(body);
      const decline = { offer_ids: accept.offer_ids, filters: { refuse_seconds: 0 } };
      await text(await forward(incoming, JSON.stringify({ type: "DECLINE", framework_id, decline })));
    }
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
