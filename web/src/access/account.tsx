// Who is signed in, with their namespaces and the sign-out button.
import { useId, useRef } from "react";
import { currentCredential } from "../api/credential.ts";
import { type Identity, useIdentity } from "../api/identity.ts";
import { Link } from "../components/link.tsx";
import { signOut } from "./sign-in.ts";

/** Opens the sign-in form for a user whom the master does not ask to sign in. */
export const SIGN_IN_PATH = "/ui/sign-in";

export function Account() {
  const identity = useIdentity();
  if (identity === undefined || (identity.name === null && !identity.isSecured)) return null;
  const { name, role, memberships = [] } = identity;
  return (
    <section className="account" aria-label="Account">
      {name === null ? (
        <a href={SIGN_IN_PATH}>Sign in</a>
      ) : (
        <>
          <span>
            Signed in as <strong>{name}</strong>
            {role !== null && role !== "member" && ` (${role})`}
          </span>
          {memberships.length > 0 && (
            <ul aria-label="Your namespaces">
              {memberships.map((membership) => (
                <li key={membership.namespace}>
                  <Link page="namespaces">
                    {membership.namespace} ({membership.role})
                  </Link>
                </li>
              ))}
            </ul>
          )}
          <SignOut identity={identity} />
        </>
      )}
    </section>
  );
}

function SignOut({ identity }: { readonly identity: Identity }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const headingId = useId();
  if (currentCredential() !== null)
    return (
      <button type="button" onClick={() => void signOut()}>
        Sign out
      </button>
    );
  return (
    <>
      <button type="button" onClick={() => dialog.current?.showModal()}>
        Sign out
      </button>
      <dialog ref={dialog} className="action" aria-labelledby={headingId}>
        <h2 id={headingId}>This page cannot sign you out</h2>
        <p>
          {identity.isByCertificate
            ? "Your browser signs you in with a client certificate. To end the access, remove the certificate from the browser and restart it."
            : "Your browser or a proxy adds your credentials to each request. If you entered them at the browser's own prompt, close all its windows. Otherwise sign out at the proxy."}
        </p>
        <footer>
          <a className="button" href={SIGN_IN_PATH}>
            Sign in as another user
          </a>
          <button type="button" onClick={() => dialog.current?.close()}>
            Close
          </button>
        </footer>
      </dialog>
    </>
  );
}
