// The TanStack Query client that all requests of the web UI go through.
import { QueryClient } from "@tanstack/react-query";

export const queryClient = new QueryClient({
  defaultOptions: {
    // "always": a master on loopback or on a private network is reachable while the browser reports that it is offline.
    // `gcTime: 0`: an unused result gets no live updates, so it must not be displayed again later.
    queries: { networkMode: "always", gcTime: 0, retry: false, refetchOnWindowFocus: false },
    mutations: { networkMode: "always" },
  },
});
