// Asks the masters whether a finished run still has its uploads, which give way to live work.
import { uploadIdOf } from "../../contract/container-options/upload-uri.ts";
import { FrameworkError, Images, type ImagesOptions } from "../sdk/index.ts";
import type { RunSpec } from "./definitions/types.ts";

/** Another error counts as false, because a launch checks again. @param namespace empty for none */
export async function lacksUpload(
  options: ImagesOptions,
  namespace: string,
  { artifacts }: RunSpec,
): Promise<boolean> {
  const ids = artifacts.flatMap(({ uri }) => uploadIdOf(uri) ?? []);
  if (ids.length === 0) return false;
  const images = new Images(options);
  try {
    for (const id of ids) await images.inspect(id, { namespace });
    return false;
  } catch (error) {
    return error instanceof FrameworkError && error.status === 404;
  } finally {
    images.close();
  }
}
