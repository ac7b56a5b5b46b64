// Keeps an agent's certificate valid for its address and signed by the cluster's current CA.
//
// An invited agent owns its files: it renews them and copies the masters' CAs. The files of `tepui setup` belong to the
// operator. If they name an earlier address, the agent uses them to get a certificate that it keeps in its work directory.

import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { detectMachine } from "../../agents/detect-machine.ts";
import { certificateId, certificateInfo } from "../../contract/auth/certificate-info.ts";
import { replaceFiles } from "../../files/replace.ts";
import { AGENT_PREFIX, bindingOf } from "../../kernel/agents/certificate-names.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import { isOwnAddress } from "../net/host-ip.ts";
import type { ApiTls } from "./api-tls.ts";
import {
  AUTHORITY_PATH,
  fetchText,
  MastersUnavailable,
  obtainCertificate,
  tryEachMaster,
} from "./certificate-requests.ts";
import { isIssuedBy, isValidFor, parseBundle } from "./certificates.ts";
import { readTlsFiles, requireAllTlsPaths, type TlsFiles, type TlsPaths } from "./files.ts";
import { hostsOf, type MachineOverrides } from "./join.ts";

/** A certificate is renewed when this fraction of its lifetime remains. */
const RENEW_AT_FRACTION = 1 / 3;
/** An agent starts without its masters, so it waits no longer for a renewal. */
const RENEWAL_WAIT_MS = 3_000;
/** The masters record every certificate, so the agent backs off if theirs do not satisfy it. */
const RENEWAL_BACKOFF_MS = { min: 5_000, max: 3_600_000 };
/** How often the CAs are fetched after a response without `max-age`, such as an error. */
const AUTHORITY_POLL_SECONDS_DEFAULT = 300;
const DAY_MS = 86_400_000;
const MOVED_PREFIX = "moved-";

export interface RenewalOptions {
  readonly masters: readonly string[];
  readonly workDirectory: string;
  readonly isInvited: boolean;
  /** The advertised IP address, or null if it is detected. */
  readonly address: string | null;
  readonly overrides: MachineOverrides;
  readonly logger: Logger;
}

export async function withRenewal(tls: ApiTls, options: RenewalOptions): Promise<ApiTls> {
  const paths = requireAllTlsPaths(tls.paths, "tls");
  if (paths === null) return tls;
  const machine = await detectMachine(options.workDirectory);
  const address = options.address ?? machine.ip;
  const hosts = [...new Set([address, ...hostsOf(machine, options.overrides)])];
  const renewal = new Renewal(paths, { ...options, address, hosts });
  return { ...tls, renew: () => renewal.currentPaths(), replaceCopy: () => renewal.replaceCopy() };
}

/** Holds the certificate and its key. Named after the configured certificate, so that a new one replaces it too. */
export function movedCertificateFile(workDirectory: string, configured: Buffer): string {
  return join(workDirectory, "tls", `${MOVED_PREFIX}${certificateId(new X509Certificate(configured))}.pem`);
}

class Renewal {
  #paths: TlsPaths;
  #options: RenewalOptions & { readonly address: string; readonly hosts: readonly string[] };
  #running: Promise<void> | null = null;
  #registeredBy = performance.now() + RENEWAL_BACKOFF_MS.min;
  #lastError = "";
  #nextPollAt = 0;
  #nextRenewalAt = 0;
  #backoffMs = RENEWAL_BACKOFF_MS.min;

  constructor(paths: TlsPaths, options: RenewalOptions & { address: string; hosts: readonly string[] }) {
    this.#paths = paths;
    this.#options = options;
    this.#useCopyFiles();
  }

