// A certificate authority (CA). Generates keys and certificates without openssl, and signs certificate requests.
import "reflect-metadata";
import type { webcrypto } from "node:crypto";
import { isIP } from "node:net";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type JsonGeneralNames,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  PemConverter,
  Pkcs10CertificateRequest,
  Pkcs10CertificateRequestGenerator,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const DAY_MS = 86_400_000;
const CA_DAYS = 3_650;
export const CERTIFICATE_DAYS = 365;
/** Certificates are backdated to allow for clock skew. */
const BACKDATE_MS = 3_600_000;
const SERIAL_BYTES = 16;

/** PEM. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface Subject {
  readonly name: string;
  /** The holder's role. A certificate without one cannot authenticate a client. */
  readonly role?: string;
  /** The organization, which Kubernetes reads as the holder's group. */
  readonly group?: string;
  /** The subject alternative names: DNS names and IP addresses. */
  readonly hosts: readonly string[];
  /** A further subject alternative name. */
  readonly uri?: string;
  /** The certificate cannot authenticate a server. */
  readonly isClientOnly?: boolean;
  /** The certificate's lifetime; one year by default. */
  readonly days?: number;
}

/** @param nowMs wall time */
export async function createCa(name: string, nowMs: number): Promise<KeyPair> {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    ...lifetime(nowMs, CA_DAYS),
    name: distinguishedName({ name }),
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { cert: pem(certificate), key: await keyPem(keys.privateKey) };
}

/** Generates a key and a certificate for it. */
export async function issueCertificate(ca: KeyPair, subject: Subject, nowMs: number): Promise<KeyPair> {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  return { cert: await sign(ca, subject, keys.publicKey, nowMs), key: await keyPem(keys.privateKey) };
}

/** Generates a key and a certificate signing request. The key never leaves the machine. */
export async function requestCertificate(
  name: string,
): Promise<{ readonly request: string; readonly key: string }> {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const request = await Pkcs10CertificateRequestGenerator.create({
    name: distinguishedName({ name }),
    keys,
    signingAlgorithm: ALGORITHM,
  });
  return { request: request.toString("pem"), key: await keyPem(keys.privateKey) };
}

/** Like `requestCertificate`, for a public CA. The request is DER, and has no subject, because a common name has at most 64 characters. */
export async function requestServerCertificate(
  host: string,
): Promise<{ readonly request: Buffer; readonly key: string }> {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const extensions = [new SubjectAlternativeNameExtension([generalName(host)])];
  const request = await Pkcs10CertificateRequestGenerator.create({
    keys,
    signingAlgorithm: ALGORITHM,
    extensions,
  });
  return { request: Buffer.from(request.rawData), key: await keyPem(keys.privateKey) };
}

/** The identifier of the issuer's key, in hexadecimal. */
export function authorityKeyIdOf(der: Uint8Array): string | undefined {
  return new X509Certificate(new Uint8Array(der)).getExtension(AuthorityKeyIdentifierExtension)?.keyId;
}

/**
 * Ignores the names in the request and uses `subject`.
 * @throws Error if the request's signature does not match its key
 */
export async function signRequest(
  ca: KeyPair,
  request: string,
  subject: Subject,
  nowMs: number,
): Promise<string> {
  const csr = new Pkcs10CertificateRequest(request);
  if (!(await csr.verify())) throw new Error("the request's signature is invalid");
  return sign(ca, subject, await csr.publicKey.export(), nowMs);
}

async function sign(
  ca: KeyPair,
  subject: Subject,
  publicKey: webcrypto.CryptoKey,
  nowMs: number,
): Promise<string> {
  const issuer = new X509Certificate(ca.cert);
  const [der] = PemConverter.decode(ca.key);
  if (der === undefined) throw new Error("the CA key is not in PEM format");
  const signingKey = await crypto.subtle.importKey("pkcs8", der, ALGORITHM, false, ["sign"]);
  // Strict verifiers such as Python 3.13 require the key identifiers of RFC 5280. A CA of an earlier release has none.
  const issuerKeyId = issuer.getExtension(SubjectKeyIdentifierExtension)?.keyId;
  const names = subject.hosts.map(generalName);
  if (subject.uri !== undefined) names.push({ type: "url", value: subject.uri });
  const serverAuth = subject.isClientOnly === true ? [] : [ExtendedKeyUsage.serverAuth];
  const certificate = await X509CertificateGenerator.create({
    ...lifetime(nowMs, subject.days ?? CERTIFICATE_DAYS),
    subject: distinguishedName(subject),
    issuer: issuer.subjectName,
    publicKey,
    signingKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([...serverAuth, ExtendedKeyUsage.clientAuth]),
      ...(names.length === 0 ? [] : [new SubjectAlternativeNameExtension(names)]),
      ...(issuerKeyId === undefined ? [] : [new AuthorityKeyIdentifierExtension(issuerKeyId)]),
    ],
  });
  return pem(certificate);
}

function generalName(host: string): JsonGeneralNames[number] {
  return { type: isIP(host) === 0 ? "dns" : "ip", value: host };
}

function distinguishedName({ name, role, group }: Pick<Subject, "name" | "role" | "group">): Name {
  const attributes = Object.entries({ CN: name, OU: role, O: group });
  // In a plain string, the library would interpret quotes, backslashes and a leading `#`.
  return new Name(
    attributes.flatMap(([type, text]) => (text === undefined ? [] : [{ [type]: [{ utf8String: text }] }])),
  );
}

function lifetime(nowMs: number, days: number) {
  return {
    serialNumber: Buffer.from(crypto.getRandomValues(new Uint8Array(SERIAL_BYTES))).toString("hex"),
    notBefore: new Date(nowMs - BACKDATE_MS),
    notAfter: new Date(nowMs + days * DAY_MS),
  };
}

function pem(certificate: X509Certificate): string {
  return `${certificate.toString("pem")}\n`;
}

async function keyPem(key: webcrypto.CryptoKey): Promise<string> {
  return `${PemConverter.encode(await crypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY")}\n`;
}
