import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { BUILDER_CA_BYTES_MAX } from "../../../../../src/frameworks/docker/buildkit/limits.ts";
import { outgoingVariables } from "../../../../../src/frameworks/docker/buildkit/outgoing.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";

const NO_CAS = { SSL_CERT_FILE: "/dev/null", SSL_CERT_DIR: "/dev/null" };

test.each(["http://kim:secret@proxy:1", "127.0.0.1:3128"])(
  "a builder does not get the proxy %s",
  async (HTTPS_PROXY) => {
    const warn = vi.fn();
    const environment = { ...NO_CAS, HTTPS_PROXY, HTTP_PROXY: "proxy:1", no_proxy: "localhost" };
    const variables = await outgoingVariables(environment, { ...silentLogger, warn });
    expect(variables.join(" ")).toBe(
      "TRUSTED_CAS= http_proxy=proxy:1 HTTP_PROXY=proxy:1 no_proxy=localhost NO_PROXY=localhost",
    );
    expect(warn).toHaveBeenCalledOnce();
  },
);

test("a large CA bundle does not displace NODE_EXTRA_CA_CERTS", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-cas-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const pem = (body: string) => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`;
  const files = { SSL_CERT_FILE: join(dir, "bundle"), NODE_EXTRA_CA_CERTS: join(dir, "own") };
  await writeFile(
    files.SSL_CERT_FILE,
    Array.from({ length: 200 }, (_, i) => pem(`${i}`.padEnd(1_000, "A"))).join(""),
  );
  await writeFile(files.NODE_EXTRA_CA_CERTS, pem("own"));
  const [cas = ""] = await outgoingVariables({ ...NO_CAS, ...files }, silentLogger);
  expect(cas).toContain(pem("own"));
  expect(cas.length).toBeLessThan(BUILDER_CA_BYTES_MAX);
});
