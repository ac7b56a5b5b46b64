// A button for an operator action. It opens a confirmation dialog, checks the user's permissions, and shows the result.
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useId, useRef } from "react";
import { useChange } from "../api/change.ts";
import { findDenial, type Permissions, useIsOffered } from "../api/identity.ts";
import "./action.css";

const LOCKED =
  "A deployment of this service is in progress. Wait until it has ended, or supersede it with this change.";

interface ActionProps {
  /** The label of the button and of the dialog's confirm button: `Stop`. */
  readonly title: string;
  /** The accessible name of a button that stands in a list of similar ones: `Remove kim`. */
  readonly label?: string;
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
  /** Resets the dialog's fields, whenever it opens. */
  readonly onOpen?: () => void;
  readonly permissions: Permissions;
  readonly isDangerous?: boolean;
  /** False hides the button. An open dialog stays, so that its result can still be read. */
  readonly isAvailable?: boolean;
  /** @param force the user has chosen to supersede a deployment @returns the success message */
  readonly run: (force: boolean) => Promise<string>;
}

export function Action(props: ActionProps) {
  const {
    title,
    label,
    dismissTitle = "Cancel",
    heading,
    children,
    preview,
    prepare,
    onOpen,
    permissions,
    isDangerous = false,
    isAvailable = true,
    run,
  } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const isOffered = useIsOffered(permissions);
  const headingId = useId();
  const authorization = useMutation({ mutationFn: () => authorize(permissions).then(() => prepare?.()) });
  const change = useChange(run);
  const open = (): void => {
    change.reset();
    onOpen?.();
    authorization.mutate();
    dialog.current?.showModal();
  };
  const { isLocked, isPending } = change;
  const problem = authorization.error?.message ?? (isLocked ? null : change.problem);
  const result = problem ?? change.result;
  return (
    <>
      {isAvailable && isOffered && (
        <button
          type="button"
          className={isDangerous ? "danger" : undefined}
          aria-label={label}
          onClick={open}
        >
          {title}
        </button>
      )}
      <dialog ref={dialog} className="action" aria-labelledby={headingId}>
        <h2 id={headingId}>{heading}</h2>
        {result === undefined ? (
          <div>
            {children}
            {authorization.isSuccess && preview}
            {isLocked && (
              <p className="notice" role="alert">
                {LOCKED}
              </p>
            )}
          </div>
        ) : (
          <p role="status" className={problem === null ? undefined : "error"}>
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
              disabled={!authorization.isSuccess || isPending}
              onClick={() => change.send(isLocked)}
            >
              {isPending ? "In progress…" : isLocked ? "Supersede the deployment" : title}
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
