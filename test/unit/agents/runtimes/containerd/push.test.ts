// Pushes to a registry with a token server.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { pushImage } from "../../../../../src/agents/runtimes/containerd/images/registry/push.ts";
import { OutgoingClient } from "../../../../../src/http/outgoing/client.ts";

const blob = (digest: string) => ({ mediaType: "a/b", digest, size: digest.length });
const IMAGE = { manifest: blob("manifest"), config: blob("config"), layers: [blob("old"), blob("new")] };

/** @returns the requests that had a token for pushing */
async function push(location: string): Promise<readonly string[]> {
  const seen: string[] = [];
  const server = createServer(async (request, response) => {
    const { method, url = "", headers } = request;
    const body = Buffer.concat(await request.toArray()).toString();
    if (url.startsWith("/token"))
      return void response.end(JSON.stringify({ token: `${url} ${headers.authorization}` }));
    const challenge = `Bearer realm="http://${headers.host}/token",scope="repository:a/b:pull"`;
    if (!headers.authorization?.endsWith("pull%2Cpush Basic dTpw"))
      return void response.writeHead(401, { "www-authenticate": challenge }).end();
    seen.push([method, url, body, headers["x-agent-key"]].filter(Boolean).join(" "));
    response
      .writeHead({ HEAD: url.endsWith("old") ? 200 : 404, POST: 202 }[method ?? ""] ?? 201, { location })
      .end();
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const registry = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const hostsDir = await mkdtemp(join(tmpdir(), "tepui-push-"));
  onTestFinished(async () => {
    server.close().closeAllConnections();
    await rm(hostsDir, { recursive: true });
  });
  await mkdir(join(hostsDir, registry));
  await writeFile(
    join(hostsDir, registry, "hosts.toml"),
    `[header]\nx-agent-key = "secret"\n[host."http://${registry}/mirror"]`,
  );
  const target = {
    http: new OutgoingClient({}),
    signal: new AbortController().signal,
    reference: { registry, repository: "a/b", tag: "1", digest: null },
    dockerConfig: JSON.stringify({ auths: { [registry]: { auth: "dTpw" } } }),
  };
  async function* read({ digest }: { readonly digest: string }) {
    yield Buffer.from(digest);
  }
  await pushImage(target, hostsDir, IMAGE, read, () => undefined);
  return seen;
}

test("uploads the missing blobs and then the manifest, without mirrors and without the agent's headers", async () => {
  const upload = (name: string) => [
    `HEAD /v2/a/b/blobs/${name}`,
    "POST /v2/a/b/blobs/uploads/",
    `PUT /up?state=1&digest=${name} ${name}`,
  ];
  expect(await push("/up?state=1")).toEqual([
    "HEAD /v2/a/b/blobs/old",
    ...upload("new"),
    ...upload("config"),
    "PUT /v2/a/b/manifests/1 manifest",
  ]);
});

test("refuses an upload URL that is neither the registry's nor HTTPS", async () => {
  await expect(push("other:upload")).rejects.toThrow("neither its own nor HTTPS");
});
