// Finds the codes of errors from releases up to log format 12, which send only a message. Those texts no longer change.
import type { ClaimRefusal } from "../declarations/claims.ts";

export function claimReasonInMessage(message: string): ClaimRefusal["reason"] {
  return message.endsWith("; choose another") ? "in-use" : "not-allowed";
}

export function imageFailureInMessage(message: string): "credentials-rejected" | undefined {
  return /(?<!the proxy) rejected the credentials/.test(message) ? "credentials-rejected" : undefined;
}

export function volumeCauseInMessage(message: string): "moving" | undefined {
  return message.includes('" is moving to agent ') ? "moving" : undefined;
}

export function execFailureInMessage(message: string): "command-not-found" | "unknown-user" | undefined {
  if (/cannot run ".*" in the image: /s.test(message)) return "command-not-found";
  return message.includes('has no user "') ? "unknown-user" : undefined;
}
