// The interface through which the services API gets client certificates for the Engine API.
import type { ClientCredential } from "../../shared/auth/gate.ts";

export interface CertificateRequest {
  /** "" outside namespaces. */
  readonly namespace: string;
  readonly credential: ClientCredential;
  /** A certificate signing request. PEM. */
  readonly request: string;
}

export interface IssuedCertificate {
  /** PEM, like `certificate`. */
  readonly ca: string;
  readonly certificate: string;
  readonly namespace: string;
  readonly principal: string | null;
  readonly isReadOnly: boolean;
  /** The namespace's containers may mount Docker's socket. */
  readonly hasSocket?: true;
  /** ISO 8601. */
  readonly expiresAt: string;
}

export interface CertificateIssuer {
  /** The Engine API's TCP port, if it has one. */
  readonly port: number | undefined;
  /** Rejects with an EngineError. */
  issue(request: CertificateRequest): Promise<IssuedCertificate>;
}
