// The Engine API's representations of an image.
import type { ImageDetails, ImageInfo } from "../../../contract/images/api.ts";
import { runConfigOf } from "./catalog.ts";
import { familiarName } from "./names.ts";

interface HistoryEntry {
  readonly created?: string;
  readonly created_by?: string;
  readonly comment?: string;
  readonly empty_layer?: boolean;
}

const EMPTY_CONFIG = {
  Hostname: "",
  Domainname: "",
  User: "",
  AttachStdin: false,
  AttachStdout: false,
  AttachStderr: false,
  Tty: false,
  OpenStdin: false,
  StdinOnce: false,
  Env: null,
  Cmd: null,
  Image: "",
  Volumes: null,
  WorkingDir: "",
  Entrypoint: null,
  OnBuild: null,
  Labels: null,
};

/** The last version in which images have `VirtualSize`. */
const VIRTUAL_SIZE_UNTIL = 43;

function createdSeconds(created: string | undefined): number {
  return Math.floor(Date.parse(created ?? "") / 1000) || 0;
}

function commonFields({ id, tags, repoDigests, sizeBytes }: ImageInfo, version: number) {
  return {
    Id: id,
    RepoTags: tags.toSorted().map(familiarName),
    RepoDigests: repoDigests.toSorted().map(familiarName),
    Size: sizeBytes,
    ...(version <= VIRTUAL_SIZE_UNTIL ? { VirtualSize: sizeBytes } : {}),
  };
}

export function imageSummary(image: ImageInfo, version: number) {
  return {
    ...commonFields(image, version),
    ParentId: "",
    Created: createdSeconds(image.created),
    Labels: Object.keys(image.labels).length === 0 ? null : image.labels,
    SharedSize: -1,
    Containers: -1,
  };
}

export function imageInspection(image: ImageDetails, version: number, isRedacted: boolean): object {
  const { architecture, variant, os, author, comment, docker_version, rootfs } = image.config;
  // buildah writes empty collections where Docker has null.
  const fields = Object.entries(runConfigOf(image)).filter(
    ([, value]) => typeof value !== "object" || Object.keys(value ?? {}).length > 0,
  );
  return {
    ...commonFields(image, version),
    Parent: "",
    Comment: comment ?? "",
    ...(image.created === "" ? {} : { Created: image.created }),
    DockerVersion: docker_version ?? "",
    Author: author ?? "",
    Config: { ...EMPTY_CONFIG, ...Object.fromEntries(fields), ...(isRedacted ? { Env: null } : {}) },
    Architecture: architecture,
    Variant: variant,
    Os: os,
    GraphDriver: { Data: null, Name: "overlayfs" },
    RootFS: { Type: "layers", Layers: (rootfs as { diff_ids?: unknown } | undefined)?.diff_ids },
    Metadata: { LastTagTime: new Date(image.updatedAt).toISOString() },
  };
}

function historyOf({ config }: ImageDetails): readonly HistoryEntry[] {
  return Array.isArray(config.history) ? config.history : [];
}

/** True for an image that was built on one without a history. */
export function hasPartialHistory(image: ImageDetails): boolean {
  const entries = historyOf(image);
  return (
    entries.length > 0 &&
    entries.filter((each) => each.empty_layer !== true).length !== image.layerBytes.length
  );
}

/** Newest first. Commands can contain build arguments, so viewers do not get them. */
export function imageHistory(image: ImageDetails, isRedacted: boolean): readonly object[] {
  const sizes = [...image.layerBytes];
  return historyOf(image)
    .toReversed()
    .map((entry, at) => ({
      Id: at === 0 ? image.id : "<missing>",
      Created: createdSeconds(entry.created),
      CreatedBy: isRedacted ? "" : (entry.created_by ?? ""),
      Tags: at === 0 && image.tags.length > 0 ? image.tags.map(familiarName) : null,
      Size: entry.empty_layer === true ? 0 : (sizes.pop() ?? 0),
      Comment: entry.comment ?? "",
    }));
}
