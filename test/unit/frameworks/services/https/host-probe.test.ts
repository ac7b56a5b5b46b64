// The probe of a host name. Its requests go to a function or to the test's own server, so no address here is contacted.
// Guards: access.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { createHostProbe } from "../../../../../src/frameworks/services/ingress/acme/host-probe.ts";
import { createFetch } from "../../../../../src/http/outgoing/fetch.ts";

const PROXY = "10.0.0.5";
const BALANCER = "5.5.5.5";
const OTHER_SITE = "6.6.6.6";
const OTHER_SITE_IPV6 = "2a00::6";

async function probe(addresses: readonly string[]) {
  const urls: string[] = [];
  const resolver = (isIpv6: boolean) => async () => {
    const found = addresses.filter((address) => address.includes(":") === isIpv6);
    return found.length > 0 ? found : Promise.reject(new Error("ENODATA"));
  };
  const isReached = await createHostProbe(
    async (url) => {
      urls.push(url);
      const { hostname, pathname } = new URL(url);
      const token = /^\/\.well-known\/acme-challenge\/([\w-]+)$/.exec(pathname)?.[1];
      if ([PROXY, BALANCER].includes(hostname)) return new Response(`${token}.thumbprint`);
      if ([OTHER_SITE, `[${OTHER_SITE_IPV6}]`].includes(hostname)) return new Response(`${token}.other`);
      throw new TypeError("no route to host");
    },
    { resolve4: resolver(false), resolve6: resolver(true) },
  )("shop.example.com", { addresses: [PROXY], thumbprint: "thumbprint" });
  return { isReached, urls };
}

test.each([
  [[PROXY], true],
  [[BALANCER], true],
  [[BALANCER, "2a00::1"], true],
  [[], false],
  [[OTHER_SITE], false],
  [[BALANCER, OTHER_SITE], false],
  [[BALANCER, "7.7.7.7"], false],
  [[BALANCER, OTHER_SITE_IPV6], false],
])("a name with the addresses %j reaches the proxies: %s", async (addresses, isReached) => {
  expect(await probe(addresses)).toMatchObject({ isReached });
});

test.each([
  ...[
    "10.0.0.6",
    "127.0.0.1",
    "0.0.0.0",
    "169.254.1.1",
    "172.31.0.1",
    "192.168.0.1",
    "100.100.0.1",
    "224.0.0.1",
  ],
  ...[
    "::1",
    "::",
    "::ffff:10.0.0.6",
    "::ffff:a00:6",
    "fd00::1",
    "fe80::1",
    "64:ff9b::a00:6",
    "2002:a00:6::1",
  ],
])("a DNS record cannot send the probe to %s", async (address) => {
  expect(await probe([address])).toEqual({ isReached: false, urls: [] });
});

test("the probe sends the host's name to the address that it has checked, and follows no redirect", async () => {
  const hosts: unknown[] = [];
  const server = createServer(({ url = "", headers: { host } }, response) => {
    if (hosts.push(host) === 1) response.end(`${url.split("/").at(-1)}.thumbprint`);
    else response.writeHead(302, { location: url }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const fetch = createFetch({});
  const { port } = server.address() as AddressInfo;
  const isReached = createHostProbe(
    (url, options) => fetch(url.replace("127.0.0.1", `127.0.0.1:${port}`), options),
    {
      resolve4: async () => ["127.0.0.1"],
      resolve6: async () => [],
    },
  );
  const proxies = { addresses: ["127.0.0.1"], thumbprint: "thumbprint" };
  expect(await isReached("shop.invalid", proxies)).toBe(true);
  expect(await isReached("shop.invalid", proxies)).toBe(false);
  expect(hosts).toEqual(["shop.invalid", "shop.invalid"]);
});
