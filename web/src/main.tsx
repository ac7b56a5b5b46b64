// The entry point of the web UI.
import { QueryClientProvider } from "@tanstack/react-query";
import { type ReactNode, StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { Router } from "wouter";
import { SIGN_IN_PATH } from "./access/account.tsx";
import { isRejection } from "./access/sign-in.ts";
import { SignInPage } from "./access/sign-in-page.tsx";
import { currentCredential, followOtherTabs, setCredential } from "./api/credential.ts";
import { refetchLiveViews } from "./api/history.ts";
import { fetchIdentity, IDENTITY_KEY, type Identity } from "./api/identity.ts";
import { startLiveUpdates } from "./api/live-updates.ts";
import { queryClient } from "./api/query-client.ts";
import { Layout } from "./layout/layout.tsx";
import { useEncodedPath } from "./navigation.ts";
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
  startLiveUpdates(refetchLiveViews);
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

followOtherTabs();
if (location.pathname === SIGN_IN_PATH) showSignIn(false);
else
  fetchIdentity().then(showCluster, (error) =>
    isRejection(error) ? showSignIn(currentCredential() !== null) : showCluster(),
  );
