// Parses Docker's `--mount` option: `type=bind,source=/data,target=/srv,readonly`.
import { normalTarget } from "../volume-places.ts";
import type { Draft } from "./draft.ts";
import { readTemporary, readVolume } from "./volume-texts.ts";

const KEYS: ReadonlySet<string> = new Set(
  "type source src target destination dst readonly ro bind-propagation tmpfs-size tmpfs-mode".split(" "),
);

/** @returns a description of the expected format if the value is invalid */
export function readMountOption(value: string, draft: Draft): string | undefined {
  const pairs = value.split(",").map((part) => part.trim().split(/=(.*)/s));
  const given = new Map(pairs.map(([key = "", text]) => [key.toLowerCase(), text]));
  const path = given.get("target") ?? given.get("destination") ?? given.get("dst") ?? "";
  const expected = '"type=bind,source=…,target=…" or "type=tmpfs,target=…"';
  if ([...given.keys()].some((key) => !KEYS.has(key)) || normalTarget(path) === null || path.includes(":")) {
    return expected;
  }
  const isReadOnly = ["readonly", "ro"].some((key) => given.has(key) && given.get(key) !== "false");
  if (given.get("type") === "tmpfs") {
    const options = [
      ...(given.has("tmpfs-size") ? [`size=${given.get("tmpfs-size")}`] : []),
      ...(given.has("tmpfs-mode") ? [`mode=${given.get("tmpfs-mode")}`] : []),
      ...(isReadOnly ? ["ro"] : []),
    ];
    return readTemporary(`${path}:${options.join(",")}`, draft);
  }
  const source = given.get("source") ?? given.get("src") ?? "";
  if (given.get("type") !== "bind" || source.includes(":")) return expected;
  const words = [isReadOnly ? "ro" : "rw", given.get("bind-propagation") ?? "rprivate"];
  return readVolume(`${source}:${path}:${words.join(",")}`, draft);
}
