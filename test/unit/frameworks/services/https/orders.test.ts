// When certificates are ordered, and how they are stored, against the mock of Boulder.
// Guards: access.
import { expect, test } from "vitest";
import { certificateWrites } from "../../../../../src/frameworks/services/ingress/acme/cleanup.ts";
import {
  domainLimitOf,
  registeredDomainOf,
} from "../../../../../src/frameworks/services/ingress/acme/domain-budget.ts";
import {
  DOMAIN_CERTIFICATES_DEFAULT,
  NAMESPACE_ORDERS_PER_WINDOW_MAX,
  ORDERS_PER_WINDOW_MAX,
} from "../../../../../src/frameworks/services/ingress/acme/limits.ts";
import { LETS_ENCRYPT } from "../../../../../src/frameworks/services/ingress/http/acme.ts";
import { CertificateCache } from "../../../../../src/frameworks/services/ingress/http/certificate.ts";
import { planCertificates } from "../../../../../src/frameworks/services/ingress/http/certificate-plan.ts";
import { RecordCache } from "../../../../../src/frameworks/services/ingress/http/record-cache.ts";
import type { Site } from "../../../../../src/frameworks/services/ingress/http/sites.ts";
import { err, ok } from "../../../../../src/kernel/result.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { AcmeWorld, HOST, START, site } from "./acme-world.ts";
import { DAY, HOUR, MINUTE } from "./boulder.ts";
import { siteCertificate } from "./site-certificates.ts";

function sitesOf(namespace: string, count: number, domain = "example.com"): Site[] {
  return Array.from({ length: count }, (_, at) => site(`h${at}.${namespace}.${domain}`, { namespace }));
}

function failingWorld(): AcmeWorld {
  const world = new AcmeWorld();
  world.boulder.validate = () => "dns";
  return world;
}

test("a certificate outlives its service until it expires, and another server replaces it", async () => {
  const world = new AcmeWorld();
  const { sites } = world;
  await world.settle();
  world.sites = [];
  await world.run(10 * DAY, DAY);
  world.sites = sites;
  await world.settle();
  expect(await world.served()).toBe(0);
  world.settings = { ...world.settings, acmeDirectory: "https://other.invalid", acmeDomainLimit: "50" };
  await world.settle();
  expect(world.boulder.orders.map(({ replaces }) => replaces)).toEqual([undefined, undefined]);
  world.sites = [];
  await world.run(92 * DAY, DAY);
  expect((await world.store.list()).entries).toMatchObject([{ key: "account", secret: true }]);
});

test.each([true, false])(
  "failures back off, if the leader survives the order (%s) or not",
  async (survives) => {
    const world = failingWorld();
    await world.step();
    for (; world.now < START + 430 * MINUTE; world.now += MINUTE) await world.step(survives);
    world.sites = [site(HOST, { changedAt: world.now })];
    for (; world.now < START + 440 * MINUTE; world.now += MINUTE) await world.step(survives);
    expect(world.minutes()).toEqual([0, 1, 6, 21, 66, 186, 426, 430]);
  },
);

test("a host gets its certificate a minute after it begins to reach the proxies", async () => {
  const world = failingWorld();
  await world.run(10 * HOUR, 10 * MINUTE);
  const failed = world.boulder.orders.length;
  world.isReached = true;
  world.boulder.validate = () => undefined;
  await world.run(MINUTE);
  expect([await world.served(), world.boulder.orders.length]).toEqual([0, failed + 1]);
});

test("a host that only the cluster reaches costs one more validation, and the firewall is named", async () => {
  const world = failingWorld();
  world.isReached = true;
  await world.run(HOUR);
  expect(world.minutes()).toEqual([0, 0, 5, 20]);
  expect(await world.problems()).toContain("check that port 80 is open");
});

test("neither a flapping host nor repeated requests exceed the limit on failed validations", async () => {
  const world = failingWorld();
  for (let minute = 0; minute < 180; minute++) {
    world.isReached = !world.isReached;
    if (minute > 90) await world.renew();
    await world.run(MINUTE);
  }
  expect([world.boulder.orders.length > 15, world.boulder.exceeded]).toEqual([true, []]);
});

test("a certificate that is due at once, or is for other names, counts as a failure", async () => {
  for (const [pem, reason] of [
    [await siteCertificate([HOST], { nowMs: START - 80 * DAY }), "already due"],
    [await siteCertificate([HOST, "b.example.com"], { nowMs: START }), "other names"],
  ] as const) {
    const world = new AcmeWorld({ order: async () => ok(pem) });
    await world.settle();
    expect(await world.problems()).toMatch(new RegExp(`has no certificate yet.*${reason}`));
  }
});

