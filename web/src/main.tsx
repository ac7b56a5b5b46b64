// The entry point of the web UI.
import { QueryClientProvider } from "@tanstack/react-query";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { Router } from "wouter";
import { refetchLiveViews } from "./api/history.ts";
import { startLiveUpdates } from "./api/live-updates.ts";
import { queryClient } from "./api/query-client.ts";
import { Layout } from "./layout/layout.tsx";
import { useEncodedPath } from "./navigation.ts";
import { Routes } from "./routes.tsx";
import "./style.css";

startLiveUpdates(refetchLiveViews);

const root = document.getElementById("root");
if (root !== null)
  createRoot(root).render(
    <StrictMode>
      <QueryClientProvider client={queryClient}>
        <Router hook={useEncodedPath}>
          <Layout>
            <Routes />
          </Layout>
        </Router>
      </QueryClientProvider>
    </StrictMode>,
  );
