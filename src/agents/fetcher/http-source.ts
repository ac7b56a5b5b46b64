// Downloads a file like `curl -L`: follows redirects and uses URL credentials. The body is not decoded, whatever its
// Content-Encoding.
import type { IncomingMessage } from "node:http";
import { OutgoingClient } from "../../http/outgoing/client.ts";
import { FETCH_REDIRECTS_MAX } from "./limits.ts";

export type HttpSource = (
  url: URL,
  signal: AbortSignal,
  checkAddress?: (address: string) => void,
) => Promise<IncomingMessage>;

/** A download is not retried, so it must not get a keep-alive connection that the server is about to close. */
const HEADERS = { accept: "*/*", connection: "close" };

/** @param environment the source of the proxy and CA variables */
export function createHttpSource(environment: NodeJS.ProcessEnv): HttpSource {
  const client = new OutgoingClient(environment);
  return async (url, signal, checkAddress) => {
    const request = {
      method: "GET",
      headers: HEADERS,
      signal,
      checkAddress,
      redirectsMax: FETCH_REDIRECTS_MAX,
    };
    const response = await client.request(url, request);
    if (response.statusCode === 200) return response;
    response.destroy();
    throw new Error(`Error downloading resource, received HTTP return code ${response.statusCode}`);
  };
}
