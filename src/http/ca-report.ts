// A response header in which a master, an agent or the services report the CAs that they have loaded. `tepui rotate ca`
// requests it, to find out whether the next step of a rotation is safe.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** Any value in a request asks for the report. */
export const CA_REPORT_HEADER = "tepui-cas";

/** SHA-256 digests of CA certificates. A master includes those for Raft. */
export interface CaReport {
  readonly trusted: readonly string[];
  /** The CAs that signed the process's own certificates. */
  readonly issuers: readonly string[];
}

const reports: WeakMap<Socket, () => CaReport> = new WeakMap();

export function offerCaReport(socket: Socket, report: () => CaReport): void {
  reports.set(socket, report);
}

export function addCaReport({ headers, socket }: IncomingMessage, response: ServerResponse): void {
  const report = headers[CA_REPORT_HEADER] === undefined ? undefined : reports.get(socket);
  if (report !== undefined) response.setHeader(CA_REPORT_HEADER, JSON.stringify(report()));
}
