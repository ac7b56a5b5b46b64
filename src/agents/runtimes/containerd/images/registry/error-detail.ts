// Reads the reason that a registry or a token server gives for an error response.
import { REGISTRY_REASON_CHARACTERS_MAX, REGISTRY_TEXT_BYTES_MAX } from "../../../limits.ts";
import type { RegistryResponse } from "./request.ts";

/** Consumes the body. Returns `: REASON` on one line, or "" if the server gives none. */
export async function readErrorDetail({ body, headers }: RegistryResponse): Promise<string> {
  const text = String((await body.readAll(REGISTRY_TEXT_BYTES_MAX).catch(() => null)) ?? "").trim();
  const inChallenge = /error_description="([^"]*)"/.exec(headers["www-authenticate"] ?? "")?.[1];
  const reason = (inChallenge || reasonIn(text)).replace(/[\s\p{C}]+/gu, " ").trim();
  return reason === "" ? "" : `: ${[...reason].slice(0, REGISTRY_REASON_CHARACTERS_MAX).join("")}`;
}

/** The formats of the OCI distribution spec, OAuth 2.0 and Docker Hub's token server, or a line of plain text. */
function reasonIn(text: string): string {
  try {
    const { errors, error_description, details } = JSON.parse(text);
    return [errors?.[0]?.message, error_description, details].find((each) => typeof each === "string") ?? "";
  } catch {
    return text.length <= REGISTRY_REASON_CHARACTERS_MAX && /^[\x20-\x7e]+$/.test(text) ? text : "";
  }
}
