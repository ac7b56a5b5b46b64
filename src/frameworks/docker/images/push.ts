// POST /images/NAME/push, with Docker's progress messages.
import type { ImageProgress } from "../../../contract/images/api.ts";
import { invalid } from "../http/errors.ts";
import { textParam } from "../http/query.ts";
import type { Call } from "../http/route.ts";
import { scopeOf } from "./catalog.ts";
import { familiarName, joinName, qualifiedName, repositoryOf, shortId } from "./names.ts";
import { type Report, streamProgress } from "./progress.ts";
import { pullCredentials } from "./registry-auth.ts";

const STATUSES = { exists: "Layer already exists", uploading: "Pushing", complete: "Pushed" };

/** A repository without a tag stands for all its tags. */
export function pushImages(call: Call): Promise<undefined> {
  const given = joinName(call.params.name ?? "", textParam(call.query, "tag"));
  if (given.includes("@")) throw invalid("cannot push a digest reference");
  const name = qualifiedName(given);
  const repository = repositoryOf(name);
  return streamProgress(call.response, async (report) => {
    const own = (await call.engine.images.client.list(scopeOf(call))).flatMap(({ tags }) => tags);
    const tags = own.filter((tag) =>
      repositoryOf(given) === given ? repositoryOf(tag) === repository : tag === name,
    );
    report({ status: `The push refers to repository [${repository}]` });
    if (tags.length === 0)
      throw new Error(`An image does not exist locally with the tag: ${familiarName(repository)}`);
    for (const tag of tags.sort()) await pushTag(call, tag, report);
  });
}

async function pushTag(call: Call, name: string, report: Report): Promise<void> {
  const { engine, caller, request } = call;
  function onProgress({ status, message, layer = "", current, total }: ImageProgress): void {
    if (status === "message" || status === "downloading") report({ status: message });
    else report({ status: STATUSES[status], progressDetail: { current, total }, id: shortId(layer) });
  }
  const options = { ...scopeOf(call), ...pullCredentials(request, name), onProgress };
  const { digest, size } = (await engine.images.client.push(name, options)).descriptor;
  const tag = name.slice(name.lastIndexOf(":") + 1);
  report({ status: `${tag}: digest: ${digest} size: ${size}` });
  report({ progressDetail: {}, aux: { Tag: tag, Digest: digest, Size: size } });
  const attributes = { name: familiarName(repositoryOf(name)) };
  engine.events.emit({
    namespace: caller.namespace,
    type: "image",
    action: "push",
    id: familiarName(name),
    attributes,
  });
}
