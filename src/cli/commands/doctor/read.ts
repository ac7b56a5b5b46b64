// Reads one endpoint for a check. An error is the reason why the check is skipped.
import type { ProcessReport } from "../../../host/doctor/cluster.ts";
import { REQUEST_TIMEOUT_MS } from "../../../host/doctor/limits.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { type HttpHeaders, isAccessDenied, request } from "../../client/http.ts";

export const CANNOT_CONNECT = "this machine cannot connect";

/** Skips a process whose probe has failed, because the request would wait for its whole timeout. */
export async function readProcessFlags(
  { address, probe }: Pick<ProcessReport, "address" | "probe">,
  credentials?: HttpHeaders,
): Promise<Result<string, string>> {
  return probe.kind === "up" ? await read(address, "/flags", credentials) : err(CANNOT_CONNECT);
}

export async function read(
  address: string,
  path: string,
  credentials?: HttpHeaders,
): Promise<Result<string, string>> {
  try {
    const options = {
      timeoutMs: REQUEST_TIMEOUT_MS,
      ...(credentials === undefined ? {} : { credentials }),
    };
    const { status, text } = await request(`http://${address}${path}`, options);
    if (status === 200) return ok(text);
    if (status === 404) return err("this needs a newer release of Tepui there");
    return err(
      isAccessDenied(status) ? `permission denied (${text.trim()})` : `HTTP ${status} ${text}`.trim(),
    );
  } catch (error) {
    return err(errorMessage(error));
  }
}
