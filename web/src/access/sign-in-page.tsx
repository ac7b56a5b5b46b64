// The sign-in form, which replaces the whole layout.
import { useMutation } from "@tanstack/react-query";
import type { FormEvent } from "react";
import type { Identity } from "../api/identity.ts";
import { ErrorMessage } from "../components/status.tsx";
import { signIn } from "./sign-in.ts";

interface SignInPageProps {
  /** The master has rejected the stored token. */
  readonly hasExpired: boolean;
  readonly onSignIn: (identity: Identity) => void;
}

export function SignInPage({ hasExpired, onSignIn }: SignInPageProps) {
  const { mutate, error, isPending } = useMutation({
    mutationFn: (fields: FormData) => signIn(String(fields.get("name")).trim(), String(fields.get("secret"))),
    onSuccess: onSignIn,
  });
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    mutate(new FormData(event.currentTarget));
  };
  return (
    <main className="sign-in">
      <form onSubmit={submit}>
        <h1>Sign in to Tepui</h1>
        {hasExpired && <p className="notice">Your token has expired or was revoked.</p>}
        <label>
          User name
          <input
            name="name"
            autoComplete="username"
            autoCapitalize="none"
            placeholder="not needed with a token"
          />
        </label>
        <label>
          Password or token
          <input name="secret" type="password" autoComplete="current-password" required />
        </label>
        <ErrorMessage error={error?.message ?? null} />
        <button type="submit" className="primary" disabled={isPending}>
          Sign in
        </button>
        <p className="muted">
          An admin creates a token for you on the Tokens page, or with <code>tepui tokens create</code>.
        </p>
      </form>
    </main>
  );
}
