// A button for an operator action. It opens a confirmation dialog, checks the user's permissions, and shows the result.
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useId, useRef } from "react";
import { findDenial, type Permissions, useIsOffered } from "../api/identity.ts";
import { useLiveStatus } from "../api/live-updates.ts";
import "./action.css";

const UNKNOWN_OUTCOME = new Error("This master does not respond: the change may or may not take effect");

interface ActionProps {
  /** The label of the button and of the dialog's confirm button: `Stop`. */
  readonly title: string;
  /** The label of the button that leaves the dialog without acting. `Cancel` by default. */
  readonly dismissTitle?: string;
  /** The dialog's heading: `Stop web-1?` */
  readonly heading: string;
  /** Describes the effect of the action. */
  readonly children: ReactNode;
  /** Follows the description, and is mounted again whenever the dialog opens, so that it can load what the action affects. */
  readonly preview?: ReactNode;
  /** Runs whenever the dialog opens. The action can be confirmed, and `preview` appears, only after it has succeeded. */
  readonly prepare?: () => Promise<unknown>;
  readonly permissions: Permissions;
  readonly isDangerous?: boolean;
  /** False hides the button. An open dialog stays, so that its result can still be read. */
  readonly isAvailable?: boolean;
  /** @returns the success message */
  readonly run: () => Promise<string>;
}

export function Action(props: ActionProps) {
  const {
    title,
    dismissTitle = "Cancel",
    heading,
    children,
    preview,
    prepare,
    permissions,
    isDangerous = false,
    isAvailable = true,
    run,
  } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const isOffered = useIsOffered(permissions);
  const headingId = useId();
  const authorization = useMutation({ mutationFn: () => authorize(permissions).then(() => prepare?.()) });
  const action = useMutation({ mutationFn: run });
  const open = (): void => {
    action.reset();
    authorization.mutate();
    dialog.current?.showModal();
  };
  const isSilent = useLiveStatus().connection === "silent";
  // `fetch` rejects with a TypeError. An open dialog covers the banner that warns of a silent master.
  const isUnknown = action.error instanceof TypeError || (action.isPending && isSilent);
  const error = authorization.error ?? (isUnknown ? UNKNOWN_OUTCOME : action.error);
  const result = error?.message ?? action.data;
  return (
    <>
      {isAvailable && isOffered && (
        <button type="button" className={isDangerous ? "danger" : undefined} onClick={open}>
          {title}
        </button>
      )}
      <dialog ref={dialog} className="action" aria-labelledby={headingId}>
        <h2 id={headingId}>{heading}</h2>
        {result === undefined ? (
          <div>
            {children}
            {authorization.isSuccess && preview}
          </div>
        ) : (
          <p role="status" className={error === null ? undefined : "error"}>
            {result}
          </p>
        )}
        <footer>
          <button type="button" onClick={() => dialog.current?.close()}>
            {result === undefined ? dismissTitle : "Close"}
          </button>
          {result === undefined && (
            <button
              type="button"
              className={isDangerous ? "primary danger" : "primary"}
              disabled={!authorization.isSuccess || action.isPending}
              onClick={() => action.mutate()}
            >
              {action.isPending ? "In progress…" : title}
            </button>
          )}
        </footer>
      </dialog>
    </>
  );
}

async function authorize(permissions: Permissions): Promise<void> {
  const reason = await findDenial(permissions);
  if (reason !== null) throw new Error(`Permission denied: ${reason}`);
}
