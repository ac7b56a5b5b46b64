// The companion process of the services that proxies Docker's published ports. It follows the store itself, so its
// backends stay current while the services process is down.
import type { Channel } from "../companion/channel.ts";
import { runCompanion } from "../companion/companion.ts";
import { PORT_PROXY_ORPHAN_MS_MAX } from "../companion/limits.ts";
import type { ProxyMethods, ProxySettings, ServicesMethods } from "./protocol.ts";
import { startForwarder } from "./start-forwarder.ts";

await runCompanion<ServicesMethods>(({ masters, sparePort }: ProxySettings, { sockets, logger }) => {
  const stopped = new AbortController();
  let services: Channel<ServicesMethods> | undefined;
  let isSparePublished = true;
  async function setPublished(isPublished: boolean): Promise<void> {
    isSparePublished = isPublished;
    await services?.notify("setSparePublished", isPublished);
  }
  const forwarder = startForwarder(masters, stopped.signal, {
    logger,
    spare: sparePort === undefined ? undefined : { port: sparePort, setPublished },
    binder: sockets,
    onListening: () => sockets.finish(),
  });
  return {
    orphanMsMax: PORT_PROXY_ORPHAN_MS_MAX,
    stop: () => stopped.abort(),
    attach(daemon): ProxyMethods {
      let term = new AbortController();
      services = daemon;
      void setPublished(isSparePublished);
      void daemon.closed.then(() => {
        term.abort();
        forwarder.unclaimAll();
      });
      return {
        lead(records) {
          term = new AbortController();
          forwarder.lead(new Map(records), term.signal);
        },
        endTerm: () => term.abort(),
        claim: (port) => forwarder.claim(port),
        unclaim: (port) => forwarder.unclaim(port),
        set: ({ owner, record }) => forwarder.set(owner, record),
      };
    },
  };
});
