// Loads an API's certificates at startup and reloads them when they change.
import type { IncomingMessage } from "node:http";
import type { Logger } from "../../kernel/ports.ts";
import { readTlsFiles, requireAllTlsPaths, type TlsPaths } from "./files.ts";
import { type LiveTlsFiles, watchTlsFiles } from "./live-files.ts";
import type { RevocableTlsPort } from "./port.ts";

export interface ApiTls {
  readonly paths: Partial<TlsPaths>;
  /** Plain HTTP is served, too. */
  readonly isOptional: boolean;
}

export interface OpenTls {
  readonly files: LiveTlsFiles;
  readonly port: RevocableTlsPort;
}

/**
 * @param allowsPlain selects requests that are always served without TLS
 * @returns null if TLS is not configured
 * @throws Error that names the invalid flag or file
 */
export async function openApiTls(
  { paths, isOptional }: ApiTls,
  logger: Logger,
  allowsPlain: (request: IncomingMessage) => boolean = () => false,
): Promise<OpenTls | null> {
  const completePaths = requireAllTlsPaths(paths, "tls");
  if (completePaths === null) {
    if (isOptional) throw new Error("--tls-optional requires --tls-cert, --tls-key and --tls-ca");
    return null;
  }
  const files = await watchTlsFiles(() => readTlsFiles(completePaths, null, Date.now(), "tls"), logger);
  const { createTlsPort } = await import("./port.ts");
  const port = createTlsPort({ files, allowsPlain: (request) => isOptional || allowsPlain(request), logger });
  return { files, port };
}
