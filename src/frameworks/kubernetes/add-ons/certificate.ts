// The server certificate of metrics-server.
import { issueCertificate } from "../../../http/ca.ts";
import { DAY_MS } from "../pki/limits.ts";
import { caExpiryOf, type Pki } from "../pki/pki.ts";
import type { AddOnsOptions } from "./controller.ts";
import { METRICS_SERVER_HOST } from "./metrics-server.ts";

/** Each term issues a new one, which metrics-server loads by itself. No role is bound to its name. */
export async function metricsTlsOf(pki: Pki, nowMs: number): Promise<AddOnsOptions["metricsTls"]> {
  const days = (caExpiryOf(pki) - nowMs) / DAY_MS;
  const subject = { name: METRICS_SERVER_HOST, hosts: [METRICS_SERVER_HOST], days };
  return { ...(await issueCertificate(pki.clusterCa, subject, nowMs)), ca: pki.clusterCa.cert };
}
