// Reads a blob of a cluster image from another agent.
import type { IncomingMessage } from "node:http";
import { AGENT_IMAGES_PATH, TICKET_HEADER } from "../../contract/images/api.ts";
import { IMAGE_PEER_TIMEOUT_MS } from "../../contract/images/limits.ts";
import { requestCluster, type Trust } from "../../http/client.ts";

export async function* readFromPeer(
  { agent, ticket }: { readonly agent: string; readonly ticket: string },
  blob: string,
  trust: Trust | null,
): AsyncGenerator<Uint8Array> {
  const options = {
    method: "POST",
    headers: { [TICKET_HEADER]: ticket },
    agent: false,
    timeout: IMAGE_PEER_TIMEOUT_MS,
  };
  const request = requestCluster(`http://${agent}${AGENT_IMAGES_PATH}`, options, undefined, trust);
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.once("timeout", () =>
        request.destroy(new Error(`no data for ${IMAGE_PEER_TIMEOUT_MS / 1_000} s`)),
      );
      request
        .once("response", resolve)
        .on("error", reject)
        .end(`${JSON.stringify({ blob })}\n`);
    });
    if (response.statusCode !== 200)
      throw new Error(Buffer.concat(await response.toArray()).toString("utf8"));
    yield* response;
  } finally {
    request.destroy();
  }
}
