// Gives buildkitd the services' proxy and CAs, for its own downloads: `ADD` with a URL, git contexts and imported caches.
import { rootCertificates } from "node:tls";
import { readVariable } from "../../../http/outgoing/proxy.ts";
import { loadTrustStore } from "../../../http/outgoing/trust-store.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { BUILDER_CA_BYTES_MAX } from "./limits.ts";

/** Where an operator adds CAs on Debian, RHEL and SUSE. */
const ANCHOR_DIRS =
  "/usr/local/share/ca-certificates:/etc/pki/ca-trust/source/anchors:/etc/pki/trust/anchors";

/** @returns NAME=value pairs */
export async function outgoingVariables(
  environment: NodeJS.ProcessEnv,
  logger: Logger,
): Promise<readonly string[]> {
  const variables = [`TRUSTED_CAS=${await additionalCas(environment, logger)}`];
  for (const name of ["http_proxy", "https_proxy", "no_proxy"]) {
    const value = readVariable(name, environment)?.value;
    if (value === undefined) continue;
    const reason = name === "no_proxy" ? undefined : whyWithheld(value);
    if (reason === undefined) variables.push(`${name}=${value}`, `${name.toUpperCase()}=${value}`);
    else logger.warn("the builder does not get the proxy", { variable: name.toUpperCase(), reason });
  }
  return variables;
}

function whyWithheld(proxy: string): string | undefined {
  if (proxy.includes("@")) return "the namespace's developers could read its credentials";
  if (/^(?:\w+:\/\/)?(?:localhost|127\.[\d.]+|\[::1\])(?:[:/]|$)/i.test(proxy))
    return "a container cannot reach its loopback address";
  return undefined;
}

/** The image has the public CAs. The system's store may have many that Node lacks, so the operator's own come first. */
async function additionalCas(environment: NodeJS.ProcessEnv, logger: Logger): Promise<string> {
  const own = await loadTrustStore({ SSL_CERT_FILE: "/dev/null", SSL_CERT_DIR: ANCHOR_DIRS, ...environment });
  const all = await loadTrustStore(environment);
  const keyOf = (pem: string) => pem.replace(/\s/g, "");
  const seen = new Set(rootCertificates.map(keyOf));
  let text = "";
  for (const pem of [...own.certificates.toReversed(), ...all.certificates.toReversed()]) {
    // Go does not read OpenSSL's TRUSTED CERTIFICATE.
    if (seen.has(keyOf(pem)) || !pem.startsWith("-----BEGIN CERTIFICATE")) continue;
    if (text.length + pem.length >= BUILDER_CA_BYTES_MAX) {
      logger.warn(
        "the builder gets only some of the system's CAs; put those that it needs in NODE_EXTRA_CA_CERTS",
      );
      break;
    }
    seen.add(keyOf(pem));
    text += `${pem}\n`;
  }
  return text;
}
