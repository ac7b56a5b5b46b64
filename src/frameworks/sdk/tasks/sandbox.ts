// Reads a task's files from its agent through `/files/download`.
import type { IncomingMessage } from "node:http";
import { requestCluster } from "../../../http/client.ts";
import { type Identity, identityHeaders, identityTrust } from "../identity.ts";
import type { SandboxAddress } from "./task-request.ts";

/** Idle timeout of a download. Milliseconds. */
const RESPONSE_TIMEOUT_MS = 10_000;
/** The most that one call reads into memory. Bytes. */
const FILE_BYTES_MAX = 256 * 1024 * 1024;

/**
 * Reads a file from a task's sandbox, starting at byte `offset`. Returns at most 256 MiB, and an empty buffer at the
 * end of the file.
 * @param name path relative to the sandbox, for example `stdout`
 * @throws Error if the file cannot be read
 */
export function readSandboxFile(
  sandbox: SandboxAddress,
  name: string,
  offset = 0,
  identity: Identity = {},
): Promise<Buffer> {
  const query = new URLSearchParams({ path: `${sandbox.path}/${name}` });
  const url = `http://${sandbox.agent}/files/download?${query}`;
  return new Promise((resolve, reject) => {
    const headers = { ...identityHeaders(identity), Range: `bytes=${offset}-` };
    const options = { headers, timeout: RESPONSE_TIMEOUT_MS, agent: false };
    const onResponse = (response: IncomingMessage): void => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on("data", (chunk: Buffer) => {
        size += chunk.length;
        chunks.push(chunk);
        if (size < FILE_BYTES_MAX || !isSuccess(response.statusCode)) return;
        resolve(Buffer.concat(chunks).subarray(0, FILE_BYTES_MAX));
        outgoing.destroy();
      });
      response.once("end", () => {
        const bytes = Buffer.concat(chunks);
        if (isSuccess(response.statusCode)) resolve(bytes);
        else reject(new Error(`${url}: ${response.statusCode} ${bytes.toString("utf8")}`));
      });
      response.once("error", reject);
    };
    const outgoing = requestCluster(url, options, onResponse, identityTrust(identity));
    outgoing.once("timeout", () => outgoing.destroy(new Error(`the request to ${sandbox.agent} timed out`)));
    outgoing.once("error", reject);
    outgoing.end();
  });
}

function isSuccess(status: number | undefined): boolean {
  return status === 206 || status === 200;
}
