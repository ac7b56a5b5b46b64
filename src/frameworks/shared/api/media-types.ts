// Content negotiation: checks the Accept and Content-Type headers.
import type { RouteSpec } from "./route.ts";

/** @param accepted the value of the Accept header */
export function accepts(accepted: string | undefined, type: string): boolean {
  if (accepted === undefined || accepted.trim() === "") return true;
  const [kind] = type.split("/");
  return accepted.split(",").some((range) => {
    const [name = "", ...parameters] = range.split(";").map((part) => part.trim().toLowerCase());
    const isExcluded = parameters.some((parameter) => /^q=0(\.0*)?$/.test(parameter));
    return !isExcluded && (name === "*/*" || name === `${kind}/*` || name === type);
  });
}

export function isAcceptable({ type }: RouteSpec, accepted: string | undefined): boolean {
  return accepts(accepted, type === "text" ? "text/plain" : "application/json");
}

/** A body without a Content-Type is treated as JSON. */
export function isSupportedContentType({ body }: RouteSpec, contentType: string | undefined): boolean {
  return (
    body !== "json" ||
    contentType === undefined ||
    /^\s*(application\/json|\*\/\*)\s*(;|$)/i.test(contentType)
  );
}