  /** An agent on a copied disk owns its files like an invited one. The operator's belong to the original. */
  #useCopyFiles(): TlsPaths {
    const dir = join(this.#options.workDirectory, "tls");
    const paths = { ca: join(dir, "copy-ca.pem"), key: join(dir, "copy.key"), cert: join(dir, "copy.pem") };
    if (!this.#options.isInvited && existsSync(paths.cert))
      [this.#paths, this.#options] = [paths, { ...this.#options, isInvited: true }];
    return this.#options.isInvited ? this.#paths : paths;
  }

  /** Keeps the certificate if the masters cannot sign. @throws MastersUnavailable */
  async replaceCopy(): Promise<void> {
    while (this.#running !== null) await this.#running;
    const { masters, hosts, logger } = this.#options;
    const replace = async () => {
      const own = await readTlsFiles(this.#paths, null, Date.now(), "tls");
      const name = certificateInfo(new X509Certificate(own.cert))?.name.slice(AGENT_PREFIX.length) ?? "";
      const { cert, key } = await obtainCertificate(masters, { name, hosts, isCopy: true }, { trust: own });
      const target = this.#useCopyFiles();
      await mkdir(dirname(target.cert), { recursive: true, mode: 0o700 });
      await replaceFiles(
        { [target.ca]: String(own.ca), [target.key]: key, [target.cert]: cert },
        { mode: 0o600 },
      );
      this.#useCopyFiles();
      this.#registeredBy = performance.now() + RENEWAL_BACKOFF_MS.min;
    };
    const work = replace().finally(() => {
      this.#running = null;
    });
    this.#running = work.catch(() => undefined);
    await work.catch((error: unknown) => {
      if (error instanceof MastersUnavailable) throw error;
      logger.warn("this agent keeps the certificate of the original disk", { reason: errorMessage(error) });
    });
  }

  /** @throws Error if the configured files are unusable */
  async currentPaths(): Promise<TlsPaths> {
    const own = await readTlsFiles(this.#paths, null, Date.now(), "tls");
    const target = this.#targetOf(own);
    if (target === null) return this.#paths;
    this.#running ??= this.#update(own, target).finally(() => {
      this.#running = null;
    });
    await Promise.race([this.#running, sleep(RENEWAL_WAIT_MS, undefined, { ref: false })]);
    return await readTlsFiles(target, null, Date.now(), "tls").then(
      () => target,
      () => this.#paths,
    );
  }

  /** The files that this agent renews, or null if it uses the operator's. */
  #targetOf({ cert }: TlsFiles): TlsPaths | null {
    const { isInvited, address, workDirectory } = this.#options;
    if (isInvited) return this.#paths;
    const certificate = new X509Certificate(cert);
    if (isValidFor(certificate, address) || !certificateInfo(certificate)?.name.startsWith(AGENT_PREFIX))
      return null;
    const file = movedCertificateFile(workDirectory, cert);
    return { cert: file, key: file, ca: this.#paths.ca };
  }

  async #update(own: TlsFiles, target: TlsPaths): Promise<void> {
    const { isInvited, logger, address } = this.#options;
    try {
      const ca = isInvited ? await this.#followAuthority(own) : own.ca;
      if (await this.#isCurrent(target, ca)) this.#backoffMs = RENEWAL_BACKOFF_MS.min;
      else if (performance.now() >= this.#nextRenewalAt) await this.#renew({ ...own, ca }, target);
      this.#lastError = "";
    } catch (error) {
      const reason = errorMessage(error);
      if (reason !== this.#lastError) logger.warn("certificate not renewed", { address, reason });
      this.#lastError = reason;
    }
  }

  /** The CAs that the agent already trusts verify the response. */
  async #followAuthority({ ca }: TlsFiles): Promise<Buffer> {
    if (performance.now() < this.#nextPollAt) return ca;
    const onHeaders = ({ header }: { header(name: string): string | undefined }) => {
      const control = header("cache-control") ?? "";
      const seconds = Number(/max-age=(\d+)/.exec(control)?.[1] ?? AUTHORITY_POLL_SECONDS_DEFAULT);
      this.#nextPollAt = performance.now() + seconds * 1_000;
    };
    const bundle = await tryEachMaster(this.#options.masters, (master) =>
      fetchText(master, AUTHORITY_PATH, { trust: { ca }, onHeaders }),
    );
    if (parseBundle(bundle).length === 0 || bundle === String(ca)) return ca;
    await replaceFiles({ [this.#paths.ca]: bundle }, { mode: 0o600 });
    return Buffer.from(bundle);
  }

  async #isCurrent(target: TlsPaths, ca: Buffer): Promise<boolean> {
    const [certificate] = parseBundle(await readFile(target.cert).catch(() => ""));
    if (certificate === undefined) return false;
    const [from, to] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
    // A pool's first certificate is short. The masters replace it once the agent has registered.
    const isFirst = to - from < DAY_MS && bindingOf(certificateInfo(certificate)?.name) !== undefined;
    return (
      to - Date.now() > (to - from) * RENEW_AT_FRACTION &&
      !(isFirst && performance.now() > this.#registeredBy) &&
      isValidFor(certificate, this.#options.address) &&
      isIssuedBy(certificate, new X509Certificate(ca))
    );
  }

  async #renew(own: TlsFiles, target: TlsPaths): Promise<void> {
    const { masters, address, hosts, isInvited } = this.#options;
    const current = new X509Certificate(own.cert);
    const name = certificateInfo(current)?.name.slice(AGENT_PREFIX.length) ?? "";
    // The masters accept a new address only as the source of the request.
    const localAddress = !isValidFor(current, address) && isOwnAddress(address) ? address : undefined;
    const { cert, key } = await obtainCertificate(
      masters,
      { name, hosts, address },
      { trust: own, localAddress },
    );
    this.#nextRenewalAt = performance.now() + this.#backoffMs;
    this.#backoffMs = Math.min(2 * this.#backoffMs, RENEWAL_BACKOFF_MS.max);
    if (isInvited) return await replaceFiles({ [target.key]: key, [target.cert]: cert }, { mode: 0o600 });
    const dir = dirname(target.cert);
    await mkdir(dir, { recursive: true, mode: 0o700 });
    for (const file of await readdir(dir))
      if (file.startsWith(MOVED_PREFIX) && join(dir, file) !== target.cert) await rm(join(dir, file));
    await replaceFiles({ [target.cert]: cert + key }, { mode: 0o600 });
  }
}
