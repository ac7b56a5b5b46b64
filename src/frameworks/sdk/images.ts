// The client of the cluster's images. It does not need a subscribed framework.

import type { Readable } from "node:stream";
import type { Call, Input, Output, RouteName } from "../../contract/calls/route-request.ts";
import { uploadUri } from "../../contract/container-options/upload-uri.ts";
import type {
  AddedImage,
  ImageDetails,
  ImageInfo,
  ImageProgress,
  RegistryImage,
  TicketResponse,
} from "../../contract/images/api.ts";
import type { Trust } from "../../http/client.ts";
import { FrameworkError } from "./errors.ts";
import { type Identity, identityTrust } from "./identity.ts";
import type { Platform } from "./platform.ts";
import { retryWhileSame } from "./transport/deletion.ts";
import { readResult, startTransfer } from "./transport/image-transfer.ts";
import { connectToLeader, type LeaderClient } from "./transport/leader-client.ts";
import { type CallOptions, callRoute } from "./transport/resource-request.ts";

/** Options of an `Images` client. */
export interface ImagesOptions extends Identity {
  /** `host:port` of one or more masters, as an array or comma-separated. The SDK follows redirects to the leader. */
  readonly masters: string | readonly string[];
  /** How long a call is retried until a leader responds, in milliseconds. Default: one minute. */
  readonly timeoutMs?: number;
  /** Replaces the clock, randomness or the network to the masters, for tests. */
  readonly platform?: Partial<Platform>;
}

/** Whose images a call concerns. Default: those of a member's only namespace, or else of the authenticated principal. */
export interface ImageScope {
  /** The namespace; "" is none. */
  readonly namespace?: string;
  /** Without a namespace, the principal whose frameworks launch the images. */
  readonly owner?: string;
  /** The user for the audit log, when `tepui services` acts for one. Other principals cannot set it. */
  readonly user?: string | null;
  /** Aborts the call. */
  readonly signal?: AbortSignal;
}

/** Options of a call that contacts a registry. */
export interface ImagePullOptions extends ImageScope {
  /** The contents of a Docker config.json with the registry's credentials. Default: the agent's own, except for a push. */
  readonly dockerConfig?: string;
  /** An agent of this CPU architecture pulls, if there is one. Default: that of the tag's current image, or of most agents. */
  readonly architecture?: string;
  /** Receives the progress of a pull or a push. */
  readonly onProgress?: (progress: ImageProgress) => void;
}

/** Options of a call that sends an archive. */
export interface ImageLoadOptions extends ImageScope {
  /** Replaces the archive's tags. The archive must then contain one image. */
  readonly tags?: readonly string[];
  /** The owner's images whose layers an OCI layout omits. */
  readonly bases?: readonly string[];
}

/**
 * Manages cluster images. A reference is a tag, `NAME@sha256:…`, an image id or a unique prefix of one. The methods
 * throw a FrameworkError whose `status` is 400 for invalid input, 403 if the caller or the workload policy does not
 * allow the call, 404 for an unknown image, 409 for a conflict and 413 for an archive that is too large.
 */
export class Images {
  readonly #trust: Trust | null;
  readonly #client: LeaderClient;

  /** @throws Error if `masters` is empty or contains an invalid address */
  constructor(options: ImagesOptions) {
    this.#trust = identityTrust(options);
    this.#client = connectToLeader(options);
  }

