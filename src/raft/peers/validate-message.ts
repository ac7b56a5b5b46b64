// Sanity checks on the terms in a message. Members are trusted, but memory or disk corruption could produce a term near
// the maximum. All members would adopt it, and no further election would be possible.
import type { Term } from "../../kernel/ids.ts";
import { TERM_JUMP_MAX, TERM_MAX } from "../limits.ts";
import type { Message } from "../messages.ts";

/**
 * Returns an error text, or null.
 * @param ownTerm this member's term
 */
export function validateMessage(message: Message, ownTerm: Term): string | null {
  if (message.term > TERM_MAX || message.term - ownTerm > TERM_JUMP_MAX)
    return `its term ${message.term} is implausible, ours is ${ownTerm}: that member is faulty and must be replaced`;
  const referenced = referencedTerm(message);
  return referenced > message.term
    ? `a ${message.kind} of term ${message.term} refers to term ${referenced}`
    : null;
}

/** Returns the highest term that the message refers to, which cannot exceed the sender's term. */
function referencedTerm(message: Message): number {
  switch (message.kind) {
    case "pre-vote":
      // `forTerm` is the sender's term plus one.
      return Math.max(message.lastTerm, message.forTerm - 1);
    case "vote":
      return message.lastTerm;
    case "append":
      return message.prevTerm;
    case "append-rejected":
      return message.hintTerm;
    case "snapshot-chunk":
      return message.meta.term;
    case "commit-conflict":
      return message.entryTerm;
    default:
      return 0;
  }
}
