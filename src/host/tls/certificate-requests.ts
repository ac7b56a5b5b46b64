// An agent's requests to the masters for its certificate and the CAs.
import { rename, writeFile } from "node:fs/promises";
import type { IncomingHttpHeaders } from "node:http";
import { requestCluster, type Trust } from "../../http/client.ts";
import { setConnectTimeout } from "../../http/connect-timeout.ts";
import { errorMessage } from "../../kernel/errors.ts";

export const AUTHORITY_PATH = "/tepui/v1/authority";
const CONNECT_TIMEOUT_MS = 10_000;
const RESPONSE_TIMEOUT_MS = 60_000;

/** No master is available yet, so another attempt may succeed. */
export class MastersUnavailable extends Error {}

export interface Member {
  readonly name: string;
  /** The host names and addresses for the certificate. A renewal omits those that the masters cannot verify. */
  readonly hosts: readonly string[];
  /** The one of `hosts` that must not be omitted. */
  readonly address?: string;
}

/** @returns the new key and its certificate, in PEM */
export async function obtainCertificate(masters: readonly string[], self: Member, spec: RequestSpec) {
  const { requestCertificate } = await import("../../http/ca.ts");
  const { request, key } = await requestCertificate(self.name);
  const body = JSON.stringify({ request, ...self });
  const cert = await tryEachMaster(masters, (master) =>
    fetchText(`http://${master}/tepui/v1/certificates`, { ...spec, body }),
  );
  return { cert, key };
}

/** @param files the contents by path */
export async function replaceFiles(files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files))
    await writeFile(`${path}.partial`, text, { mode: 0o600, flush: true });
  // Rename the files back to back, because a mismatched key and certificate are unusable.
  for (const path of Object.keys(files)) await rename(`${path}.partial`, path);
}

export async function tryEachMaster(
  masters: readonly string[],
  attempt: (master: string) => Promise<string>,
): Promise<string> {
  const failures: unknown[] = [];
  for (const master of masters) {
    try {
      return await attempt(master);
    } catch (error) {
      failures.push(error);
    }
  }
  const message = failures.map(errorMessage).join("; ");
  const isTemporary = failures.every((failure) => failure instanceof MastersUnavailable);
  throw isTemporary ? new MastersUnavailable(message) : new Error(message);
}

interface RequestSpec {
  readonly trust: Trust;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Do not verify the server's certificate. */
  readonly skipsVerification?: true;
  /** The address to connect from. */
  readonly localAddress?: string | undefined;
  readonly onHeaders?: (headers: IncomingHttpHeaders) => void;
}

/** Followers redirect to the leader. */
const REDIRECTS_MAX = 3;

export function fetchText(url: string, spec: RequestSpec, redirects = 0): Promise<string> {
  const { trust, headers = {}, body, skipsVerification, localAddress } = spec;
  return new Promise((resolve, reject) => {
    const unavailable = ({ message }: Pick<Error, "message">) =>
      reject(new MastersUnavailable(`${url}: ${message}`));
    const method = body === undefined ? "GET" : "POST";
    const options = {
      method,
      headers,
      agent: false,
      localAddress,
      timeout: RESPONSE_TIMEOUT_MS,
      rejectUnauthorized: skipsVerification !== true,
    };
    const clientRequest = requestCluster(
      url,
      options,
      (response) => {
        response.toArray().then((parts: readonly Buffer[]) => {
          const text = Buffer.concat(parts).toString("utf8");
          spec.onHeaders?.(response.headers);
          const { location } = response.headers;
          if (response.statusCode === 200) resolve(text);
          else if (response.statusCode === 307 && location !== undefined && redirects < REDIRECTS_MAX)
            resolve(fetchText(new URL(location, url).href, spec, redirects + 1));
          else if (response.statusCode === 307 || response.statusCode === 503)
            unavailable({ message: `${response.statusCode} ${text}` });
          else reject(new Error(`${url}: ${response.statusCode} ${text}`));
        }, unavailable);
      },
      trust,
    );
    clientRequest.once("socket", (socket) => setConnectTimeout(socket, CONNECT_TIMEOUT_MS));
    clientRequest.once("timeout", () => clientRequest.destroy(new Error("request timed out")));
    clientRequest.once("error", unavailable);
    clientRequest.end(body);
  });
}
