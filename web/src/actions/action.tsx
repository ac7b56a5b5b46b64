// A button for an operator action. It opens a confirmation dialog, checks the user's permissions, and shows the result.
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useId, useRef } from "react";
import { proxyRequest } from "../api/proxy.ts";
import "./action.css";

interface ActionProps {
  /** The label of the button and of the dialog's confirm button: `Stop`. */
  readonly title: string;
  /** The dialog's heading: `Stop web-1?` */
  readonly heading: string;
  /** Describes the effect of the action. */
  readonly children: ReactNode;
  /** The required permissions as arguments of `tepui can-i`, such as `["kill", "task", "web"]`. */
  readonly permissions: readonly (readonly string[])[];
  readonly isDangerous?: boolean;
  /** False hides the button. An open dialog stays, so that its result can still be read. */
  readonly isAvailable?: boolean;
  /** @returns the success message */
  readonly run: () => Promise<string>;
}

export function Action(props: ActionProps) {
  const { title, heading, children, permissions, isDangerous = false, isAvailable = true, run } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const headingId = useId();
  const authorization = useMutation({ mutationFn: () => authorize(permissions) });
  const action = useMutation({ mutationFn: run });
  const open = (): void => {
    action.reset();
    authorization.mutate();
    dialog.current?.showModal();
  };
  const error = authorization.error ?? action.error;
  const result = error?.message ?? action.data;
  return (
    <>
      {isAvailable && (
        <button type="button" className={isDangerous ? "danger" : undefined} onClick={open}>
          {title}
        </button>
      )}
      <dialog ref={dialog} className="action" aria-labelledby={headingId}>
        <h2 id={headingId}>{heading}</h2>
        {result === undefined ? (
          <div>{children}</div>
        ) : (
          <p role="status" className={error === null ? undefined : "error"}>
            {result}
          </p>
        )}
        <footer>
          <button type="button" onClick={() => dialog.current?.close()}>
            {result === undefined ? "Cancel" : "Close"}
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

/** Throws if a permission is denied. If the check itself fails, the user may try: the server enforces permissions anyway. */
async function authorize(permissions: ActionProps["permissions"]): Promise<void> {
  for (const permission of permissions) {
    const verdict = await proxyRequest<{ isAllowed: boolean; reason: string }>(
      "leader/tepui/v1/can-i",
      "POST",
      {
        words: permission,
      },
    ).catch(() => null);
    if (verdict?.isAllowed === false) throw new Error(`Permission denied: ${verdict.reason}`);
  }
}
