// The entry point of the web UI.
import { QueryClientProvider } from "@tanstack/react-query";
import { type ReactNode, StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { Router } from "wouter";
import { RECORDING_TOKEN_PREFIX } from "../../src/contract/auth/web-ui.ts";
import { SIGN_IN_PATH } from "./access/account.tsx";
import { isRejection } from "./access/sign-in.ts";
import { SignInPage } from "./access/sign-in-page.tsx";
import { currentCredential, followOtherTabs, setCredential } from "./api/credential.ts";
import { refetchLiveViews } from "./api/history.ts";
import { fetchIdentity, IDENTITY_KEY, type Identity, LinkRequiredError } from "./api/identity.ts";
import { freezeLiveStatus, startLiveUpdates } from "./api/live-updates.ts";
import { queryClient } from "./api/query-client.ts";
import { Layout } from "./layout/layout.tsx";
import { useEncodedPath } from "./navigation.ts";
import { setRecording } from "./recording.ts";
import { Routes } from "./routes.tsx";
import "./style.css";
import "./access/access.css";

const root = createRoot(document.getElementById("root") ?? document.body);

function render(page: ReactNode): void {
  root.render(
    <StrictMode>
      <QueryClientProvider client={queryClient}>{page}</QueryClientProvider>
    </StrictMode>,
  );
}

/** @param identity undefined if the master did not respond */
function showCluster(identity?: Identity): void {
  if (location.pathname === SIGN_IN_PATH) history.replaceState(null, "", "/ui/");
  queryClient.setQueryData(IDENTITY_KEY, identity);
  if (identity?.recording === undefined) startLiveUpdates(refetchLiveViews);
  else {
    setRecording(identity.recording);
    freezeLiveStatus(identity.recording.end);
  }
  render(
    <Router hook={useEncodedPath}>
      <Layout>
        <Routes />
      </Layout>
    </Router>,
  );
}

function showSignIn(hasExpired: boolean): void {
  if (hasExpired) setCredential(null);
  render(<SignInPage hasExpired={hasExpired} onSignIn={showCluster} />);
}

/** Only a recording signs in through a link. On a cluster, a link could sign its reader in as another user. */
async function adoptLinkToken(): Promise<void> {
  if (!location.hash.startsWith(RECORDING_TOKEN_PREFIX)) return;
  const credential = { header: `Bearer ${location.hash.slice(RECORDING_TOKEN_PREFIX.length)}` };
  history.replaceState(null, "", location.pathname + location.search);
  const identity = await fetchIdentity(credential).catch(() => undefined);
  if (identity?.recording !== undefined) setCredential(credential);
}

function showFailure(error: unknown): void {
  if (error instanceof LinkRequiredError)
    render(
      <main className="empty">
        <h1>This recording is private</h1>
        <p>{error.message}</p>
      </main>,
    );
  else if (isRejection(error)) showSignIn(currentCredential() !== null);
  else showCluster();
}

followOtherTabs();
// A browser does not load a pasted link that differs from the open page only in its token.
addEventListener("hashchange", () => location.hash.startsWith(RECORDING_TOKEN_PREFIX) && location.reload());
if (location.pathname === SIGN_IN_PATH) showSignIn(false);
else
  adoptLinkToken()
    .then(() => fetchIdentity())
    .then(showCluster, showFailure);
