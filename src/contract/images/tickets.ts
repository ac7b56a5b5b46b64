// Tickets and receipts: JSON signed with the key that an agent process shares with the leader. They work the same
// whatever authentication the cluster uses, and agents need no rights on each other.

import { createHmac, timingSafeEqual } from "node:crypto";
import type { Principal } from "../auth/permissions.ts";
import { IMAGE_TICKET_MS } from "./limits.ts";

export type ImageTicket = ImageAction & {
  /** Who requested the ticket. Absent for another agent, and without authentication. */
  readonly client?: Principal;
};

/** What the bearer may do on one agent. */
type ImageAction =
  | { readonly action: "pull" | "look-up"; readonly owner: string; readonly reference: string }
  | {
      readonly action: "load" | "import";
      readonly owner: string;
      readonly tags?: readonly string[];
      /** The digests of the owner's images whose layers the archive may omit. */
      readonly bases?: readonly string[];
    }
  /** With `pushTo`, the image goes to a registry. */
  | { readonly action: "save"; readonly digests: readonly string[]; readonly pushTo?: string }
  /** Stores a directory for tasks' sandboxes. `user` is the Unix user to which the client is bound. */
  | { readonly action: "upload"; readonly owner: string; readonly user?: string }
  /** Another agent or a builder reads the image's blobs. */
  | { readonly action: "fetch"; readonly digest: string };

/** Keeps a ticket from passing as a receipt. */
type Purpose = "ticket" | "receipt";

/** @returns `PAYLOAD.SIGNATURE` */
export function sign(purpose: Purpose, content: object, key: string, nowMs: number): string {
  const payload = Buffer.from(JSON.stringify([nowMs + IMAGE_TICKET_MS, content])).toString("base64url");
  return `${payload}.${signatureOf(purpose, payload, key)}`;
}

/** Returns undefined unless the text was signed with the key and has not expired. */
export function verify<Content>(
  purpose: Purpose,
  signed: string,
  key: string,
  nowMs: number,
  hasExpired: (id: string, expiresAtMs: number) => boolean = () => false,
): Content | undefined {
  const [payload = "", signature = ""] = signed.split(".");
  const [given, expected] = [Buffer.from(signature), Buffer.from(signatureOf(purpose, payload, key))];
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined;
  const [expiresAt, content] = JSON.parse(Buffer.from(payload, "base64url").toString()) as [number, Content];
  return !hasExpired(signature, expiresAt) && nowMs <= expiresAt ? content : undefined;
}

function signatureOf(purpose: Purpose, payload: string, key: string): string {
  return createHmac("sha256", key).update(`${purpose} ${payload}`).digest("base64url");
}
