// Uploads an image to its registry (OCI distribution spec 1.0, "Pushing blobs" and "Pushing manifests").
import type { ImageProgress } from "../../../../../contract/images/api.ts";
import type { Descriptor } from "../../client/methods.ts";
import type { ImageContent } from "../documents.ts";
import { EndpointClient, type EndpointClientOptions } from "./endpoint-client.ts";
import { endpointsOf } from "./endpoints.ts";
import { RegistryFailure } from "./failure.ts";
import { createRetry } from "./retry.ts";

type ReadBlob = (blob: Descriptor) => AsyncIterable<Uint8Array>;

/** Rejects with a RegistryFailure. */
export async function pushImage(
  target: Omit<EndpointClientOptions, "endpoint">,
  hostsDir: string,
  { manifest, config, layers }: Pick<ImageContent, "manifest" | "config" | "layers">,
  read: ReadBlob,
  report: (progress: ImageProgress) => void,
): Promise<void> {
  const server = await serverOf(target, hostsDir);
  const retry = createRetry(target.signal, (message) => report({ status: "message", message }));
  for (const layer of layers) {
    const isNew = await retry(() => pushBlob(server, layer, () => withProgress(layer, read(layer), report)));
    report({ status: isNew ? "complete" : "exists", layer: layer.digest });
  }
  await retry(() => pushBlob(server, config, () => read(config)));
  const { repository, tag } = target.reference;
  const headers = { "content-type": manifest.mediaType, "content-length": `${manifest.size}` };
  const put = () =>
    server.request("PUT", `manifests/${tag}`, `repository ${repository}`, headers, () => read(manifest));
  (await retry(put)).body.drop();
}

/** Skips the mirrors. The headers and client certificates in hosts.toml are the agent's credentials, so it omits them. */
async function serverOf(
  target: Omit<EndpointClientOptions, "endpoint">,
  hostsDir: string,
): Promise<EndpointClient> {
  const own = (await endpointsOf(target.reference.registry, hostsDir)).at(-1);
  if (own === undefined) throw new RegistryFailure("the registry has no server", false);
  const { cert: _cert, key: _key, ...tls } = own.tls;
  return new EndpointClient({ ...target, endpoint: { ...own, tls, headers: {} }, isPush: true });
}

/** @returns false if the repository has the blob already */
async function pushBlob(
  server: EndpointClient,
  { digest, size }: Descriptor,
  open: () => AsyncIterable<Uint8Array>,
): Promise<boolean> {
  try {
    (await server.request("HEAD", `blobs/${digest}`, digest, {})).body.drop();
    return false;
  } catch (error) {
    // The response to a HEAD has no body, so the POST gets the reason for a denial.
    if (!(error instanceof RegistryFailure) || ![401, 403, 404].includes(error.status ?? 0)) throw error;
  }
  const started = await server.request(
    "POST",
    "blobs/uploads/",
    "such repository",
    { "content-length": "0" },
    () => [],
  );
  started.body.drop();
  const url = uploadUrl(server, started.headers.location);
  url.search += `${url.search === "" ? "?" : "&"}digest=${encodeURIComponent(digest)}`;
  const headers = { "content-type": "application/octet-stream", "content-length": `${size}` };
  (await server.request("PUT", url, `upload of ${digest}`, headers, open)).body.drop();
  return true;
}

/** Another server needs TLS, so that a registry cannot make the agent write to a service of its own network. */
function uploadUrl({ endpoint }: EndpointClient, location: string | undefined): URL {
  const url = location === undefined ? null : URL.parse(location, endpoint.url);
  if (url === null || (url.origin !== new URL(endpoint.url).origin && url.protocol !== "https:"))
    throw new RegistryFailure(
      `${endpoint.host} returned an upload URL that is neither its own nor HTTPS`,
      false,
    );
  return url;
}

async function* withProgress(
  { digest: layer, size: total }: Descriptor,
  chunks: AsyncIterable<Uint8Array>,
  report: (progress: ImageProgress) => void,
): AsyncGenerator<Uint8Array> {
  let current = 0;
  const percent = () => Math.floor((100 * current) / total);
  for await (const chunk of chunks) {
    const before = percent();
    current += chunk.length;
    if (percent() > before) report({ status: "uploading", layer, current, total });
    yield chunk;
  }
}
