// `fetch` for simulated processes. Real requests take no virtual time, and are recorded because the response can differ
// between runs.
import { inRealWorld, type UserProcess } from "./user-process.ts";

export function virtualFetch(
  process: UserProcess,
  real: typeof fetch,
  ...[input, options]: Parameters<typeof fetch>
): Promise<Response> {
  const { href, host } = new URL(input instanceof Request ? input.url : input);
  const answer = inRealWorld(() => whole(href, real(input, options)));
  return process.realWork.during(`fetch of ${host}`, answer);
}

/** Buffers the whole body while virtual time is frozen. */
async function whole(url: string, asked: Promise<Response>): Promise<Response> {
  const answer = await asked;
  const { status, statusText, headers } = answer;
  const body = await answer.arrayBuffer();
  const copy = new Response(isWithoutBody(status) ? null : body, { status, statusText, headers });
  return Object.defineProperty(copy, "url", { value: url });
}

function isWithoutBody(status: number): boolean {
  return status === 204 || status === 205 || status === 304;
}
