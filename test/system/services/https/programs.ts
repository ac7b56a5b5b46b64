// The ACME server of the HTTPS test, Pebble, with its DNS server.
import { join } from "node:path";
import { createCa, issueCertificate } from "../../../../src/http/ca.ts";
import type { Daemon, Machine } from "../../../machines/machine.ts";
import { eventually } from "../../../support/cluster.ts";

/** It runs on a machine of the site, which has no route out. Each start creates a root, which is added to `roots.pem`. */
export class Pebble {
  /** The flags of `tepui ingress --http` that select it. */
  readonly flags: string;
  readonly #machine: Machine;
  #daemon: Daemon | undefined;

  /** @param address the response to every A query */
  static async install(machine: Machine, address: string): Promise<Pebble> {
    const ca = await createCa("Pebble's API", Date.now());
    const { cert, key } = await issueCertificate(
      ca,
      { name: "pebble", hosts: [machine.address] },
      Date.now(),
    );
    for (const [name, text] of Object.entries({
      "pebble-ca.pem": ca.cert,
      "pebble.pem": cert,
      "pebble.key": key,
    }))
      await machine.write(join(machine.home, name), text);
    machine.start("pebble-dns", [
      ...["pebble-challtestsrv", "-dns01=127.0.0.1:8053", "-management=127.0.0.1:8055"],
      ...["-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6=", `-defaultIPv4=${address}`],
    ]);
    return new Pebble(machine);
  }

  private constructor(machine: Machine) {
    this.#machine = machine;
    this.flags = `--acme-directory https://${machine.address}:14000/dir --acme-ca pebble-ca.pem`;
  }

  /** Stops the running one first. */
  async start(lifetimeSeconds: number): Promise<void> {
    const { address, home } = this.#machine;
    const pebble = {
      listenAddress: `${address}:14000`,
      managementListenAddress: `${address}:15000`,
      certificate: "pebble.pem",
      privateKey: "pebble.key",
      httpPort: 80,
      tlsPort: 443,
      certificateValidityPeriod: lifetimeSeconds,
    };
    await this.#daemon?.stop();
    await this.#machine.write(join(home, "pebble.json"), JSON.stringify({ pebble }));
    this.#daemon = this.#machine.start(
      "pebble",
      ["pebble", "-config=pebble.json", "-dnsserver=127.0.0.1:8053"],
      {
        env: { PEBBLE_VA_NOSLEEP: "1" },
      },
    );
    const saveRoot = `curl -sf --cacert pebble-ca.pem https://${address}:15000/roots/0 >> roots.pem`;
    await eventually("Pebble to start", () => this.#machine.run(saveRoot), undefined, this.#daemon.log);
  }

  async setAddress(host: string, address: string): Promise<void> {
    const record = JSON.stringify({ host, addresses: [address] });
    await this.#machine.run(`curl -sf -d '${record}' 127.0.0.1:8055/add-a`);
  }

  /** @param serial of a certificate from its latest start, in hexadecimal */
  async statusOf(serial: string): Promise<unknown> {
    const url = `https://${this.#machine.address}:15000/cert-status-by-serial/${serial}`;
    return JSON.parse(await this.#machine.run(`curl -sf --cacert pebble-ca.pem ${url}`));
  }

  /** How often its log, of all starts, has the text. */
  count(text: string): number {
    return (this.#daemon?.log() ?? "").split(text).length - 1;
  }
}