  /** Lists the images, without their configurations. */
  async list(scope: ImageScope = {}): Promise<readonly ImageInfo[]> {
    return (await this.#call(scope, "GET /tepui/v1/images")).images;
  }

  /** Returns one image with its configuration. */
  inspect(reference: string, scope: ImageScope = {}): Promise<ImageDetails> {
    return this.#call(scope, "GET /tepui/v1/images/inspect", { query: { reference } });
  }

  /** Pulls an image from its registry on one agent, and adds it to the catalog. */
  async pull(reference: string, options: ImagePullOptions = {}): Promise<AddedImage> {
    const { architecture } = options;
    const { receipt } = await this.#askRegistry(
      { action: "pull", reference, ...(architecture && { architecture }) },
      options,
    );
    return only(await this.#register(receipt, options));
  }

  /** Asks the registry about an image without pulling it. */
  async lookUp(reference: string, options: ImagePullOptions = {}): Promise<RegistryImage> {
    const { found } = await this.#askRegistry({ action: "look-up", reference }, options);
    return only(found === undefined ? [] : [found]);
  }

  /** Pushes the image with this tag to the tag's registry, from an agent. */
  async push(tag: string, options: ImagePullOptions = {}): Promise<RegistryImage> {
    const { found } = await this.#askRegistry({ action: "push", reference: tag }, options);
    return only(found === undefined ? [] : [found]);
  }

  /**
   * Reads the manifest, the configuration or a layer of an image.
   * @param digest of the blob; `ImageInfo.digest` for the manifest
   */
  async readBlob(reference: string, digest: string, scope: ImageScope = {}): Promise<Readable> {
    const grant = await this.#ticket({ action: "fetch", reference }, scope);
    return await startTransfer(grant, { blob: digest }, this.#trust, scope.signal);
  }

  /**
   * Loads an archive in the OCI layout or in the format of `docker save`, optionally compressed with gzip. Resolves
   * when a second agent has a copy, if there is one that can make it.
   */
  load(archive: Readable, options: ImageLoadOptions = {}): Promise<readonly AddedImage[]> {
    return this.#upload("load", archive, undefined, options);
  }

  /**
   * Makes an image of one layer from a tar archive of a file system.
   * @param config the OCI image configuration without `rootfs`, such as `{ config: { Cmd: ["sh"] } }`
   */
  async import(
    archive: Readable,
    config: Readonly<Record<string, unknown>> = {},
    options: ImageLoadOptions = {},
  ): Promise<AddedImage> {
    return only(await this.#upload("import", archive, config, options));
  }

  /**
   * Stores a tar archive of a directory, and returns a URI with which the owner's tasks fetch it into their sandboxes. The
   * masters remove it after a few minutes, unless a job or a run has the URI in its `artifacts`.
   */
  async upload(archive: Readable, scope: ImageScope = {}): Promise<string> {
    return uploadUri(only(await this.#upload("upload", archive, undefined, scope)).image.id);
  }

  /** Returns a tar archive that is both an OCI layout and in the format of `docker save`. */
  async save(references: readonly string[], scope: ImageScope = {}): Promise<Readable> {
    const grant = await this.#ticket({ action: "save", references }, scope);
    return await startTransfer(grant, { images: grant.images }, this.#trust, scope.signal);
  }

  /** Gives the image a tag, which is taken from any other image that has it. */
  tag(reference: string, tag: string, scope: ImageScope = {}): Promise<ImageInfo> {
    return this.#call({ ...scope, isSentOnce: true }, "PUT /tepui/v1/images/tags", {
      query: { reference, tag },
    });
  }

  /** Removes a tag and keeps the image. */
  async untag(tag: string, scope: ImageScope = {}): Promise<void> {
    await this.#call(await this.#guarded(tag, scope), "DELETE /tepui/v1/images/tags", { query: { tag } });
  }

  /** Removes an image with all its tags, and frees the agents' disks. Fails with 409 while a task runs it, unless forced. */
  async remove(reference: string, options: ImageScope & { readonly force?: boolean } = {}): Promise<void> {
    const query = { reference, force: options.force === true };
    await this.#call(await this.#guarded(reference, options), "DELETE /tepui/v1/images", { query });
  }

  /**
   * Removes the images that no task runs and no stored version of a service is pinned to.
   * @param options `all` includes images that have tags; `only` limits the call to these image ids
   * @returns the removed images
   */
  async prune(
    options: ImageScope & { readonly all?: boolean; readonly only?: readonly string[] } = {},
  ): Promise<readonly ImageInfo[]> {
    const body = { all: options.all === true, only: options.only };
    return (await this.#call({ ...options, isSentOnce: true }, "POST /tepui/v1/images/prune", { body }))
      .images;
  }

  /** Aborts the requests to the masters. Optional: an idle client does not keep the process alive. */
  close(): void {
    this.#client.close();
  }

  async #askRegistry(request: TicketRequest, options: ImagePullOptions) {
    const { dockerConfig, signal, onProgress } = options;
    const grant = await this.#ticket(request, options);
    return await readResult(await startTransfer(grant, { dockerConfig }, this.#trust, signal), onProgress);
  }

  async #upload(
    action: "load" | "import" | "upload",
    archive: Readable,
    config: Readonly<Record<string, unknown>> | undefined,
    options: ImageLoadOptions,
  ): Promise<readonly AddedImage[]> {
    const { tags, bases, signal } = options;
    const grant = await this.#ticket({ action, ...(tags && { tags }), ...(bases && { bases }) }, options);
    const { receipt } = await readResult(
      await startTransfer(grant, { config }, this.#trust, signal, archive),
    );
    const added = await this.#register(receipt, options);
    return await Promise.all(added.map((each) => this.#awaitCopy(each, options)));
  }

  async #awaitCopy(added: AddedImage, scope: ImageScope): Promise<AddedImage> {
    let { image } = added;
    const query = { reference: image.id, wait: true };
    while (image.isCopying) image = await this.#call(scope, "GET /tepui/v1/images/inspect", { query });
    return { ...added, image };
  }

  #ticket(request: TicketRequest, scope: ImageScope): Promise<TicketResponse> {
    return this.#call(scope, "POST /tepui/v1/images/tickets", { body: request });
  }

  async #register(receipt: string | undefined, scope: ImageScope): Promise<readonly AddedImage[]> {
    return (await this.#call(scope, "POST /tepui/v1/images", { body: { receipt: receipt ?? "" } })).added;
  }

  /** A tag may move to another image before a deletion is retried. */
  async #guarded(reference: string, scope: ImageScope) {
    const identify = async () => (await this.inspect(reference, scope)).id;
    return { ...scope, beforeRetry: await retryWhileSame(`image ${reference}`, identify) };
  }

  #call<Name extends RouteName>(
    scope: ImageScope & CallOptions,
    ...[name, input]: Call<Name>
  ): Promise<Output<Name>> {
    const { namespace, owner, user, signal, beforeRetry, isSentOnce = false } = scope;
    const query = { ...input?.query, namespace: namespace || undefined, owner, user: user || undefined };
    const options = { mayBeMissing: true, beforeRetry, isSentOnce, ...(signal && { signal }) };
    return callRoute<RouteName>(this.#client, options, name, { ...input, query } as never) as Promise<
      Output<Name>
    >;
  }
}

type TicketRequest = Input<"POST /tepui/v1/images/tickets">["body"];

function only<Item>([item]: readonly Item[]): Item {
  if (item === undefined) throw new FrameworkError("connection-lost", "the response contains no image");
  return item;
}
