// The engine's view of the cluster's images. A namespace's images are those of its catalog on the masters.
import type { ImageDetails, ImageInfo } from "../../../contract/images/api.ts";
import { AgentError } from "../../sdk/agent/index.ts";
import { Images as ClusterImages, FrameworkError, type ImageScope } from "../../sdk/index.ts";
import type { Engine, EngineBase, Images, ResolvedImage } from "../engine.ts";
import { EngineError, hasStatus } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { familiarName, qualifiedName } from "./names.ts";

export function createImages({ masters, platform, signal }: EngineBase): Images {
  const client = new ClusterImages({ masters, platform });
  signal.addEventListener("abort", () => client.close());
  async function inspect(namespace: string, reference: string): Promise<ImageDetails> {
    const isId = /^(?:sha256:[0-9a-f]+|[0-9a-f]{64})$/.test(reference);
    const name = isId ? reference : familiarName(qualifiedName(reference));
    try {
      return await client.inspect(reference.trim(), { namespace });
    } catch (error) {
      throw hasStatus(error, 404) ? new EngineError(404, `No such image: ${name}`) : engineErrorOf(error);
    }
  }
  return {
    client,
    inspect,
    async resolve(namespace, name) {
      const image = await inspect(namespace, name);
      return {
        id: image.id,
        reference: image.reference,
        platform: `${image.config.os}/${image.config.architecture}`,
        config: runConfigOf(image),
      };
    },
  };
}

export function runConfigOf({ config }: ImageDetails): ResolvedImage["config"] {
  return config.config ?? {};
}

export function scopeOf({ caller, signal }: Pick<Call, "caller" | "signal">): ImageScope {
  return { namespace: caller.namespace, user: caller.principal, signal };
}

/** Keeps the status with which a master or an agent refused the request. */
export function engineErrorOf(error: unknown): unknown {
  if (!(error instanceof FrameworkError || error instanceof AgentError)) return error;
  return new EngineError(error.status ?? 503, error.message.trim());
}

export function emitImageEvent(
  { engine, caller }: { readonly engine: Engine } & Pick<Call, "caller">,
  action: string,
  { id, labels }: Pick<ImageInfo, "id" | "labels">,
  name = id,
): void {
  const attributes = { ...labels, name };
  engine.events.emit({ namespace: caller.namespace, type: "image", action, id, attributes });
}
