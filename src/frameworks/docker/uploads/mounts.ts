// The mounts of a container whose files come from its client. To the client they remain bind mounts.
import { posix } from "node:path";
import { configFileVolume } from "../../../contract/config-file.ts";
import type { Volume } from "../../../contract/types.ts";
import { isUploadPath } from "../../../contract/uploads/api.ts";
import { SECRET_FILE_BYTES_MAX } from "../../../contract/uploads/limits.ts";
import type { HostConfig, MountPoint } from "../containers/api-types.ts";
import { flag, honored, integer, listOf, objectOf, text } from "../containers/request/decode.ts";
import type { Caller } from "../http/caller.ts";
import { invalid } from "../http/errors.ts";
import type { ContainerDefinition, ContainerMount } from "../model.ts";
import { checkVolumeName } from "../volumes/request.ts";
import { type SecretFile, UPLOAD_DRIVER, type UploadedMount } from "./api.ts";

const SECRET_FIELDS = {
  Target: honored(text),
  Data: honored(text),
  Mode: honored(integer),
  UID: honored(integer),
};
export const SECRET_FILE = objectOf(SECRET_FIELDS);
export const UPLOADED_MOUNTS = listOf(
  objectOf({
    ...SECRET_FIELDS,
    Source: honored(text),
    Volume: honored(text),
    Subpath: honored(text),
    IsFile: honored(flag),
    Within: honored(text),
  }),
);

export function agentBindSources(
  { Binds = [], Mounts = [] }: HostConfig,
  uploads: readonly UploadedMount[],
): readonly string[] {
  const sources = [
    ...Binds.flatMap((spec) => (spec.startsWith("/") ? spec.split(":", 1) : [])),
    ...Mounts.flatMap(({ Type, Source = "" }) => (Type === "bind" ? Source : [])),
  ];
  return sources.filter((source) => !uploads.some(({ Source }) => Source === posix.resolve("/", source)));
}

export function withUploads(
  caller: Caller,
  mounts: readonly ContainerMount[],
  uploads: readonly UploadedMount[],
): readonly ContainerMount[] {
  // Only the TLS port proves that the masters have a key with which to encrypt secret files.
  if (uploads.length > 0 && caller.address === null) throw invalid("TepuiUploads needs the API's TLS port");
  return mounts.flatMap((mount) => {
    const { Source, Destination, Type, options } = mount;
    const upload = uploads.find((each) => each.Source === Source && each.Target === Destination);
    if (upload === undefined || (Type !== "bind" && options?.upload === undefined)) return mount;
    const nested = uploads.filter(({ Within }) => Within === Destination);
    return [asUpload(mount, upload), ...nested.map((each) => nestedMount(mount, each, mounts))];
  });
}

function asUpload({ Name: _name, ...mount }: ContainerMount, upload: UploadedMount): ContainerMount {
  const { Volume: Name, Subpath: subpath = "", IsFile } = upload;
  if (Name === undefined)
    return { ...mount, Type: "volume", RW: false, options: { upload: "file", content: contentOf(upload) } };
  checkVolumeName(Name);
  if (!isUploadPath(subpath)) throw invalid(`invalid Subpath of the upload at ${upload.Target}`);
  return {
    ...mount,
    Type: "volume",
    Name,
    options: { upload: IsFile ? "file" : "directory", subpath, noCopy: true },
  };
}

function nestedMount(
  outer: ContainerMount,
  upload: UploadedMount,
  others: readonly ContainerMount[],
): ContainerMount {
  const { Source = "", Target = "" } = upload;
  const isBelow = Target === posix.resolve("/", Target) && Target.startsWith(`${outer.Destination}/`);
  if (!isBelow || others.some(({ Destination }) => Destination === Target))
    throw invalid(`invalid Target of an upload within ${outer.Destination}`);
  const mount = asUpload({ ...outer, Source, Destination: Target }, upload);
  return { ...mount, options: { ...mount.options, within: outer.Destination } };
}

export function contentOf({ Target, Data: data = "", Mode = 0, UID: uid = 0 }: SecretFile) {
  if (Buffer.byteLength(data, "base64") > SECRET_FILE_BYTES_MAX)
    throw invalid(`the file at ${Target} exceeds ${SECRET_FILE_BYTES_MAX} bytes (SECRET_FILE_BYTES_MAX)`);
  return { data, mode: Mode & 0o777, uid: uid > 0 && uid < 1e9 ? uid : 0 };
}

/** The masters encrypt these values in their log, as they do with variables. */
export function secretFileVolumes({ config, mounts }: ContainerDefinition): readonly Volume[] {
  // An entrypoint may switch from root to the file's owner. Any other user of a container owns its files.
  const startsAsRoot = /^(|root|0)(:|$)/.test(config.User);
  return mounts.flatMap(({ Destination: containerPath, options: { content } = {} }) =>
    content === undefined
      ? []
      : configFileVolume(
          {
            containerPath,
            mode: content.mode.toString(8).padStart(4, "0"),
            encoding: "base64",
            ...(startsAsRoot && content.uid !== 0 && { uid: `${content.uid}` }),
          },
          // A secret cannot be empty, and the decoder skips the line break.
          { type: "VALUE", value: { data: Buffer.from(`${content.data}\n`) } },
        ),
  );
}

/**
 * The launch that creates the layer also creates the volumes, so it precedes the first upload. It would take a file that
 * is still missing for a directory, and create mount points for one.
 */
export function beforeUpload(mounts: readonly ContainerMount[]): readonly ContainerMount[] {
  return mounts.map((mount, index) =>
    mount.options?.upload === "file" && mount.Name !== undefined
      ? { ...mount, Destination: `/dev/.upload-${index}`, options: { noCopy: true } }
      : mount,
  );
}

export function mountViews({ mounts, hostConfig }: ContainerDefinition): readonly MountPoint[] {
  // The proxy does not follow the mounts that a container inherits.
  const marker = hostConfig.VolumesFrom === undefined && { Driver: UPLOAD_DRIVER };
  return mounts.flatMap(({ options, ...mount }): MountPoint | [] => {
    if (options?.upload === undefined) return mount;
    const { Name: _name, ...bind } = mount;
    return options.within === undefined ? { ...bind, Type: "bind", ...marker } : [];
  });
}