test("one namespace cannot use up the account's orders", async () => {
  const hosts: string[] = [];
  const world = new AcmeWorld({
    async order(_, host) {
      hosts.push(host);
      return err({ cause: "other", message: "refused" });
    },
  });
  world.sites = ["a", "b", "c"].flatMap((namespace) => sitesOf(namespace, 110));
  await world.settle();
  expect(["a", "b", "c"].map((name) => hosts.filter((host) => host.includes(`.${name}.`)).length)).toEqual([
    NAMESPACE_ORDERS_PER_WINDOW_MAX,
    NAMESPACE_ORDERS_PER_WINDOW_MAX,
    ORDERS_PER_WINDOW_MAX - 2 * NAMESPACE_ORDERS_PER_WINDOW_MAX,
  ]);
});

test("a team's previews leave room in their domain for other teams and for renewals", async () => {
  const world = new AcmeWorld();
  world.settings = { ...world.settings, acmeDomainLimit: "50" };
  const count = (part: string) =>
    world.boulder.issued.filter(({ order }) => order.host.includes(part)).length;
  world.sites = [site(HOST), ...sitesOf("previews", 40)];
  await world.settle();
  expect(count(".previews.")).toBe(34);
  expect(await world.problems("h39.previews.example.com")).toContain("new certificates for example.com");
  // Neither the removal of hosts nor a failover refills the budget. Time does, with one certificate in 202 minutes.
  world.sites = [site(HOST), ...sitesOf("previews", 10, "second.example.com")];
  world.failOver();
  world.now += DAY;
  await world.settle();
  expect(count(".second.")).toBe(7);
  world.sites = [
    ...world.sites,
    ...["b", "c", "d"].flatMap((name) => sitesOf(name, 6)),
    ...sitesOf("previews", 2, "example.org"),
  ];
  await world.renew();
  await world.settle();
  expect([".b.", ".c.", ".d.", ".org", HOST].map(count)).toEqual([5, 5, 0, 2, 2]);
  expect(world.boulder.exceeded).toEqual([]);
});

test("the budget follows the Public Suffix List, and applies to Let's Encrypt unless a limit is given", () => {
  const hosts = ["a.b.example.com", "a.shop.co.uk", "a.kim.github.io", "a.corp.internal"];
  expect(hosts.map(registeredDomainOf)).toEqual([
    "example.com",
    "shop.co.uk",
    "kim.github.io",
    "corp.internal",
  ]);
  const settings = [
    { acmeDirectory: LETS_ENCRYPT },
    { acmeDirectory: LETS_ENCRYPT, acmeDomainLimit: "500" },
    { acmeDirectory: "https://ca.invalid" },
  ];
  expect(settings.map(domainLimitOf)).toEqual([DOMAIN_CERTIFICATES_DEFAULT, 500, undefined]);
});

test("a former leader cannot start an order that its successor has started", async () => {
  const store = new MemoryStore();
  const [former, successor] = [await RecordCache.load(store), await RecordCache.load(store)];
  const orders = { directory: "", namespace: "", startedAt: [1], failures: 1 };
  await successor.write([["orders", "a.example.com", orders]]);
  await expect(former.write([["orders", "a.example.com", orders]])).rejects.toThrow("conflict");
  expect(former.isOutdated).toBe(true);
});

test("an own certificate survives a clock step and the removal of a host, until another namespace has that host", async () => {
  const pem = await siteCertificate(["a.example.com", "b.example.com"], { nowMs: START });
  const records = await RecordCache.load(new MemoryStore());
  const { parse } = new CertificateCache();
  const own = site("a.example.com", { secret: "shop/tls" });
  const isServed = async (sites: readonly Site[], wallMs = START) => {
    const sources = { records, parse, secret: () => pem, wallMs };
    const plan = planCertificates(sites, undefined, sources);
    await records.write([...certificateWrites(plan, sources)]);
    return plan.hosts.get("a.example.com")?.certificate !== undefined;
  };
  expect(await isServed([own])).toBe(false);
  expect(await isServed([{ ...own, secret: "bank/tls" }, site("b.example.com")])).toBe(false);
  expect(await isServed([own, site("b.example.com")])).toBe(true);
  expect(await isServed([own], START + 365 * DAY)).toBe(true);
  expect(await isServed([own, site("b.example.com", { namespace: "bank" })])).toBe(false);
  expect(records.all("provided").size).toBe(1);
});
