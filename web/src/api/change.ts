// Sends a change to the cluster and says what has become of it. Every button and form that changes something uses this.
import { useMutation } from "@tanstack/react-query";
import { isOutcomeUnknown } from "../../../src/contract/calls/election-errors.ts";
import { useLiveStatus } from "./live-updates.ts";
import { refetchPolled } from "./polled.ts";
import { HttpError } from "./proxy.ts";

const UNKNOWN_OUTCOME = "The cluster has not confirmed this change. It may or may not have taken effect.";
/** A proxy has sent the request on, and got no response. */
const GATEWAY_STATUSES = [502, 504];

export type Change = ReturnType<typeof useChange>;

export function useChange<Result, Input = void>(send: (input: Input) => Promise<Result>) {
  // A change whose response was lost may have altered the lists too.
  const { mutate, reset, data, error, isPending } = useMutation({
    mutationFn: send,
    onSettled: refetchPolled,
  });
  const isSilent = useLiveStatus().connection === "silent";
  const isUnknown = isPending ? isSilent : isUnconfirmed(error);
  return {
    send: mutate,
    reset,
    result: data,
    isPending,
    error,
    isUnknown,
    /** A deployment blocks the change, unless the change is forced. */
    isLocked: error instanceof HttpError && error.status === 409 && "deployments" in error.body,
    /** What to tell the user, unless the change has succeeded. */
    problem: isUnknown ? UNKNOWN_OUTCOME : (error?.message ?? null),
  };
}

function isUnconfirmed(error: Error | null): boolean {
  // `fetch` rejects with a TypeError.
  if (!(error instanceof HttpError)) return error instanceof TypeError;
  return GATEWAY_STATUSES.includes(error.status) || isOutcomeUnknown(undefined, error.message);
}
