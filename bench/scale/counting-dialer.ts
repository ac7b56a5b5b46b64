// One emulated agent's TLS connections, which count the bytes of the frames that they receive.
import { createSecureContext } from "node:tls";
import { createUpgradeDialer } from "../../src/host/net/upgrade-dialer.ts";
import type { Connection, ConnectionHandler, Network } from "../../src/kernel/ports.ts";

const NETWORK_KINDS = Buffer.from("network-");
/** In msgpack, the kind follows the map's header, the key `kind` and the length of the value. */
const KIND_OFFSET = 9;

export class CountingDialer {
  readonly counts = { bytes: 0, networkBytes: 0 };
  readonly #dialer: Pick<Network, "dial">;

  constructor(files: { readonly ca: string; readonly cert: string; readonly key: string }) {
    const parsed = {
      ca: Buffer.from(files.ca),
      cert: Buffer.from(files.cert),
      key: Buffer.from(files.key),
      secureContext: createSecureContext(files),
    };
    this.#dialer = createUpgradeDialer({ tls: { current: () => parsed } });
  }

  dial(address: string, handler: ConnectionHandler): Connection {
    return this.#dialer.dial(address, {
      ...handler,
      onFrame: (frame) => {
        this.counts.bytes += frame.length;
        if (NETWORK_KINDS.every((byte, at) => frame[KIND_OFFSET + at] === byte))
          this.counts.networkBytes += frame.length;
        handler.onFrame(frame);
      },
    });
  }
}
