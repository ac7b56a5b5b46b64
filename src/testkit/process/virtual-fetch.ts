// `fetch` for simulated processes. Real requests take no virtual time, and are recorded because the response can differ
// between runs.
import { outsideSimulation, type UserProcess } from "./user-process.ts";

export function virtualFetch(
  process: UserProcess,
  real: typeof fetch,
  ...[input, options]: Parameters<typeof fetch>
): Promise<Response> {
  const { href, host } = new URL(input instanceof Request ? input.url : input);
  const response = outsideSimulation(() => buffered(href, real(input, options)));
  return process.realIo.track(`fetch of ${host}`, response);
}

/** Buffers the whole body while virtual time is frozen. */
async function buffered(url: string, pending: Promise<Response>): Promise<Response> {
  const response = await pending;
  const { status, statusText, headers } = response;
  const body = await response.arrayBuffer();
  const copy = new Response(isWithoutBody(status) ? null : body, { status, statusText, headers });
  return Object.defineProperty(copy, "url", { value: url });
}

function isWithoutBody(status: number): boolean {
  return status === 204 || status === 205 || status === 304;
}
