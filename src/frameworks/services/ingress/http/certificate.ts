// Parses a certificate chain with its private key. No error quotes the input.
import { createPrivateKey, X509Certificate } from "node:crypto";
import { subjectOf } from "../../../../contract/auth/certificate-info.ts";
import { err, ok, type Result } from "../../../../kernel/result.ts";
import { CERTIFICATE_CHARACTERS_MAX, SHORT_LIFETIME_MS } from "./limits.ts";

const KEY_TYPES = ["rsa", "prime256v1", "secp384r1", "secp521r1", "ed25519"];

export interface Certificate {
  /** PEM, encoded again, because Traefik would read any other text as the name of a file. */
  readonly chain: string;
  readonly key: string;
  /** The subject alternative DNS names and IP addresses, which clients accept. */
  readonly hosts: readonly string[];
  /** Those and the common name: all for which Traefik would present it. */
  readonly names: readonly string[];
  readonly validFrom: number;
  readonly expiresAt: number;
}

/** @returns an error that completes "the secret" */
export function parseCertificate(pem: string): Result<Certificate, string> {
  if (pem.length > CERTIFICATE_CHARACTERS_MAX)
    return err(`is longer than ${CERTIFICATE_CHARACTERS_MAX} characters`);
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const chain = attempt(() => blocks.map((block) => new X509Certificate(block))) ?? [];
  if (chain.length === 0) return err("has no valid certificate in PEM format");
  const key = attempt(() => createPrivateKey({ key: pem, passphrase: "" }));
  if (key === undefined) return err("has no unencrypted private key in PEM format");
  const type = key.asymmetricKeyDetails?.namedCurve ?? key.asymmetricKeyType ?? "";
  if (!KEY_TYPES.includes(type)) return err(`has a key of the type ${type}, which Traefik cannot use`);
  const leaf = chain.find((each) => each.checkPrivateKey(key));
  if (leaf === undefined) return err("has a private key that belongs to none of its certificates");
  const hosts = (leaf.subjectAltName ?? "")
    .split(", ")
    .flatMap((name) => /^(?:DNS|IP Address):(.*)$/s.exec(name)?.[1]?.toLowerCase() ?? []);
  // Traefik joins the names with commas and splits them again.
  const commonNames = [subjectOf(leaf)?.CN ?? []].flat().join().toLowerCase().split(",");
  return ok({
    chain: [leaf, ...chain.filter((each) => each !== leaf)].join(""),
    key: String(key.export({ type: "pkcs8", format: "pem" })),
    hosts,
    names: [...new Set([...hosts, ...commonNames.filter((name) => /^\S*\.\S*$/.test(name))])],
    validFrom: Date.parse(leaf.validFrom),
    expiresAt: Date.parse(leaf.validTo),
  });
}

function attempt<Value>(parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}

/** A wildcard stands for exactly one label (RFC 6125, 6.4.3). */
export function wildcardOf(host: string): string {
  return host.replace(/^[^.]+(?=\.)/, "*");
}

export function coversHost(names: readonly string[], host: string): boolean {
  return names.includes(host) || names.includes(wildcardOf(host));
}

/** The latest time of a renewal, whatever the server suggests. It is the one that Let's Encrypt recommends. */
export function renewalTimeOf({ validFrom, expiresAt }: Certificate): number {
  const lifetimeMs = expiresAt - validFrom;
  return expiresAt - lifetimeMs / (lifetimeMs < SHORT_LIFETIME_MS ? 2 : 3);
}

/** Parses each text once, for as long as it is asked for between two sweeps. */
export class CertificateCache {
  #current = new Map<string, Result<Certificate, string>>();
  #previous = this.#current;

  readonly parse = (pem: string): Result<Certificate, string> => {
    const parsed = this.#current.get(pem) ?? this.#previous.get(pem) ?? parseCertificate(pem);
    this.#current.set(pem, parsed);
    return parsed;
  };

  sweep(): void {
    this.#previous = this.#current;
    this.#current = new Map();
  }
}
